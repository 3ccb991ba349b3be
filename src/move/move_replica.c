// SPDX-License-Identifier: ISC
#include "move/move_replica.h"

#include "base/features.h"
#include "node/pool/pool.h"
#include "replica/replicas.h"

bool node_move_uses_replica(const struct node_flows *flows, const struct vm_departure *departure,
                            const struct ppn_request_id *vm, const struct ppn_node_id *target)
{
    struct ppn_profile profile;
    return node_replicas_updates(flows->replicas, vm, target) &&
           node_profile_by_id(flows->pool, target, &profile) &&
           (profile.features & PPN_FEATURE_MOVE_TO_REPLICA) != 0 &&
           node_replicas_has_snapshots(flows->replicas, vm, vm_departure_snapshot_count(departure));
}

bool node_move_keeps_disk(const struct node_flows *flows, const struct ppn_vm_config *config)
{
    return flows->pool->options.copies && ((node_rights(flows->pool) & PPN_RIGHT_RENTED) == 0 ||
                                           config->protection.copy == PPN_REPLICA_ANY);
}

enum ppn_error node_move_catch_up(const struct node_flows *flows, struct vm_departure *departure,
                                  const struct ppn_ownership_record *move,
                                  struct node_move_catching_up *state, struct ppn_request_id *point,
                                  struct ppn_failure *failure)
{
    if (state->ended)
        return PPN_OK;
    if (!state->begun) {
        if (vm_departure_allow_rounds(departure, failure) != PPN_OK)
            return failure->code;
        state->since_ms = node_replicas_begin_round(flows->replicas, &move->vm);
        state->begun = true;
    }
    enum ppn_error error = node_replicas_reached(flows->replicas, &move->vm, &move->node,
                                                 state->since_ms, point, failure);
    if (error == PPN_ERROR_BUSY)
        return error;
    vm_departure_forbid_rounds(departure);
    state->ended = true;
    if (error == PPN_OK && !node_replicas_has_snapshots(flows->replicas, &move->vm,
                                                        vm_departure_snapshot_count(departure)))
        return ppn_fail(failure, PPN_ERROR_CONFLICT,
                        "its snapshots have changed meanwhile; ask for the move again");
    return error;
}
