// SPDX-License-Identifier: ISC
#include "node/backup/backup.h"
#include "node/node.h"
#include "node/vms/copies/copy.h"

enum ppn_error node_open_backups(struct node *node, struct ppn_failure *failure)
{
    struct node_flows *flows = &node->flows;
    flows->backups = node_backups_open(node_copies_parts(flows->copies), flows->shared);
    if (flows->backups == NULL)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    return PPN_OK;
}

void node_close_backups(struct node *node)
{
    node_backups_close(node->flows.backups);
    node->flows.backups = NULL;
}
