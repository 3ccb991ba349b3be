// SPDX-License-Identifier: ISC
#include "backup/backup.h"
#include "backup/restore.h"
#include "backup/schedule.h"
#include "clone/clone.h"
#include "daemon/api/history.h"
#include "daemon/node.h"

static void write_history(void *context, struct retention_entry *done)
{
    struct node *node = context;
    struct history_entry entry = {.number = done->number,
                                  .unix_ms = done->unix_ms,
                                  .result = done->running  ? HISTORY_RUNNING
                                            : done->failed ? HISTORY_FAILED
                                                           : HISTORY_DONE};
    history_text(entry.node, sizeof(entry.node), node->pool.name);
    history_text(entry.action, sizeof(entry.action), done->action);
    history_text(entry.subject, sizeof(entry.subject), done->vm);
    history_text(entry.note, sizeof(entry.note), done->note);
    node_history_write(node->flows.history, &entry, &node->pool.identity.id);
    done->number = entry.number;
    done->unix_ms = entry.unix_ms;
}

enum ppn_error node_open_backups(struct node *node, struct ppn_failure *failure)
{
    struct node_flows *flows = &node->flows;
    flows->backups = node_backups_open(flows, flows->shared);
    if (flows->backups != NULL)
        flows->schedule = node_schedule_open(flows->backups, flows->shared,
                                             (struct retention_history){write_history, node});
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
