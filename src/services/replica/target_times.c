// SPDX-License-Identifier: ISC
#include "services/replica/target_times.h"

#include <stdlib.h>
#include <string.h>

#include "lib/store/store.h"
#include "vm/replica/vm_replica.h"

/* An entry has the VM's id, the point and the time. */
enum { TIME_AT = 2 * PPN_REQUEST_ID_SIZE, ENTRY_SIZE = TIME_AT + sizeof(uint64_t) };

/* The directory skips this key, because it is not as long as a member's id. */
static const char key[] = "replica-times";

static struct vm_replica_origin origin_of(const struct node_target *target)
{
    const struct vm_replica *replica = vm_replica_find(target->store, &target->vm);
    return replica != NULL ? vm_replica_status(replica).origin : (struct vm_replica_origin){0};
}

/* A new point has been written to the replica's own files, together with its time. */
static bool is_due(struct node_target *target)
{
    struct vm_replica_origin origin = origin_of(target);
    if (!ppn_request_id_equal(&origin.point, &target->stored_point)) {
        target->stored_point = origin.point;
        target->stored_unix_ms = origin.data_unix_ms;
    }
    return llabs(origin.data_unix_ms - target->stored_unix_ms) >=
           (int64_t)NODE_TARGET_TIMES_S * 1000;
}

void node_target_times_store(struct store *store, struct node_target *first)
{
    size_t count = 0;
    bool due = false;
    for (struct node_target *target = first; target != NULL; target = target->next) {
        due |= is_due(target);
        count++;
    }
    uint8_t *bytes = due ? malloc(count * ENTRY_SIZE) : NULL;
    if (bytes == NULL)
        return;

    struct ppn_writer writer = ppn_writer(bytes, count * ENTRY_SIZE);
    for (struct node_target *target = first; target != NULL; target = target->next) {
        target->stored_unix_ms = origin_of(target).data_unix_ms;
        ppn_write(&writer, ppn_slice(target->vm.bytes, PPN_REQUEST_ID_SIZE));
        ppn_write(&writer, ppn_slice(target->stored_point.bytes, PPN_REQUEST_ID_SIZE));
        ppn_write_u64(&writer, (uint64_t)target->stored_unix_ms);
    }
    store_view_put(store, STORE_VIEW_VMS, ppn_slice(key, sizeof(key) - 1), ppn_written(&writer));
    free(bytes);
}

static void restore(void *context, struct ppn_slice row)
{
    struct vm_replicas *replicas = context;
    for (size_t at = 0; at + ENTRY_SIZE <= row.size; at += ENTRY_SIZE) {
        struct ppn_request_id vm;
        memcpy(vm.bytes, row.data + at, PPN_REQUEST_ID_SIZE);
        struct vm_replica *replica = vm_replica_find(replicas, &vm);
        uint64_t unix_ms = ppn_read_u64(row.data + at + TIME_AT);
        if (replica == NULL || unix_ms > INT64_MAX)
            continue;

        struct vm_replica_origin origin = vm_replica_status(replica).origin;
        if ((int64_t)unix_ms <= origin.data_unix_ms)
            continue;
        memcpy(origin.point.bytes, row.data + at + PPN_REQUEST_ID_SIZE, PPN_REQUEST_ID_SIZE);
        origin.data_unix_ms = (int64_t)unix_ms;
        (void)!vm_replica_confirm(replica, &origin); /* it refuses any other point */
    }
}

void node_target_times_restore(struct store *store, struct vm_replicas *replicas)
{
    (void)!store_get(store, STORE_VIEW_VMS, ppn_slice(key, sizeof(key) - 1), restore, replicas);
}
