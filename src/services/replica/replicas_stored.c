// SPDX-License-Identifier: ISC
/* The replicas that this node stores for other nodes. */

#include "lib/os/os_clock.h"
#include "node/membership/time.h"
#include "node/peers/peers.h"
#include "node/vms/directory.h"
#include "services/replica/replicas_internal.h"
#include "vm/replica/vm_replica.h"
#include "vm/replica/vm_replica_log.h"

static enum ppn_replica_state shown_state(enum vm_replica_state state)
{
    if (state == VM_REPLICA_EMPTY || state == VM_REPLICA_PARTIAL)
        return PPN_REPLICA_FIRST;
    return state == VM_REPLICA_GOOD ? PPN_REPLICA_CURRENT : PPN_REPLICA_DAMAGED;
}

static bool describe_target(const struct node_target *target, struct node_replica *replica)
{
    const struct vm_replica *files =
        target != NULL ? vm_replica_find(target->store, &target->vm) : NULL;
    if (files == NULL)
        return false;
    struct vm_replica_status status = vm_replica_status(files);
    bool has_data = status.state == VM_REPLICA_GOOD || status.state == VM_REPLICA_DAMAGED;
    *replica = (struct node_replica){.vm = target->vm,
                                     .name = target->name,
                                     .record = status.record,
                                     .source = has_data ? status.origin.source : target->source,
                                     .epoch = has_data ? status.origin.epoch : target->epoch,
                                     .state = shown_state(status.state),
                                     .disk_bytes = target->disk_bytes,
                                     .used_bytes = status.used_bytes,
                                     .snapshots = vm_replica_snapshots(files).listed.count,
                                     .problem = status.problem,
                                     .undeletable = node_target_undeletable(target),
                                     .reserved = target->core.reserved};
    if (!has_data)
        return true;
    /* Also compute the age by the wall clock, because that clock may have been wrong when the
     * daemon started. */
    int64_t by_wall_ms = os_clock_wall().unix_ms - status.origin.data_unix_ms;
    int64_t age_ms = replica_target_age_ms(&target->core, node_replica_now_ms());
    replica->age_ms = by_wall_ms > age_ms ? by_wall_ms : age_ms;
    int64_t by_log_ms = os_clock_wall().unix_ms - vm_replica_log(files).data_unix_ms;
    if (by_log_ms >= 0 && by_log_ms <= by_wall_ms)
        replica->age_ms = by_log_ms;
    replica->data_unix_ms = node_time_now(target->flows->time).unix_ms - replica->age_ms;
    return true;
}

bool node_replicas_next(const struct node_replicas *replicas, uint32_t *cursor,
                        struct node_replica *replica)
{
    const struct vm_replica *files;
    while ((files = vm_replicas_at(replicas->targets.store, (*cursor)++)) != NULL) {
        struct ppn_request_id id = vm_replica_status(files).id;
        if (node_replicas_find(replicas, &id, replica))
            return true;
    }
    return false;
}

bool node_replicas_find(const struct node_replicas *replicas, const struct ppn_request_id *vm,
                        struct node_replica *replica)
{
    return describe_target(node_targets_find(&replicas->targets, vm), replica);
}

enum ppn_error node_replicas_check_update(const struct node_replicas *replicas,
                                          const struct ppn_request_id *vm,
                                          struct ppn_failure *failure)
{
    return node_targets_check_update(&replicas->targets, vm, failure);
}

struct vm_replicas *node_replicas_store(const struct node_replicas *replicas)
{
    return replicas->targets.store;
}

struct node_target *node_replicas_find_target(const struct node_replicas *replicas,
                                              const struct ppn_request_id *vm)
{
    return node_targets_find(&replicas->targets, vm);
}

static enum ppn_error no_replica(const struct node_replicas *replicas, struct ppn_failure *failure)
{
    return ppn_fail(failure, PPN_ERROR_NOT_FOUND, "%s has no complete replica of that VM",
                    replicas->flows->pool->name);
}

static enum ppn_error being_started(const struct node_target *target, struct ppn_failure *failure)
{
    return ppn_fail(failure, PPN_ERROR_BUSY, "%s is being started from its replica", target->name);
}

enum ppn_error node_replicas_reserve(struct node_replicas *replicas,
                                     const struct ppn_request_id *vm,
                                     node_replica_reserved_fn *done, void *context,
                                     struct ppn_failure *failure)
{
    struct node_target *target = node_targets_find(&replicas->targets, vm);
    struct node_replica replica;
    if (!describe_target(target, &replica) || replica.state == PPN_REPLICA_FIRST)
        return no_replica(replicas, failure);
    if (target->core.reserved)
        return being_started(target, failure);
    replica_target_reserve(&target->core);
    target->reserved = done;
    target->reserved_context = context;
    node_target_invalidate_ticket(target);
    return PPN_OK;
}

void node_replicas_release(struct node_replicas *replicas, const struct ppn_request_id *vm)
{
    for (struct node_target *target = replicas->targets.first; target != NULL;
         target = target->next) {
        if (ppn_request_id_equal(&target->vm, vm)) {
            replica_target_release(&target->core);
            target->reserved = NULL;
        }
    }
    node_targets_schedule_refresh(&replicas->targets);
}

/* An unconfirmed list is enough, because the list of a busy machine is rarely up to date. If that
 * machine has the VM after all, it sends a new replica. */
static bool owner_lacks(const struct node_flows *flows, const struct ppn_node_id *owner,
                        const struct ppn_request_id *vm)
{
    struct ppn_vm_info listed;
    return node_directory_lacks(flows->directory, owner, vm) ||
           (node_member_alive(flows->pool, owner) &&
            node_directory_confirm(flows->directory, owner) &&
            !node_directory_listed(flows->directory, owner, vm, &listed));
}

enum ppn_error node_replicas_discard(struct node_replicas *replicas,
                                     const struct ppn_request_id *vm, struct ppn_failure *failure)
{
    const struct node_pool *pool = replicas->flows->pool;
    struct node_target *target = node_targets_find(&replicas->targets, vm);
    struct node_member owner;
    if (target == NULL)
        return no_replica(replicas, failure);
    if (target->core.reserved)
        return being_started(target, failure);
    bool has_owner = node_targets_owner(target, &owner);
    if (has_owner && !ppn_node_id_equal(&owner.id, &pool->identity.id) &&
        !owner_lacks(replicas->flows, &owner.id, vm))
        return ppn_fail_with(
            failure, PPN_ERROR_CONFLICT,
            PPN_NEXT_OR(PPN_STEP(PROTECT_ON, target->name), PPN_STEP(TAKEOVER, owner.name)),
            "%s is still a VM of %s; see {next}, or if that machine is dead: {other}", target->name,
            owner.name);
    if (target->core.work != REPLICA_TARGET_NOTHING)
        return ppn_fail(failure, PPN_ERROR_BUSY,
                        "the replica of %s is being updated; try again soon", target->name);

    /* The VM's machine reports a missing VM until it learns that the replica is gone. */
    enum ppn_error error = node_target_drop(target, "a user removed it", failure);
    if (error == PPN_OK && has_owner && !ppn_node_id_equal(&owner.id, &pool->identity.id))
        node_replica_send(replicas->flows, &owner.id,
                          &(struct wire_replica){.vm = *vm, .state.answer = REPLICA_ABSENT});
    return error;
}
