// SPDX-License-Identifier: ISC
#include "services/failover/core/lease.h"

#include "lib/base/assert.h"

bool lease_equal(const struct lease *a, const struct lease *b)
{
    return a->id == b->id && a->epoch == b->epoch && ppn_request_id_equal(&a->vm, &b->vm) &&
           ppn_node_id_equal(&a->owner, &b->owner) && ppn_node_id_equal(&a->target, &b->target) &&
           ppn_node_id_equal(&a->witness, &b->witness) && a->write_log == b->write_log &&
           a->manual == b->manual;
}

void lease_send(struct lease_updates *updates, const struct ppn_node_id *to,
                const struct lease_message *message)
{
    PPN_ASSERT(updates->count < LEASE_MESSAGES_MAX);
    updates->sends[updates->count].to = *to;
    updates->sends[updates->count++].message = *message;
}

bool lease_written(const struct lease_disk *disk)
{
    return !disk->dirty && !disk->writing;
}

bool lease_must_write(struct lease_disk *disk, struct ppn_instant now)
{
    if (!disk->dirty || disk->writing || !ppn_due(disk->again, now))
        return false;
    disk->dirty = false;
    disk->writing = true;
    return true;
}

void lease_stored(struct lease_disk *disk, struct ppn_instant now, bool ok)
{
    PPN_ASSERT(disk->writing);
    disk->writing = false;
    disk->failed = !ok;
    if (ok)
        return;
    disk->dirty = true;
    disk->again = ppn_after(now, ppn_seconds(LEASE_WRITE_AGAIN_S));
}
