// SPDX-License-Identifier: ISC
#include "node/vms/interruptions.h"

#include <inttypes.h>

#include "lib/base/log.h"
#include "lib/os/os_clock.h"
#include "node/pool/owners.h"
#include "node/pool/shared_settings.h"
#include "node/vms/ownership_internal.h"
#include "node/vms/removals.h"
#include "pool/ownership/removal.h"

enum { RECORD_EPOCH = 2 }; /* the lowest that a record can have */

static struct ppn_request_id key_of(const struct ppn_request_id *vm, uint64_t epoch)
{
    return ownership_removal_key(vm, &(struct ppn_node_id){}, epoch);
}

bool node_interruption_recorded(const struct node_pool *pool, const struct ppn_request_id *vm,
                                uint64_t epoch)
{
    struct ppn_request_id key = key_of(vm, epoch);
    return node_owner_highest(pool, &key) != NULL;
}

void node_interruption_record(struct node_ownership *ownership, const struct ppn_request_id *vm,
                              uint64_t epoch)
{
    const struct node_pool *pool = ownership->config.pool;
    int64_t now_ms = os_clock_wall().unix_ms;
    struct ppn_ownership_record record = {.vm = key_of(vm, epoch),
                                          .epoch = RECORD_EPOCH,
                                          .kind = PPN_OWNERSHIP_LOST,
                                          .granted_unix_ms = now_ms,
                                          .ended_unix_ms = now_ms};
    if (!node_shared_trusted(pool, &pool->identity.id) ||
        node_interruption_recorded(pool, vm, epoch) ||
        node_ownership_writing(ownership, &record.vm) ||
        ownership_table_news(&ownership->table, &record) != OWNERSHIP_NEW)
        return;

    char id[PPN_UUID_TEXT];
    struct ppn_failure failure = {};
    enum ppn_error error = node_removals_issue(ownership, &record, &failure);
    ppn_request_id_text(vm, id);
    ppn_log(error == PPN_OK ? PPN_LOG_INFO : PPN_LOG_WARN, "vm-interrupted",
            "id=%s epoch=%" PRIu64 " text=\"%s\"", id, epoch, failure.text);
}
