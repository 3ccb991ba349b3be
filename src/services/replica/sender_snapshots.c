// SPDX-License-Identifier: ISC
#include "services/replica/sender_snapshots.h"

#include <stdlib.h>
#include <string.h>

#include "lib/model/disk_layout.h"
#include "lib/os/os_random.h"
#include "node/api/action.h"
#include "node/tasks/tasks.h"
#include "node/transfer/transfer.h"
#include "vm/disk/vm_layer.h"
#include "vm/host/instance/vm_instance.h"
#include "vm/host/operations/vm_snapshot.h"
#include "vm/replica/vm_replica_files.h"

#define TABLE_FILE VM_INCREMENT_PREFIX "snapshot.sums"
#define SLICE_FILE VM_INCREMENT_PREFIX "snapshot.slice"

enum {
    REQUESTS_MAX = 2, /* the most requests that this node serves at once */
    TABLE_TIMEOUT_S = 60
};

static uint32_t request_count;
static struct vm_snapshots list; /* too large for the stack; valid within one call */

static bool is_zero(const struct ppn_request_id *id)
{
    return ppn_all_zero(id->bytes, sizeof(id->bytes));
}

static void path_of(const struct node_sender_snapshots *snapshots, const char *name,
                    char path[static VM_PATH_MAX + 1])
{
    char directory[VM_PATH_MAX + 1];
    vm_host_directory(snapshots->flows->host, &snapshots->vm, directory);
    vm_replica_file(directory, name, path);
}

static void remove_file(const struct node_sender_snapshots *snapshots, const char *name)
{
    char path[VM_PATH_MAX + 1];
    path_of(snapshots, name, path);
    (void)!os_file_remove(path, NULL);
}

/* The table is kept, because the next one differs little from it, and a pull then transfers only
 * the differences. */
static void end_request(struct node_sender_snapshots *snapshots)
{
    if (is_zero(&snapshots->request))
        return;
    request_count--;
    node_pull_forget(snapshots->pull);
    vm_snapshot_slice_cancel(&snapshots->reading);
    for (uint32_t file = 0; file <= NODE_SNAPSHOT_SLICE; file++) {
        struct ppn_hash key = node_snapshot_key(&snapshots->slice, file);
        node_transfer_withdraw(snapshots->flows->transfers, &key);
    }
    remove_file(snapshots, SLICE_FILE);
    free(snapshots->entry);
    snapshots->pull = NULL;
    snapshots->entry = NULL;
    snapshots->request = snapshots->slice = (struct ppn_request_id){{0}};
}

void node_sender_snapshots_stop(struct node_sender_snapshots *snapshots)
{
    end_request(snapshots);
    if (snapshots->known)
        remove_file(snapshots, TABLE_FILE);
    *snapshots = (struct node_sender_snapshots){.flows = snapshots->flows,
                                                .vm = snapshots->vm,
                                                .timeline = snapshots->timeline,
                                                .name = snapshots->name,
                                                .round = snapshots->round};
}

static void fail(struct node_sender_snapshots *snapshots, const struct ppn_failure *failure)
{
    node_snapshot_trouble_note(&snapshots->trouble, snapshots->flows, snapshots->name, failure);
    end_request(snapshots);
}

static void send_state(struct node_sender_snapshots *snapshots)
{
    const char *entry = snapshots->entry != NULL ? snapshots->entry : "";
    struct wire_replica message = {.vm = snapshots->vm,
                                   .is_order = true,
                                   .has_snapshots = true,
                                   .timeline = *snapshots->timeline,
                                   .snapshots = {.ids = node_snapshot_ids_bytes(&snapshots->wanted),
                                                 .request = snapshots->request,
                                                 .block = snapshots->block,
                                                 .origin = snapshots->lineage,
                                                 .slice = snapshots->slice,
                                                 .firmware = snapshots->firmware,
                                                 .entry = ppn_slice(entry, strlen(entry))}};
    memcpy(message.snapshots.key_id, snapshots->key_id, PPN_KEY_ID_SIZE);
    snapshots->repeat_ms = node_replica_now_ms() + REPLICA_REPEAT_MS;
    if (node_member_may_hear(snapshots->flows->pool, &snapshots->target))
        node_replica_send(snapshots->flows, &snapshots->target, &message);
}

/* Returns NULL if the VM's files now have a different key from the one that was announced to the
 * target. */
static const struct vm_record *record_of(const struct node_sender_snapshots *snapshots)
{
    const struct vm_record *record = vm_host_record(snapshots->flows->host, &snapshots->vm);
    return record != NULL && !record->encrypting &&
                   memcmp(record->config.lock.key_id, snapshots->key_id, PPN_KEY_ID_SIZE) == 0
               ? record
               : NULL;
}

