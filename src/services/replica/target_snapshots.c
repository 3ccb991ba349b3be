// SPDX-License-Identifier: ISC
#include "services/replica/target_snapshots.h"

#include <string.h>

#include "lib/base/assert.h"
#include "lib/base/log.h"
#include "lib/os/os_random.h"
#include "node/keys/keys.h"
#include "node/transfer/transfer.h"
#include "vm/replica/vm_replica.h"
#include "vm/replica/vm_replica_files.h"
#include "vm/replica/vm_replica_pack.h"

enum { PULL_TIMEOUT_S = 600 };

static bool is_zero(const struct ppn_request_id *id)
{
    return ppn_all_zero(id->bytes, sizeof(id->bytes));
}

static bool store_is_working(const struct node_target_snapshots *snapshots)
{
    return snapshots->state == NODE_SNAPSHOTS_UPDATING ||
           snapshots->state == NODE_SNAPSHOTS_STOPPING;
}

static bool has_request(const struct node_target_snapshots *snapshots)
{
    return snapshots->state == NODE_SNAPSHOTS_REQUESTING ||
           snapshots->state == NODE_SNAPSHOTS_PULLING;
}

/* Returns NULL unless the replica is complete and may be changed. */
static struct vm_replica *replica_of(const struct node_target_snapshots *snapshots)
{
    struct vm_replica *replica = vm_replica_find(snapshots->store, &snapshots->vm);
    return replica != NULL && !snapshots->core->reserved &&
                   vm_replica_status(replica).state == VM_REPLICA_GOOD
               ? replica
               : NULL;
}

static void answer(const struct node_target_snapshots *snapshots)
{
    const struct vm_replica *replica = replica_of(snapshots);
    if (replica == NULL)
        return;
    struct vm_replica_snapshots has = vm_replica_snapshots(replica);
    bool updated = snapshots->state == NODE_SNAPSHOTS_UPDATED || has_request(snapshots);
    struct wire_replica message = {.vm = snapshots->vm,
                                   .has_snapshots = true,
                                   .snapshots = {.ids = node_snapshot_ids_bytes(&has.listed),
                                                 .snapshot = has.arriving.id,
                                                 .block = has.arriving.next_block,
                                                 .origin = has.arriving.origin,
                                                 .settled = updated && is_zero(&has.arriving.id)}};
    if (has_request(snapshots))
        message.snapshots.request = snapshots->request;
    memcpy(message.snapshots.problem, snapshots->trouble.text, sizeof(message.snapshots.problem));
    node_replica_send(snapshots->flows, snapshots->source, &message);
}

static void forget_pull(struct node_target_snapshots *snapshots)
{
    node_pull_forget(snapshots->pull);
    snapshots->pull = NULL;
}

void node_target_snapshots_stop(struct node_target_snapshots *snapshots)
{
    if (has_request(snapshots)) {
        struct ppn_hash key = node_snapshot_key(&snapshots->request, NODE_SNAPSHOT_TABLE);
        node_transfer_withdraw(snapshots->flows->transfers, &key);
        forget_pull(snapshots);
    }
    snapshots->state =
        store_is_working(snapshots) ? NODE_SNAPSHOTS_STOPPING : NODE_SNAPSHOTS_OUTDATED;
}

static void fail(struct node_target_snapshots *snapshots, const struct ppn_failure *failure)
{
    node_snapshot_trouble_note(&snapshots->trouble, snapshots->flows, snapshots->name, failure);
    node_target_snapshots_stop(snapshots);
    if (replica_of(snapshots) != NULL)
        vm_replica_discard(replica_of(snapshots), VM_REPLICA_SLICE);
}

/* Offers the table for the next slice, or deletes the files of the last one. */
static void request_slice(struct node_target_snapshots *snapshots, const struct vm_replica *replica)
{
    struct vm_replica_snapshots has = vm_replica_snapshots(replica);
    char path[VM_PATH_MAX + 1];
    struct ppn_failure failure;
    vm_replica_file(vm_replica_directory(replica), VM_REPLICA_SNAPSHOT_TABLE, path);
    if (is_zero(&has.arriving.id)) {
        snapshots->trouble = (struct node_snapshot_trouble){0};
        (void)!os_file_remove(path, NULL);
        vm_replica_discard(replica, VM_REPLICA_SLICE);
        return;
    }
    snapshots->state = NODE_SNAPSHOTS_REQUESTING;
    os_random_bytes(&snapshots->request, sizeof(snapshots->request));
    struct ppn_hash key = node_snapshot_key(&snapshots->request, NODE_SNAPSHOT_TABLE);
    if (node_transfer_offer(snapshots->flows->transfers, &key, snapshots->source, path, &failure) !=
        PPN_OK)
        fail(snapshots, &failure);
}

static void on_updated(void *context, const struct ppn_failure *failure)
{
    struct node_target_snapshots *snapshots = context;
    const struct vm_replica *replica = replica_of(snapshots);
    bool wanted = snapshots->state == NODE_SNAPSHOTS_UPDATING;
    PPN_ASSERT(store_is_working(snapshots));
    snapshots->state = wanted ? NODE_SNAPSHOTS_UPDATED : NODE_SNAPSHOTS_OUTDATED;
    if (failure == NULL && snapshots->update.has_slice) {
        snapshots->trouble = (struct node_snapshot_trouble){0};
        if (snapshots->update.next_block == 0)
            ppn_log(PPN_LOG_INFO, "copy-snapshot", "vm=%s snapshot=%s", snapshots->name,
                    snapshots->update.snapshot.name);
    }
    if (failure != NULL)
        fail(snapshots, failure);
    else if (replica != NULL && wanted)
        request_slice(snapshots, replica);
    answer(snapshots);
}

