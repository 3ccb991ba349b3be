// SPDX-License-Identifier: ISC
/* The VMs that a node has lost, and of which a replica is left. */

#include "services/replica/replicas_internal.h"

bool node_replicas_vm_is_missing(const struct node_replicas *replicas,
                                 const struct ppn_request_id *vm)
{
    return node_vm_is_missing(&replicas->senders, vm);
}

void node_replicas_set_missing_hook(struct node_replicas *replicas, struct node_missing_hook hook)
{
    replicas->missing_hook = hook;
}

const struct alert_missing_vms *node_replicas_missing_of(const struct node_replicas *replicas,
                                                         const struct ppn_node_id *node)
{
    if (replicas == NULL || replicas->missing_hook.of == NULL)
        return NULL;
    return replicas->missing_hook.of(replicas->missing_hook.context, node);
}

const struct node_missing_list *node_replicas_missing(struct node_replicas *replicas)
{
    return replicas != NULL && node_missing_vms_review(&replicas->missing, replicas->targets.store)
               ? &replicas->missing
               : NULL;
}