/* Uses the list that was read last. */
static const struct vm_snapshot *if_ready(const struct ppn_request_id *id)
{
    const struct vm_snapshot *snapshot = vm_snapshots_by_id(&list, id);
    return snapshot != NULL && snapshot->state == VM_SNAPSHOT_READY ? snapshot : NULL;
}

/* Returns the requested snapshot, if it is still ready. A removal marks the snapshot as "removing"
 * in the list before it changes the disk. So everything that was read from a ready snapshot is
 * valid, even while QEMU runs. */
static const struct vm_snapshot *snapshot_of(const struct node_sender_snapshots *snapshots)
{
    if (record_of(snapshots) == NULL ||
        vm_host_snapshots(snapshots->flows->host, &snapshots->vm, &list, NULL) != PPN_OK)
        return NULL;

    return if_ready(&snapshots->snapshot);
}

static enum ppn_error offer(struct node_sender_snapshots *snapshots,
                            const struct vm_snapshot *snapshot, struct ppn_failure *failure)
{
    list = (struct vm_snapshots){.count = 1, .all = {*snapshot}};
    snapshots->entry = vm_snapshots_text(&list);
    if (snapshots->entry == NULL)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    os_random_bytes(&snapshots->slice, sizeof(snapshots->slice));
    snapshots->firmware = 0;
    for (uint32_t file = 0; file <= NODE_SNAPSHOT_SLICE; file++) {
        char name[VM_SNAPSHOT_TAG] = SLICE_FILE, path[VM_PATH_MAX + 1];
        struct ppn_hash key = node_snapshot_key(&snapshots->slice, file);
        bool is_firmware = file != NODE_SNAPSHOT_SLICE;
        if (is_firmware)
            vm_snapshot_firmware_file(&snapshots->snapshot, file, name);
        path_of(snapshots, name, path);
        if (is_firmware && (snapshots->block != 0 || !os_file_exists(path)))
            continue;
        snapshots->firmware |= (uint32_t)is_firmware << file;
        if (node_transfer_offer(snapshots->flows->transfers, &key, &snapshots->target, path,
                                failure))
            return failure->code;
    }
    return PPN_OK;
}

static void on_compared(void *context, const struct vm_checksums_result *result,
                        const struct ppn_failure *failure)
{
    static const struct ppn_failure unreadable = {.code = PPN_ERROR_CORRUPT,
                                                  .text = "a snapshot cannot be read"};
    struct node_sender_snapshots *snapshots = context;
    const struct vm_snapshot *snapshot = snapshot_of(snapshots);
    struct ppn_failure cause;
    if (snapshot == NULL ||
        (snapshots->reading.origin_tag[0] && if_ready(&snapshots->origin) == NULL)) {
        end_request(snapshots);
        return;
    }
    if (failure != NULL || result->unreadable > 0) {
        fail(snapshots, failure != NULL ? failure : &unreadable);
        return;
    }
    snapshots->block = result->next_block;
    if (offer(snapshots, snapshot, &cause) != PPN_OK) {
        fail(snapshots, &cause);
        return;
    }
    snapshots->trouble = (struct node_snapshot_trouble){0};
    node_replica_log_step(snapshots->name, "snapshot-send", false);
    send_state(snapshots);
}

static enum ppn_error compare(struct node_sender_snapshots *snapshots,
                              const struct vm_snapshot *snapshot, struct ppn_failure *failure)
{
    struct vm_snapshot_slice *reading = &snapshots->reading;
    const struct vm_snapshot *origin = if_ready(&snapshots->origin);

    *reading = (struct vm_snapshot_slice){.host = snapshots->flows->host,
                                          .vm = snapshots->vm,
                                          .table = TABLE_FILE,
                                          .file = SLICE_FILE,
                                          .first_block = snapshots->block,
                                          .max_bytes = NODE_SNAPSHOT_SLICE_BYTES,
                                          .done = on_compared,
                                          .context = snapshots};
    vm_snapshot_tag(snapshot, reading->tag);

    if (origin != NULL)
        vm_snapshot_tag(origin, reading->origin_tag);
    else if (!is_zero(&snapshots->lineage) &&
             ppn_request_id_equal(&snapshots->origin, &snapshots->lineage))
        reading->point = snapshots->point;

    node_replica_log_step(snapshots->name, "snapshot-compare", false);
    return vm_snapshot_slice_begin(reading, failure);
}

