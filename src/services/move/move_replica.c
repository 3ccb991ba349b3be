// SPDX-License-Identifier: ISC
#include "services/move/move_replica.h"

#include <stdlib.h>

#include "lib/base/number.h"
#include "lib/model/disk.h"
#include "lib/model/disk_layout.h"
#include "lib/model/thin.h"
#include "node/pool/pool.h"
#include "services/replica/replica_fit.h"
#include "services/replica/replicas.h"
#include "vm/host/space/vm_thin.h"

bool node_move_uses_replica(const struct node_flows *flows, const struct vm_departure *departure,
                            const struct ppn_request_id *vm, const struct ppn_node_id *target)
{
    return vm_departure_status(departure).overlays == 0 &&
           node_replicas_is_updating(flows->replicas, vm, target) &&
           node_replicas_has_snapshots(flows->replicas, vm, vm_departure_snapshot_count(departure));
}

static bool third_machine_fits(const struct node_flows *flows, const struct ppn_vm_info *info,
                               const struct ppn_node_id *target)
{
    struct node_replica_survey survey;
    struct ppn_vm_info moved = *info;

    /* this setting could only name the move's target */
    moved.config.protection.replica_on[0] = '\0';
    if (!node_replica_survey(flows, &moved, target, &survey))
        return false;
    free(survey.candidates);
    return survey.alternative[0] != '\0';
}

enum node_old_disk node_move_old_disk(const struct node_flows *flows,
                                      const struct ppn_vm_info *info,
                                      const struct ppn_node_id *target)
{
    const struct ppn_demand *demand = &info->config.demand;
    bool rented = (node_rights(flows->pool) & PPN_RIGHT_RENTED) != 0;
    if (!flows->pool->options.copies || (rented && info->config.protection.copy != PPN_REPLICA_ANY))
        return NODE_OLD_DISK_UNWANTED;

    struct ppn_disk_figures disk = vm_host_disk_figures(flows->host, &info->id);
    enum ppn_work update = demand->thin ? PPN_WORK_REPLICA_GROWTH : PPN_WORK_REPLICATION;
    bool updates = ppn_disk_allowance(update, disk) > 0;

    /* A thin disk that has filled this machine would soon fill it again as a replica. */
    uint64_t data = info->status.data_bytes;
    uint64_t headroom =
        ppn_minus(ppn_thin_need(disk.total_bytes, ppn_disks_total_bytes(demand), data), data);
    bool grows = !demand->thin || ppn_disk_shortage(PPN_WORK_RESERVATION, disk, headroom) == 0;

    if (updates && grows)
        return NODE_OLD_DISK_REPLICA;
    if (third_machine_fits(flows, info, target))
        return NODE_OLD_DISK_REPLACED;
    return updates ? NODE_OLD_DISK_REPLICA : NODE_OLD_DISK_UNREPLACED;
}

static void on_fitted(void *context, const struct ppn_failure *failure)
{
    struct node_move_catching_up *state = context;
    state->fitted = state->fitting;
    state->fit = failure != NULL ? *failure : (struct ppn_failure){};
}

enum ppn_error node_move_catch_up(const struct node_flows *flows, struct vm_departure *departure,
                                  const struct ppn_ownership_record *move,
                                  struct node_move_catching_up *state, struct ppn_request_id *point,
                                  struct ppn_failure *failure)
{
    if (state->ended)
        return PPN_OK;
    if (state->fitted && state->fit.code == PPN_ERROR_NO_SPACE)
        *state = (struct node_move_catching_up){};
    if (state->fitting) {
        state->ended = state->fitted;
        *failure = state->fit;
        return state->fitted ? state->fit.code : PPN_ERROR_BUSY;
    }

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
    if (error == PPN_OK && !node_replicas_has_snapshots(flows->replicas, &move->vm,
                                                        vm_departure_snapshot_count(departure)))
        error = ppn_fail(failure, PPN_ERROR_CONFLICT,
                         "its snapshots have changed in the meantime; try the move again");
    if (error != PPN_OK || !vm_departure_status(departure).running) {
        state->ended = true;
        return error;
    }

    state->fitting = true;
    vm_departure_fit_changes(departure, point, on_fitted, state);
    return PPN_ERROR_BUSY;
}
