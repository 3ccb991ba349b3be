// SPDX-License-Identifier: ISC
#include "services/history/history_sync.h"

#include <stdio.h>

#include "node/pool/flows.h"
#include "services/history/history.h"

/* Returns the text for this state, or NULL if there is nothing to report. Retries and changing
 * causes give the same text, so they add no entry. */
static const char *news_of(const struct ppn_protection_status *status)
{
    if (status->sync_state == PPN_SYNC_IN_STEP)
        return "its replica is in sync";
    if (status->sync_state == PPN_SYNC_WAITING)
        return "it cannot save until another machine answers";
    return ppn_sync_degraded(status) ? "its replica is not in sync" : NULL;
}

void node_history_sync(const struct node_flows *flows, const struct ppn_vm_info *vm,
                       const struct ppn_protection_status *before)
{
    const struct ppn_protection_status *status = &vm->status.protection;
    const char *news = news_of(status), *cause = ppn_sync_cause_text(status->sync_cause);
    if (news == NULL || news == news_of(before))
        return;
    bool in_sync = status->sync_state == PPN_SYNC_IN_STEP;
    struct history_entry entry = {.action = "sync",
                                  .result = in_sync ? HISTORY_DONE : HISTORY_FAILED};
    history_text(entry.node, sizeof(entry.node), flows->pool->name);
    history_text(entry.subject, sizeof(entry.subject), vm->config.name);
    (void)snprintf(entry.note, sizeof(entry.note), "%s%s%s", news, cause[0] != '\0' ? ": " : "",
                   cause);
    node_history_write(flows->history, &entry, ppn_vm_requester(&vm->ownership));
}