static void update(struct node_target_snapshots *snapshots, struct vm_replica *replica,
                   bool has_slice)
{
    bool has_work = snapshots->update.wanted.count > 0 || vm_replica_snapshots(replica).in_disk;
    node_target_snapshots_stop(snapshots);
    snapshots->state = has_work ? NODE_SNAPSHOTS_UPDATING : NODE_SNAPSHOTS_UPDATED;
    snapshots->update.has_slice = has_slice;
    if (has_work)
        vm_replica_update_snapshots(replica, &snapshots->update, on_updated, snapshots);
}

/* Pulls the next file of the slice, or applies the slice after the last one. */
static void pull_next(void *context, const struct ppn_failure *failure)
{
    struct node_target_snapshots *snapshots = context;
    struct vm_replica *replica = replica_of(snapshots);
    char name[VM_SNAPSHOT_TAG] = VM_REPLICA_SNAPSHOT_SLICE, path[VM_PATH_MAX + 1];
    struct ppn_failure cause;
    snapshots->pull = NULL;
    if (failure != NULL) {
        fail(snapshots, failure);
    } else if (replica == NULL) {
        node_target_snapshots_stop(snapshots);
    } else if (snapshots->files == 0) {
        update(snapshots, replica, true);
    } else {
        uint32_t file = (uint32_t)__builtin_ctz(snapshots->files);
        snapshots->files &= ~(1u << file);
        if (file != NODE_SNAPSHOT_SLICE)
            vm_snapshot_firmware_file(&snapshots->update.snapshot.id, file, name);
        vm_replica_file(vm_replica_directory(replica), name, path);
        struct node_pull_config config = {
            .key = node_snapshot_key(&snapshots->slice, file),
            .from = *snapshots->source,
            .path = path,
            .timeout = ppn_seconds(PULL_TIMEOUT_S),
            .max_bytes = file == NODE_SNAPSHOT_SLICE ? NODE_SNAPSHOT_FILE_MAX : VM_REPLICA_PACK_MAX,
            .use.work = PPN_WORK_REPLICATION,
            .context = snapshots,
            .done = pull_next};
        if (node_pull_start(snapshots->flows->transfers, &config, &snapshots->pull, &cause) !=
            PPN_OK)
            fail(snapshots, &cause);
    }
}

/* A source that has restarted makes the slice again, and it may then end at another block. */
static void follow_offer(struct node_target_snapshots *snapshots,
                         const struct wire_replica_snapshots *offer)
{
    static struct vm_snapshots entry;
    if (snapshots->state == NODE_SNAPSHOTS_PULLING &&
        ppn_request_id_equal(&offer->slice, &snapshots->slice))
        return;
    forget_pull(snapshots);
    snapshots->state = NODE_SNAPSHOTS_REQUESTING;
    if (is_zero(&offer->slice) || !ppn_request_id_equal(&offer->request, &snapshots->request) ||
        vm_snapshots_parse(offer->entry, &entry, NULL) != PPN_OK ||
        vm_snapshot_ids_of(&entry).count != 1 || entry.count != 1)
        return;
    snapshots->state = NODE_SNAPSHOTS_PULLING;
    snapshots->slice = offer->slice;
    snapshots->update.snapshot = entry.all[0];
    snapshots->update.next_block = offer->block;
    snapshots->files = (offer->firmware % (1u << NODE_SNAPSHOT_SLICE)) | 1u << NODE_SNAPSHOT_SLICE;
    pull_next(snapshots, NULL);
}

void node_target_snapshots_order(struct node_target_snapshots *snapshots,
                                 const struct wire_replica *message)
{
    struct vm_replica *replica = replica_of(snapshots);
    const struct vm_record *record = replica != NULL ? vm_replica_status(replica).record : NULL;
    struct vm_snapshot_ids wanted;
    struct ppn_failure away;
    /* `ppn encrypt` keeps the ids of snapshots, so an id identifies a snapshot's content only
     * together with the key. */
    if (record == NULL || !node_snapshot_ids_read(message->snapshots.ids, &wanted) ||
        memcmp(record->config.lock.key_id, message->snapshots.key_id, PPN_KEY_ID_SIZE) != 0 ||
        (record->config.demand.encrypted &&
         node_keys_allows(snapshots->flows->keys, snapshots->source, &away) != PPN_OK))
        return;
    struct vm_replica_snapshots has = vm_replica_snapshots(replica);
    bool busy = store_is_working(snapshots) || !is_zero(&has.arriving.id);
    bool lost = !busy && !vm_snapshot_ids_equal(&has.listed, &wanted);
    bool changed = !vm_snapshot_ids_equal(&snapshots->update.wanted, &wanted);
    bool new_lineage =
        busy && !ppn_request_id_equal(&snapshots->update.lineage, &message->snapshots.origin);
    if (lost || changed || new_lineage)
        node_target_snapshots_stop(snapshots);
    if (changed) /* a removed snapshot may have fixed the failure */
        snapshots->trouble = (struct node_snapshot_trouble){0};
    snapshots->update.wanted = wanted;
    snapshots->update.lineage = message->snapshots.origin;
    if (has_request(snapshots))
        follow_offer(snapshots, &message->snapshots);
    else if (snapshots->state == NODE_SNAPSHOTS_OUTDATED &&
             node_replica_now_ms() >= snapshots->trouble.retry_ms)
        update(snapshots, replica, false);
    answer(snapshots);
}
