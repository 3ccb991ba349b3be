// SPDX-License-Identifier: ISC
#include "services/replica/replicas.h"

#include <stdlib.h>

#include "node/peers/peers.h"
#include "node/vms/own_vms.h"
#include "services/replica/replicas_internal.h"
#include "services/replica/target_rewind.h"

static void describe(void *context, struct ppn_vm_info *info)
{
    const struct node_replicas *replicas = context;
    const struct node_target *target = NULL;
    struct ppn_request_id rewound;
    node_replicas_fill_status(replicas, info);

    if (ppn_request_id_parse(info->status.protection.rewound_vm, &rewound) == PPN_OK)
        target = node_targets_find(&replicas->targets, &rewound);
    if (target != NULL)
        node_target_describe_pin(target, info);
}

enum ppn_error node_replicas_open(const struct node_flows *flows, struct node_replicas **replicas,
                                  struct ppn_failure *failure)
{
    struct node_replicas *made = calloc(1, sizeof(*made));
    if (made == NULL)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    made->flows = flows;
    made->missing.senders = &made->senders;
    made->missing.opened_ms = node_replica_now_ms();
    *replicas = made;
    node_senders_open(&made->senders, made->flows);
    node_own_vms_add_describer(flows->own_vms, describe, made);
    node_absent_replicas_open(&made->absent, &made->targets, flows);
    return node_targets_open(&made->targets, made->flows, failure);
}

void node_replicas_close(struct node_replicas *replicas)
{
    if (replicas == NULL)
        return;
    node_own_vms_remove_describer(replicas->flows->own_vms, replicas);
    node_senders_close(&replicas->senders);
    node_absent_replicas_close(&replicas->absent);
    node_targets_close(&replicas->targets);
    free(replicas);
}

void node_replicas_touch(struct node_replicas *replicas)
{
    if (replicas == NULL)
        return;
    node_senders_schedule_refresh(&replicas->senders);
    node_targets_schedule_refresh(&replicas->targets);
}

void node_replicas_connected(struct node_replicas *replicas, const struct ppn_node_id *member,
                             uint64_t boot)
{
    if (replicas != NULL)
        node_targets_connected(&replicas->targets, member, boot);
}

void node_replicas_removed(struct node_replicas *replicas, const struct ppn_request_id *vm)
{
    if (replicas != NULL)
        node_senders_removed(&replicas->senders, vm);
}

enum ppn_error node_replicas_frame(struct node_replicas *replicas, struct node_link *link,
                                   const struct wire_peer_frame *frame)
{
    struct wire_replica message;
    enum ppn_error error = wire_replica_decode(frame->replica, &message);
    if (error != PPN_OK)
        return error == PPN_ERROR_VERSION ? PPN_ERROR_UNSUPPORTED : error;

    /* A late order carries an earlier timeline, which would look like a restored disk. */
    if (!node_link_in_order(link))
        return PPN_OK;

    if (message.has_snapshots && message.is_order) {
        node_targets_snapshots(&replicas->targets, node_link_peer(link), &message);
    } else if (message.has_snapshots) {
        struct node_sender *sender = node_senders_find(&replicas->senders, &message.vm);
        if (sender != NULL)
            node_sender_snapshots_state(&sender->snapshots, node_link_peer(link),
                                        &message.snapshots);
    } else if (message.is_order) {
        node_targets_order(&replicas->targets, node_link_peer(link), &message);
    } else {
        node_senders_state(&replicas->senders, node_link_peer(link), &message);
        if (message.state.round == 0)
            node_missing_vms_report(&replicas->missing, node_link_peer(link), &message);
    }
    return PPN_OK;
}
