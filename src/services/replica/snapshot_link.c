// SPDX-License-Identifier: ISC
#include "services/replica/snapshot_link.h"

#include <stdio.h>
#include <string.h>

#include "lib/base/log.h"
#include "lib/base/retry.h"
#include "node/transfer/transfer.h"

enum { RETRY_MAX_S = 1800 };

struct ppn_hash node_snapshot_key(const struct ppn_request_id *id, uint32_t file)
{
    return node_transfer_key("replica-snapshot", id, file);
}

struct ppn_slice node_snapshot_ids_bytes(const struct vm_snapshot_ids *ids)
{
    return ppn_slice(ids->all, ids->count * sizeof(ids->all[0]));
}

bool node_snapshot_ids_read(struct ppn_slice bytes, struct vm_snapshot_ids *ids)
{
    if (bytes.size > sizeof(ids->all))
        return false;
    ids->count = (uint32_t)(bytes.size / sizeof(ids->all[0]));
    if (bytes.size > 0)
        memcpy(ids->all, bytes.data, bytes.size);
    return true;
}

void node_snapshot_trouble_note(struct node_snapshot_trouble *trouble,
                                const struct node_flows *flows, const char *vm,
                                const struct ppn_failure *failure)
{
    struct ppn_duration rest =
        ppn_doubled(ppn_ms(REPLICA_REPEAT_MS), trouble->count++, ppn_seconds(RETRY_MAX_S));
    trouble->retry_ms = node_replica_now_ms() + ppn_to_ms(rest);
    (void)snprintf(trouble->text, sizeof(trouble->text), "on %s, %.90s", flows->pool->name,
                   failure->text);
    ppn_log(PPN_LOG_WARN, "copy-snapshot-failed", "vm=%s text=\"%s\"", vm, failure->text);
}
