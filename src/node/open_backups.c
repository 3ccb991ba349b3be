// SPDX-License-Identifier: ISC
#include "node/backup/backup.h"
#include "node/backup/restore.h"
#include "node/backup/schedule.h"
#include "node/node.h"
#include "node/vms/copies/copy.h"

enum ppn_error node_open_backups(struct node *node, struct ppn_failure *failure)
{
    struct node_flows *flows = &node->flows;
    flows->backups = node_backups_open(node_copies_parts(flows->copies), flows->shared);
    if (flows->backups != NULL)
        flows->schedule = node_schedule_open(flows->backups, flows->shared);
    if (flows->schedule == NULL)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    node_restore_register(flows->backups, flows->copies);
    return PPN_OK;
}

void node_close_backups(struct node *node)
{
    node_schedule_close(node->flows.schedule);
    node->flows.schedule = NULL;
    node_backups_close(node->flows.backups);
    node->flows.backups = NULL;
}
