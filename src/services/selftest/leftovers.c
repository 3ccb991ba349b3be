// SPDX-License-Identifier: ISC
/* DELETE /v1/selftest/leftovers. Each call moves everything with a marked ID on this machine one
 * step closer to deletion, and returns how many such items are left. */

#include "lib/image/image_store.h"
#include "lib/model/selftest_id.h"
#include "node/api/action.h"
#include "node/images/images.h"
#include "node/vms/directory.h"
#include "services/backup/destination/repository.h"
#include "services/replica/replicas.h"
#include "services/selftest/guest_image.h"
#include "services/selftest/selftest.h"
#include "vm/arrival/vm_arrival.h"

enum { BATCH_MAX = 16 };

/* IDs are collected first, because a deletion changes the list. */
struct batch {
    struct ppn_request_id ids[BATCH_MAX];
    uint32_t count;
};

static void add_if_marked(struct batch *batch, const struct ppn_request_id *id)
{
    if (ppn_is_selftest_id(id) && batch->count < BATCH_MAX)
        batch->ids[batch->count++] = *id;
}

static uint32_t cancel_tasks(const struct node_flows *flows)
{
    struct ppn_failure too_late;
    uint32_t left = 0;

    for (struct node_task *task = NULL; (task = node_tasks_next(flows->tasks, task)) != NULL;) {
        if (!node_task_finished(task) && node_task_kind_of(task) != &selftest_kind &&
            ppn_is_selftest_id(node_task_id(task))) {
            (void)!node_task_cancel(task, &too_late);
            left++;
        }
    }
    return left;
}

static bool collect_vm(void *context, const struct node_vm *vm)
{
    add_if_marked(context, &vm->info.id);
    return true;
}

static uint32_t delete_vms(const struct node_flows *flows)
{
    struct batch batch = {0};
    struct ppn_vm_info info;
    (void)node_vm_each_part(flows->directory, &(struct node_vm_cursor){0}, collect_vm, &batch);

    for (const struct ppn_request_id *id = batch.ids; id < batch.ids + batch.count; id++) {
        if (node_tasks_holder(flows->tasks, id) != NULL || !vm_host_find(flows->host, id, &info))
            continue;
        if (info.status.state == PPN_VM_TRASHED)
            (void)!vm_host_purge(flows->host, id);
        else if (vm_host_remove(flows->host, id) == PPN_OK)
            (void)!vm_host_kill(flows->host, id);
    }
    return batch.count;
}

/* A replica is usually deleted with its VM, but not if this machine was off at that time. */
static uint32_t delete_replicas(const struct node_flows *flows)
{
    struct batch batch = {0};
    struct node_replica replica;
    struct ppn_failure vm_exists;

    for (uint32_t cursor = 0; node_replicas_next(flows->replicas, &cursor, &replica);)
        add_if_marked(&batch, &replica.vm);
    for (uint32_t i = 0; i < batch.count; i++)
        (void)!node_replicas_discard(flows->replicas, &batch.ids[i], &vm_exists);
    return batch.count;
}

/* An incoming VM is removed when its task or move ends. */
static uint32_t count_arrivals(const struct node_flows *flows)
{
    struct ppn_request_id ids[VM_ARRIVALS_MAX];
    uint32_t left = 0;

    for (uint32_t i = vm_host_arrivals(flows->host, ids); i-- > 0;)
        left += ppn_is_selftest_id(&ids[i]);
    return left;
}

/* The image is kept if the owner has created a VM from it. */
static enum ppn_error delete_files(const struct node_flows *flows, struct ppn_failure *failure)
{
    struct image_store *store = node_images_store(flows->images);
    struct ppn_hash image = selftest_image_hash();
    if (image_store_by_hash(store, &image) != NULL && !vm_host_uses_image(flows->host, &image)) {
        if (image_store_remove(store, &image, false, failure) != PPN_OK)
            return failure->code;
        node_tell_self(flows->pool);
    }

    return node_repository_delete_temporary(flows->backups, failure);
}

static void delete_leftovers(const struct node_call *call)
{
    const struct node_flows *flows = call->flows;
    struct ppn_failure failure;
    if (!node_call_is_for_here(call))
        return;

    uint32_t left = cancel_tasks(flows);
    left += delete_vms(flows);
    left += delete_replicas(flows);
    left += count_arrivals(flows);
    if (left == 0 && delete_files(flows, &failure) != PPN_OK)
        api_reply_failure(call->request, &failure);
    else
        api_reply_json(call->request, json_pack("{s:i}", "left", (int)left));
}

const struct node_action node_action_selftest_leftovers = {.no_vm = true, .run = delete_leftovers};