static void on_table(void *context, const struct ppn_failure *failure)
{
    struct node_sender_snapshots *snapshots = context;
    const struct vm_snapshot *snapshot = snapshot_of(snapshots);
    struct ppn_failure cause;
    snapshots->pull = NULL;
    if (snapshot == NULL)
        end_request(snapshots);
    else if (failure != NULL || compare(snapshots, snapshot, &cause) != PPN_OK)
        fail(snapshots, failure != NULL ? failure : &cause);
}

static void begin_request(struct node_sender_snapshots *snapshots,
                          const struct wire_replica_snapshots *state)
{
    char path[VM_PATH_MAX + 1];
    struct ppn_failure failure;
    snapshots->snapshot = state->snapshot;
    if (request_count == REQUESTS_MAX || node_replica_now_ms() < snapshots->trouble.retry_ms ||
        vm_snapshot_ids_find(&snapshots->wanted, &state->snapshot) < 0 || !snapshot_of(snapshots))
        return;
    request_count++;
    snapshots->request = state->request;
    snapshots->block = state->block;
    snapshots->origin = state->origin;
    path_of(snapshots, TABLE_FILE, path);
    struct node_pull_config config = {
        .key = node_snapshot_key(&state->request, NODE_SNAPSHOT_TABLE),
        .from = snapshots->target,
        .path = path,
        .timeout = ppn_seconds(TABLE_TIMEOUT_S),
        .max_bytes =
            node_replica_table_max(ppn_disks_span_bytes(&record_of(snapshots)->config.demand)),
        .use.work = PPN_WORK_RESYNC,
        .context = snapshots,
        .done = on_table};
    if (node_pull_start(snapshots->flows->transfers, &config, &snapshots->pull, &failure) != PPN_OK)
        fail(snapshots, &failure);
}

static bool is_settled(const struct node_sender_snapshots *snapshots)
{
    return snapshots->settled && vm_snapshot_ids_equal(&snapshots->wanted, &snapshots->replicated);
}

void node_sender_snapshots_state(struct node_sender_snapshots *snapshots,
                                 const struct ppn_node_id *from,
                                 const struct wire_replica_snapshots *state)
{
    if (!snapshots->known || !ppn_node_id_equal(from, &snapshots->target) ||
        !node_snapshot_ids_read(state->ids, &snapshots->replicated))
        return;
    if (state->settled && !snapshots->settled)
        remove_file(snapshots, TABLE_FILE);
    snapshots->settled = state->settled;
    memcpy(snapshots->target_problem, state->problem, sizeof(snapshots->target_problem));
    if (is_settled(snapshots))
        snapshots->trouble = (struct node_snapshot_trouble){0};
    if (ppn_request_id_equal(&state->request, &snapshots->request))
        return;
    end_request(snapshots);
    if (!is_zero(&state->request))
        begin_request(snapshots, state);
}

/* Uses the list that was read last. A replica is never larger than the VM's settings say, so a
 * snapshot with larger disks is sent only once the VM has been resized. */
static struct vm_snapshot_ids replicable_ids(const struct node_sender_snapshots *snapshots)
{
    const struct vm_record *record = vm_host_record(snapshots->flows->host, &snapshots->vm);

    for (uint32_t i = list.count; record != NULL && i-- > 0;)
        if (vm_snapshot_check_fit(&list.all[i], &record->config, NULL) != PPN_OK)
            vm_snapshots_drop(&list, &list.all[i]);
    return vm_snapshot_ids_of(&list);
}

/* Reads the VM's snapshots. Returns false if there is no target, or it gets no snapshots. */
static bool read_ids(const struct node_sender_snapshots *snapshots,
                     const struct ppn_node_id *target, struct vm_snapshot_ids *ids)
{
    const struct node_pool *pool = snapshots->flows->pool;
    if (ppn_node_id_is_zero(target) || !node_member_operates(pool, &pool->identity.id) ||
        vm_host_snapshots(snapshots->flows->host, &snapshots->vm, &list, NULL) != PPN_OK)
        return false;
    *ids = replicable_ids(snapshots);
    return true;
}

static bool includes(const struct vm_snapshot_ids *all, const struct vm_snapshot_ids *some)
{
    for (uint32_t i = 0; i < some->count; i++)
        if (vm_snapshot_ids_find(all, &some->all[i]) < 0)
            return false;
    return true;
}

static void announce(struct node_sender_snapshots *snapshots, const struct vm_record *record,
                     const struct vm_snapshot_ids *ids)
{
    snapshots->wanted = *ids;
    snapshots->repeat_ms = 0; /* a task may wait for a change of the list */
    memcpy(snapshots->key_id, record->config.lock.key_id, PPN_KEY_ID_SIZE);
    snapshots->known = true;
}

