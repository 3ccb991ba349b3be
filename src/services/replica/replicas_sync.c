// SPDX-License-Identifier: ISC
/* What the routes and the leases need from synchronous replication. */

#include "services/replica/replicas_internal.h"

int64_t node_replicas_measure(struct node_replicas *replicas, const struct ppn_request_id *vm)
{
    node_senders_refresh(&replicas->senders);
    struct node_sender *sender = node_senders_find(&replicas->senders, vm);
    if (sender != NULL)
        sender->sync.asked = sender->sync.core.order.log == 0;
    return node_replica_now_ms();
}

enum ppn_error node_replicas_measured(struct node_replicas *replicas,
                                      const struct ppn_request_id *vm, int64_t since_ms,
                                      struct write_log_cost *cost, struct ppn_failure *failure)
{
    const struct node_sender *sender = node_senders_find(&replicas->senders, vm);
    if (sender == NULL || ppn_node_id_is_zero(&sender->core.target))
        return ppn_fail(failure, PPN_ERROR_NOT_FOUND, "no machine has a replica of it yet");
    *cost = sender->sync.cost;
    return node_sender_sync_measured(&sender->sync, since_ms,
                                     (int64_t)NODE_REPLICAS_TIMEOUT_S * 1000, failure);
}

bool node_replicas_replace_unfit(struct node_replicas *replicas, const struct ppn_vm_info *info,
                                 enum ppn_cause cause)
{
    struct node_sender *sender = node_senders_find(&replicas->senders, &info->id);
    return sender != NULL && sender->active && node_sender_replace_unfit(sender, info, cause);
}

void node_replicas_set_leases(struct node_replicas *replicas,
                              const struct node_replicas_leases *leases)
{
    replicas->senders.sync.leases = leases != NULL ? *leases : (struct node_replicas_leases){0};
}

uint64_t node_replicas_write_log(const struct node_replicas *replicas,
                                 const struct ppn_request_id *vm, const struct ppn_node_id *target)
{
    const struct node_sender *sender = node_senders_find(&replicas->senders, vm);
    return sender != NULL && ppn_node_id_equal(&sender->sync.core.target, target)
               ? sender->sync.core.offered
               : 0;
}

void node_replicas_lease_changed(struct node_replicas *replicas, const struct ppn_request_id *vm)
{
    struct node_sender *sender = node_senders_find(&replicas->senders, vm);
    if (sender == NULL)
        return;
    node_sender_sync_step(&sender->sync, node_replica_now_ms());
    node_sender_wake(sender);
}
