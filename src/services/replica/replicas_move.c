// SPDX-License-Identifier: ISC
/* What a move to the replica's machine needs from replication. */

#include "services/replica/replicas_internal.h"

enum { FAILURES_MAX = 3 }; /* consecutive failed rounds after which a move stops waiting */

/* Rounds that failed because this machine's disk is full may still succeed during a move, which can
 * use the reserve. */
static bool lacks_reserve(const struct node_sender *sender)
{
    return sender->core.failure.code == PPN_ERROR_NO_SPACE &&
           sender->core.fault != REPLICA_REFUSING && !sender->failed_in_move;
}

bool node_replicas_is_updating(const struct node_replicas *replicas,
                               const struct ppn_request_id *vm, const struct ppn_node_id *member)
{
    const struct node_sender *sender = node_senders_find(&replicas->senders, vm);
    return sender != NULL && ppn_node_id_equal(&sender->core.good, member) &&
           ppn_node_id_equal(&sender->core.target, member) &&
           (sender->core.failures < FAILURES_MAX || lacks_reserve(sender));
}

bool node_replicas_has_snapshots(const struct node_replicas *replicas,
                                 const struct ppn_request_id *vm, uint32_t count)
{
    const struct node_sender *sender = node_senders_find(&replicas->senders, vm);
    return sender != NULL && node_sender_snapshots_are_replicated(&sender->snapshots, count);
}

int64_t node_replicas_begin_round(struct node_replicas *replicas, const struct ppn_request_id *vm)
{
    struct node_sender *sender = node_senders_find(&replicas->senders, vm);
    if (sender != NULL && lacks_reserve(sender))
        replica_source_forget_failures(&sender->core);
    (void)node_replicas_update_now(replicas, vm);
    return node_replica_now_ms();
}

enum ppn_error node_replicas_reached(struct node_replicas *replicas,
                                     const struct ppn_request_id *vm,
                                     const struct ppn_node_id *member, int64_t since_ms,
                                     struct ppn_request_id *point, struct ppn_failure *failure)
{
    struct node_sender *sender = node_senders_find(&replicas->senders, vm);
    int64_t now_ms = node_replica_now_ms();
    if (sender != NULL)
        sender->failed_in_move = sender->core.failures >= FAILURES_MAX;
    if (sender == NULL || !node_replicas_is_updating(replicas, vm, member) ||
        (sender->core.fault == REPLICA_SILENT &&
         now_ms - since_ms > (int64_t)REPLICA_SILENCE_S * 1000))
        return ppn_fail_with(failure, PPN_ERROR_CONFLICT,
                             sender != NULL ? ppn_advice_unpack(&sender->shown.replica_advice)
                                            : PPN_CAUSE(NONE),
                             "its replica there was not updated (%.150s); try the move again",
                             sender != NULL && sender->shown.replica_note[0] != '\0'
                                 ? sender->shown.replica_note
                                 : "it is no longer kept up to date");
    if (!replica_source_catch_up(&sender->core, since_ms, now_ms)) {
        if (sender->core.phase == REPLICA_RESTING)
            node_sender_wake(sender);
        return PPN_ERROR_BUSY;
    }
    *point = node_replica_point_id(&sender->core.point);
    return PPN_OK;
}

void node_replicas_swapped(struct node_replicas *replicas, const struct ppn_request_id *vm,
                           const struct ppn_node_id *member, int64_t age_ms)
{
    int64_t now_ms = node_replica_now_ms();
    node_replicas_touch(replicas);
    node_senders_refresh(&replicas->senders);
    struct node_sender *sender = node_senders_find(&replicas->senders, vm);
    if (sender == NULL || !ppn_node_id_is_zero(&sender->core.target))
        return;
    replica_source_swapped(&sender->core, member, now_ms - age_ms, now_ms);
    sender->first_choice_ms = 0;
}

void node_replicas_adopted(struct node_replicas *replicas, const struct ppn_request_id *vm)
{
    node_targets_add(&replicas->targets, vm);
    node_tell_self(replicas->flows->pool);
}
