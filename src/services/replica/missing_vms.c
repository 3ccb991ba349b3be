// SPDX-License-Identifier: ISC
#include "services/replica/missing_vms.h"

#include <string.h>

#include "node/pool/owners.h"
#include "node/pool/shared_settings.h"
#include "node/tasks/tasks.h"
#include "node/vms/directory.h"
#include "services/replica/senders.h"
#include "vm/arrival/vm_arrival.h"
#include "vm/replica/core/replica_target.h"
#include "vm/replica/vm_replica.h"

enum { SILENCE_MS = 3 * REPLICA_REPORT_S * 1000 };

bool node_vm_is_missing(const struct node_senders *senders, const struct ppn_request_id *vm)
{
    const struct node_flows *flows = senders->flows;
    const struct ppn_ownership_record *record = node_owner_of(flows->pool, vm);
    const struct node_sender *sender = node_senders_find(senders, vm);
    struct ppn_vm_info here;
    struct node_vm listed;
    if (record != NULL && (record->kind == PPN_OWNERSHIP_LOST ||
                           !node_member_was(flows->pool, &flows->pool->identity.id, &record->node)))
        return false;

    /* A disk from an earlier epoch can be in the trash although nobody has removed the VM. */
    if (vm_host_find(flows->host, vm, &here) &&
        (here.status.state != PPN_VM_TRASHED || here.ownership.standing == PPN_STANDING_HELD))
        return false;

    return (sender == NULL || !sender->removed) && node_tasks_holder(flows->tasks, vm) == NULL &&
           vm_arrival_find(flows->host, vm) == NULL &&
           (node_vm_by_id(flows->directory, vm, &listed) == PPN_ERROR_NOT_FOUND ||
            ppn_node_id_equal(&listed.node, &flows->pool->identity.id));
}

void node_missing_vms_report(struct node_missing_list *missing, const struct ppn_node_id *from,
                             const struct wire_replica *message)
{
    if (!message->state.complete || !node_vm_is_missing(missing->senders, &message->vm)) {
        replica_missing_remove(&missing->reports, &message->vm, from);
        return;
    }

    struct replica_missing_vm report = {
        .vm = message->vm,
        .target = *from,
        .trusted = node_shared_trusted(missing->senders->flows->pool, from),
        .reported_ms = node_replica_now_ms()};
    if (ppn_name_valid(message->name))
        memcpy(report.name, message->name, sizeof(report.name));
    else
        ppn_request_id_text(&message->vm, report.name);
    replica_missing_add(&missing->reports, &report);
}

/* A machine that is restored to the day before a VM moved to it has that VM's replica again. That
 * replica is older than any other, so it counts only while no other member reports one. */
static void review_own_replicas(struct node_missing_list *missing, const struct vm_replicas *store)
{
    const struct node_flows *flows = missing->senders->flows;
    const struct ppn_node_id *self = &flows->pool->identity.id;
    const struct vm_replica *replica;

    for (uint32_t i = missing->reports.count; i-- > 0;) {
        const struct replica_missing_vm *one = &missing->reports.all[i];
        if (ppn_node_id_equal(&one->target, self))
            replica_missing_remove(&missing->reports, &one->vm, self);
    }

    for (uint32_t i = 0; (replica = vm_replicas_at(store, i)) != NULL; i++) {
        struct vm_replica_status status = vm_replica_status(replica);
        if (status.state != VM_REPLICA_GOOD || status.record == NULL ||
            node_owner_of(flows->pool, &status.id) == NULL ||
            replica_missing_has(&missing->reports, &status.id))
            continue;

        struct wire_replica report = {.vm = status.id, .state.complete = true};
        (void)ppn_text_copy(report.name, sizeof(report.name), status.record->config.name);
        node_missing_vms_report(missing, self, &report);
    }
}

bool node_missing_vms_review(struct node_missing_list *missing, const struct vm_replicas *store)
{
    const struct node_pool *pool = missing->senders->flows->pool;
    int64_t now_ms = node_replica_now_ms();
    struct node_member target;

    for (uint32_t i = missing->reports.count; i-- > 0;) {
        struct replica_missing_vm *one = &missing->reports.all[i];
        /* A machine that is off still has the replica. */
        if (!node_member_alive(pool, &one->target))
            one->reported_ms = now_ms;

        if (now_ms - one->reported_ms > SILENCE_MS ||
            !node_member_by_id(pool, &one->target, &target) ||
            !node_vm_is_missing(missing->senders, &one->vm))
            replica_missing_remove(&missing->reports, &one->vm, &one->target);
    }
    review_own_replicas(missing, store);
    return missing->reports.count > 0 || now_ms - missing->opened_ms > SILENCE_MS;
}
