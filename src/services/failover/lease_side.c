// SPDX-License-Identifier: ISC
#include "services/failover/lease_side.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/assert.h"
#include "lib/base/log.h"
#include "lib/os/os_clock.h"
#include "node/peers/peers.h"
#include "node/pool/owners.h"
#include "node/pool/pool.h"
#include "node/vms/own_vms.h"
#include "node/vms/ownership.h"
#include "services/failover/core/lease_codec.h"

/* The rows are kept in the table META, because 0.2.0 cannot open a store that has an additional
 * table. */
static const char prefix[] = "lease:";

enum {
    PREFIX_SIZE = sizeof(prefix) - 1,
    KEY_SIZE = PREFIX_SIZE + PPN_REQUEST_ID_SIZE + PPN_ID_SIZE
};

struct node_lease_write {
    struct node_lease_side *side; /* NULL once the leases are closed */
    struct node_lease_write *next;
    struct lease_disk *disk;
};

void node_lease_wake(const struct node_lease_side *side)
{
    os_timer_after(side->timer, ppn_ms(0));
}

static void on_written(void *context, enum ppn_error error)
{
    struct node_lease_write *write = context;
    if (write->side != NULL) {
        struct node_lease_write **at = &write->side->writes;
        while (*at != write)
            at = &(*at)->next;
        *at = write->next;
        lease_stored(write->disk, os_clock_boottime(), error == PPN_OK);
        node_lease_wake(write->side);
    }
    free(write);
}

static void store(struct node_lease_side *side, const struct node_lease_entry *entry,
                  const struct lease_row *row, struct lease_disk *disk)
{
    uint8_t key[KEY_SIZE], bytes[WIRE_LEASE_MAX];
    struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
    struct store_batch batch;
    struct node_lease_write *write = malloc(sizeof(*write));
    if (write == NULL) {
        lease_stored(disk, os_clock_boottime(), false);
        return;
    }
    *write = (struct node_lease_write){side, side->writes, disk};
    side->writes = write;
    memcpy(key, prefix, PREFIX_SIZE);
    memcpy(key + PREFIX_SIZE, entry->vm.bytes, PPN_REQUEST_ID_SIZE);
    memcpy(key + PREFIX_SIZE + PPN_REQUEST_ID_SIZE, entry->owner.bytes, PPN_ID_SIZE);
    store_batch_init(&batch);
    if (row->lease.id == 0) {
        store_batch_delete(&batch, STORE_META, ppn_slice(key, KEY_SIZE));
    } else {
        enum ppn_error error = wire_lease_row_encode(row, &writer);
        PPN_ASSERT(error == PPN_OK);
        store_batch_put(&batch, STORE_META, ppn_slice(key, KEY_SIZE), ppn_written(&writer));
    }
    store_commit(side->config.pool->store, &batch, on_written, write);
}

void node_lease_forget_writes(struct node_lease_side *side)
{
    for (; side->writes != NULL; side->writes = side->writes->next)
        side->writes->side = NULL;
}

static void send_message(const struct node_lease_side *side, const struct ppn_node_id *to,
                         const struct lease_message *message)
{
    uint8_t bytes[WIRE_LEASE_MAX];
    struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
    struct node_member member;
    enum ppn_error error = wire_lease_encode(message, &writer);
    PPN_ASSERT(error == PPN_OK);
    struct wire_peer_frame frame = {.kind = WIRE_PEER_LEASE, .lease = ppn_written(&writer)};
    if (node_member_now(side->config.pool, to, &member))
        (void)!node_peers_send(side->config.peers, &member.id, &frame);
}

void node_lease_perform_updates(struct node_lease_side *side, const struct node_lease_entry *entry,
                                const struct lease_row *row, struct lease_disk *disk,
                                const struct lease_updates *updates)
{
    if (updates->store)
        store(side, entry, row, disk);
    for (uint32_t i = 0; i < updates->count; i++)
        send_message(side, &updates->sends[i].to, &updates->sends[i].message);
}

struct loading {
    node_lease_row_fn *fn;
    void *context;
    bool failed;
};

static bool load(void *context, struct ppn_slice key, struct ppn_slice value, enum ppn_error error)
{
    struct loading *loading = context;
    struct node_lease_entry entry = {0};
    struct lease_row row;
    if (key.size != KEY_SIZE)
        return true;
    memcpy(entry.vm.bytes, key.data + PREFIX_SIZE, PPN_REQUEST_ID_SIZE);
    memcpy(entry.owner.bytes, key.data + PREFIX_SIZE + PPN_REQUEST_ID_SIZE, PPN_ID_SIZE);
    bool readable = error == PPN_OK && wire_lease_row_decode(value, &row) == PPN_OK;
    loading->failed = !loading->fn(loading->context, &entry, readable ? &row : NULL);
    return !loading->failed;
}

enum ppn_error node_lease_load(const struct node_lease_side *side, node_lease_row_fn *fn,
                               void *context, struct ppn_failure *failure)
{
    struct loading loading = {fn, context, false};
    enum ppn_error error = store_scan(side->config.pool->store, STORE_META,
                                      ppn_slice(prefix, PREFIX_SIZE), load, &loading);
    if (error == PPN_OK && loading.failed)
        error = PPN_ERROR_NO_MEMORY;
    return error == PPN_OK ? PPN_OK
                           : ppn_fail(failure, error, "cannot read the voters of the VMs: %s",
                                      ppn_error_text(error));
}

enum lease_later node_lease_later(const struct node_lease_side *side, const struct lease *lease)
{
    const struct ppn_ownership_record *record = node_owner_highest(side->config.pool, &lease->vm);
    if (lease->id == 0 || record == NULL || record->epoch <= lease->epoch)
        return LEASE_NO_LATER;
    return node_ownership_stored(side->config.ownership, &lease->vm) ? LEASE_LATER_STORED
                                                                     : LEASE_LATER_KNOWN;
}

bool node_lease_is_leaving(const struct node_lease_side *side)
{
    return side->leaving || side->config.pool->battery_low ||
           vm_host_is_off(node_own_vms_host(side->config.own_vms));
}

void node_lease_log(const struct node_lease_side *side, const struct lease *lease, const char *what)
{
    const struct node_pool *pool = side->config.pool;
    char vm[PPN_UUID_TEXT], scratch[3][PPN_FINGERPRINT_TEXT];
    ppn_request_id_text(&lease->vm, vm);
    ppn_log(PPN_LOG_INFO, "vm-keepers",
            "step=%s vm=%s owner=%s holder=%s witness=%s log=%016llx manual=%d", what, vm,
            node_member_name(pool, &lease->owner, scratch[0]),
            node_member_name(pool, &lease->target, scratch[1]),
            node_member_name(pool, &lease->witness, scratch[2]),
            (unsigned long long)lease->write_log, lease->manual);
}