/* A target that is too full for a round must still learn of removals, which free its space. */
static void announce_removals(struct node_sender_snapshots *snapshots)
{
    const struct vm_record *record = vm_host_record(snapshots->flows->host, &snapshots->vm);
    struct vm_snapshot_ids present;
    if (record == NULL || !read_ids(snapshots, &snapshots->target, &present))
        return;

    if (!includes(&snapshots->wanted, &present))
        snapshots->lineage = (struct ppn_request_id){{0}};
    announce(snapshots, record, &present);
}

void node_sender_snapshots_taking(struct node_sender_snapshots *snapshots,
                                  const struct replica_source *core,
                                  const struct vm_increment_request *request)
{
    snapshots->round = (struct node_snapshot_round){.taken_ms = core->taken_ms};
    if (vm_host_snapshots(snapshots->flows->host, &snapshots->vm, &list, NULL) == PPN_OK)
        snapshots->round.ready = replicable_ids(snapshots);

    snapshots->point = request->point;
    if (request->kind != VM_INCREMENT_CHANGES)
        snapshots->lineage = (struct ppn_request_id){{0}};

    if (core->failures > 0 && core->failure.code == PPN_ERROR_NO_SPACE)
        announce_removals(snapshots);
}

/* The list is read only after a round that is still up to date. So the replica has everything that
 * was written before a snapshot, and can share those blocks with the snapshot. Returns whether to
 * ask the target again. */
static bool read_wanted(struct node_sender_snapshots *snapshots, const struct replica_source *core)
{
    const struct vm_record *record = vm_host_record(snapshots->flows->host, &snapshots->vm);
    struct vm_snapshot_ids present;
    if (!core->confirmed || core->update_now || snapshots->round_ms == core->data_ms ||
        snapshots->round.taken_ms != core->data_ms)
        return false;

    snapshots->round_ms = core->data_ms;
    if (record == NULL || !read_ids(snapshots, &snapshots->target, &present) ||
        !includes(&snapshots->round.ready, &present))
        return false;

    announce(snapshots, record, &present);
    snapshots->point = node_replica_point_id(&core->point);
    if (is_zero(&snapshots->lineage))
        os_random_bytes(&snapshots->lineage, sizeof(snapshots->lineage));

    /* Asking a target that has restarted would make it scan its disk, during which it refuses a
     * move onto that disk. */
    return snapshots->wanted.count > 0 &&
           node_tasks_holder(snapshots->flows->tasks, &snapshots->vm) == NULL;
}

void node_sender_snapshots_pump(struct node_sender_snapshots *snapshots,
                                const struct replica_source *core, bool active)
{
    bool wanted = active && !ppn_node_id_is_zero(&core->good);
    if (!wanted || !ppn_node_id_equal(&snapshots->target, &core->good) ||
        (snapshots->known && record_of(snapshots) == NULL))
        node_sender_snapshots_stop(snapshots);
    if (!wanted)
        return;
    snapshots->target = core->good;
    if (!node_member_may_hear(snapshots->flows->pool, &snapshots->target))
        end_request(snapshots);
    if (read_wanted(snapshots, core) || (snapshots->known && !is_settled(snapshots) &&
                                         node_replica_now_ms() >= snapshots->repeat_ms))
        send_state(snapshots);
}

bool node_sender_snapshots_are_replicated(const struct node_sender_snapshots *snapshots,
                                          uint32_t count)
{
    if (count == 0 || snapshots->replicated.count != count)
        return snapshots->replicated.count == count;
    if (!snapshots->settled ||
        vm_host_snapshots(snapshots->flows->host, &snapshots->vm, &list, NULL) != PPN_OK)
        return false;
    struct vm_snapshot_ids present = replicable_ids(snapshots);
    return vm_snapshot_ids_equal(&present, &snapshots->replicated);
}

struct node_snapshot_lag node_sender_snapshots_lag(const struct node_sender_snapshots *snapshots,
                                                   const struct ppn_node_id *target)
{
    struct vm_snapshot_ids present;
    uint32_t shared = 0;
    if (!read_ids(snapshots, target, &present))
        return (struct node_snapshot_lag){0};
    for (uint32_t i = 0; i < present.count; i++)
        shared += vm_snapshot_ids_find(&snapshots->replicated, &present.all[i]) >= 0;
    /* A busy target may be about to list the snapshot that it requested last. */
    bool unsure = !snapshots->settled && vm_snapshot_ids_find(&present, &snapshots->snapshot) < 0;
    return (struct node_snapshot_lag){.lacks = shared < present.count,
                                      .keeps_removed =
                                          unsure || shared < snapshots->replicated.count};
}

const char *node_sender_snapshots_problem(const struct node_sender_snapshots *snapshots)
{
    return snapshots->trouble.text[0] != '\0' ? snapshots->trouble.text : snapshots->target_problem;
}
