// SPDX-License-Identifier: ISC
#include "node/vms/vm_times.h"

#include <stddef.h>
#include <string.h>

#include "lib/base/assert.h"
#include "pool/wire/vm.h"

/* Returns 0 if `times` has no valid time for the VM. */
static int64_t find_time(struct ppn_slice times, const struct ppn_request_id *id)
{
    for (size_t at = 0; at + WIRE_VM_TIME_SIZE <= times.size; at += WIRE_VM_TIME_SIZE) {
        if (memcmp(times.data + at, id->bytes, PPN_REQUEST_ID_SIZE) != 0)
            continue;

        uint64_t unix_ms = ppn_read_u64(times.data + at + PPN_REQUEST_ID_SIZE);
        return unix_ms <= INT64_MAX ? (int64_t)unix_ms : 0;
    }
    return 0;
}

static void update_history(struct node_vm_times_history *history, const struct ppn_vm_info *infos,
                           uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        history->setbacks += infos[i].status.protection.replica_unix_ms <
                             find_time(ppn_slice(history->times, history->size), &infos[i].id);

    struct ppn_writer writer = ppn_writer(history->times, sizeof(history->times));
    for (uint32_t i = 0; i < count; i++)
        node_vm_times_write(&writer, &infos[i]);
    history->size = ppn_written(&writer).size;
}

uint64_t node_vm_times_list_digest(struct node_vm_times_history *history, struct ppn_vm_info *infos,
                                   uint32_t count, const struct ppn_publications *publications)
{
    int64_t times[PPN_VMS_MAX];
    PPN_ASSERT(count <= PPN_VMS_MAX);
    update_history(history, infos, count);

    for (uint32_t i = 0; i < count; i++) {
        times[i] = infos[i].status.protection.replica_unix_ms;
        infos[i].status.protection.replica_unix_ms = times[i] != 0;
    }

    uint64_t digest = wire_vm_list_digest(infos, count, publications);
    for (uint32_t i = 0; i < count; i++)
        infos[i].status.protection.replica_unix_ms = times[i];
    return digest + history->setbacks;
}

bool node_vm_only_time_advanced(const struct ppn_vm_info *before, const struct ppn_vm_info *after)
{
    const size_t start = offsetof(struct ppn_vm_info, status.protection.replica_unix_ms);
    const size_t end = start + sizeof(int64_t);
    const uint8_t *a = (const uint8_t *)before, *b = (const uint8_t *)after;
    int64_t before_ms = before->status.protection.replica_unix_ms;
    int64_t after_ms = after->status.protection.replica_unix_ms;

    return (before_ms == 0) == (after_ms == 0) && after_ms >= before_ms &&
           memcmp(a, b, start) == 0 && memcmp(a + end, b + end, sizeof(*before) - end) == 0;
}

void node_vm_times_write(struct ppn_writer *writer, const struct ppn_vm_info *info)
{
    if (info->status.protection.replica_unix_ms <= 0)
        return;

    ppn_write(writer, ppn_slice(info->id.bytes, PPN_REQUEST_ID_SIZE));
    ppn_write_u64(writer, (uint64_t)info->status.protection.replica_unix_ms);
}

bool node_vm_times_apply(struct ppn_slice times, struct ppn_vm_info *info)
{
    int64_t *known_ms = &info->status.protection.replica_unix_ms;
    int64_t unix_ms = find_time(times, &info->id);
    if (*known_ms == 0 || unix_ms == 0 || unix_ms == *known_ms)
        return false;

    *known_ms = unix_ms;
    return true;
}
