// SPDX-License-Identifier: ISC
/* One pass over a VM's disk, and then over its snapshots from the newest to the oldest. */

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/log.h"
#include "vm/disk/vm_snapshots.h"
#include "vm/host/damage/vm_check.h"
#include "vm/scrub/vm_scrub_job.h"
#include "vm/scrub/vm_scrub_replaced.h"

enum {
    SAVE_S = 30,
    LIST_AGAIN_S = 120, /* the retry delay after the replica's checksums were missing or unusable */
    /* Each slice of a stopped VM starts a QEMU, and its replica has nothing to wait for. */
    STOPPED_SLICE_FACTOR = 3
};

static bool is_none(const struct ppn_request_id *id)
{
    return ppn_all_zero(id->bytes, sizeof(id->bytes));
}

/* ---- the beginning and the end ---- */

/* At the beginning of a pass, this invalidates the checksums of written blocks, so that the pass
 * computes them again. At the end, it syncs the new checksums, and makes them valid for backups. */
static void advance(struct vm_script *script)
{
    static vm_script_step *const steps[] = {vm_scrub_open, vm_scrub_advance, NULL};
    vm_scrub_visit(script, steps);
}

/* The failed read may have come from the base image, which reports its own damage. */
static void search_image(struct vm_script *script)
{
    const struct vm_scrub_job *job = script->owner;

    if (job->pass == &job->search)
        vm_scrub_await_image(script);
}

static void note_begun(struct vm_script *script)
{
    struct vm_scrub_job *job = script->owner;
    struct vm_damage *damage = vm_damage_of(vm_instance_of(script));

    job->pass->stage = is_none(&job->pass->snapshot) ? VM_PASS_DISK : VM_PASS_SNAPSHOTS;
    job->list_at = os_now(script->loop);
    if (job->pass->stage == VM_PASS_DISK && job->pass->block == 0)
        damage->lacks_checksums = damage->ranges.incomplete = false;

    ppn_log(PPN_LOG_INFO, "scrub-started", "vm=%s block=%" PRIu32,
            vm_record_of(script)->config.name, job->pass->block);
}

static void note_done(struct vm_script *script)
{
    struct vm_scrub_job *job = script->owner;
    job->pass->stage = VM_PASS_DONE;
}

static void note_header(struct vm_script *script)
{
    vm_scrub_visitor(script)->refreshed = vm_session_of(script)->table.access.header;
}

static void refresh(struct vm_script *script)
{
    static vm_script_step *const steps[] = {vm_scrub_open, vm_scrub_advance, vm_scrub_flush,
                                            note_header, NULL};
    vm_scrub_visit(script, steps);
}

/* ---- a slice ---- */

/* Everything that earlier slices found has been examined by now, so a restart can continue from
 * here. */
static void save_position(struct vm_script *script)
{
    struct vm_scrub_job *job = script->owner;
    struct vm_damage *damage = vm_damage_of(vm_instance_of(script));
    if (job->pass != &job->scrub || job->pass->block == 0 ||
        !ppn_due(job->save_at, os_now(script->loop)))
        return;

    job->save_at = ppn_after(os_now(script->loop), ppn_seconds(SAVE_S));
    damage->scrub_block = job->pass->block;
    damage->scrub_snapshot = job->pass->snapshot;
    ppn_log(PPN_LOG_INFO, "scrub-position", "vm=%s block=%" PRIu32,
            vm_record_of(script)->config.name, job->pass->block);
    vm_damage_changed(vm_instance_of(script));
}

static struct scrub_order begin_slice(const struct vm_script *script,
                                      enum scrub_operation operation)
{
    struct vm_scrub_job *job = vm_scrub_visitor(script);
    int64_t factor = vm_session_of(script)->off ? STOPPED_SLICE_FACTOR : 1;

    job->slice = vm_scrub_slice_begin(script->scope->host);
    return (struct scrub_order){.operation = operation,
                                .first_block = job->pass->block,
                                .end_block = UINT32_MAX,
                                .slice = ppn_ms(factor * SCRUB_SLICE_MS)};
}

static void end_slice(struct vm_script *script)
{
    struct vm_scrub_job *job = vm_scrub_visitor(script);

    vm_scrub_slice_end(script->scope->host, job->slice);
    job->scanned = job->helper.answer;
    job->read_bytes += job->scanned.read_bytes;
}

/* ---- the current state ---- */

static void fetch_list(struct vm_script *script)
{
    struct vm_scrub_job *job = script->owner;
    uint32_t block = job->pass->block;

    job->has_list &= block >= job->fetch.first_block && block < job->fetch.end_block;
    job->fresh_list =
        !job->has_list && job->pass == &job->scrub && ppn_due(job->list_at, os_now(script->loop));
    if (!job->fresh_list)
        return;

    job->fetch.count = 0;
    job->fetch.first_block = block;
    vm_scrub_ask_replica(script);
}

/* A list is usable only while QEMU has the bitmap of its point. */
static bool list_has_expired(const struct vm_scrub_job *job)
{
    return job->has_list && !job->replica_bitmap[0];
}

static void scan(struct vm_script *script)
{
    struct vm_scrub_job *job = vm_scrub_visitor(script);
    struct scrub_order order = begin_slice(script, SCRUB_OP_SCAN);
    if (list_has_expired(job)) {
        vm_script_return(script);
        return;
    }

    order.has_replica = (job->has_list || job->fresh_list) && job->replica_bitmap[0];
    if (order.has_replica) {
        order.listed_count = job->fetch.listed_count;
        order.end_block = job->fetch.end_block;
    }
    vm_scrub_run(script, &order);
}

static void filter_found(struct vm_script *script)
{
    if (vm_scrub_visitor(script)->scanned.count > 0)
        vm_scrub_filter(script);
}

static void visit_disk(struct vm_script *script)
{
    static vm_script_step *const steps[] = {
        vm_scrub_open, vm_scrub_flush, scan, vm_scrub_need_table, end_slice, filter_found, NULL};
    vm_scrub_visit(script, steps);
}

/* Keeps the blocks whose difference is not explained by a write. */
static void keep_found(struct vm_scrub_job *job, uint32_t blocks)
{
    struct scrub_found *found = job->helper.shared->found;

    job->found_next = job->found_count = 0;
    for (uint32_t i = 0; i < job->scanned.count; i++) {
        uint32_t flags = found[i].flags;
        bool explained = scrub_is_explained(flags & SCRUB_FLAG_DAMAGED, flags & SCRUB_FLAG_DIRTY,
                                            flags & SCRUB_FLAG_UNREPLICATED);

        if (!explained && found[i].block < blocks)
            found[job->found_count++] = found[i];
    }
}

static void finish_disk_slice(struct vm_script *script)
{
    struct vm_scrub_job *job = script->owner;
    if (list_has_expired(job)) {
        job->has_list = false;
        return;
    }

    job->has_list |= job->fresh_list && job->replica_bitmap[0];
    if (job->fresh_list && !job->has_list)
        job->list_at = ppn_after(os_now(script->loop), ppn_seconds(LIST_AGAIN_S));

    keep_found(job, scrub_blocks(vm_damage_disk_bytes(vm_instance_of(script))));
    job->pass->block = (uint32_t)job->scanned.next_block;
    if (job->pass->block == 0)
        job->pass->stage = job->pass == &job->scrub ? VM_PASS_SNAPSHOTS : VM_PASS_END;
}

/* ---- snapshots ---- */

static enum ppn_error read_list(struct vm_work *work)
{
    work->data = malloc(sizeof(struct vm_snapshots));
    if (!work->data)
        return PPN_ERROR_NO_MEMORY;

    struct vm_snapshots *list = work->data;
    if (vm_snapshots_read(work->directory, list, NULL))
        list->count = 0;
    for (uint32_t i = list->count; i-- > 0;)
        if (list->all[i].state != VM_SNAPSHOT_READY || !list->all[i].name[0])
            vm_snapshots_drop(list, &list->all[i]);
    return PPN_OK;
}

/* The list is read during the visit, when no task can change it. */
static void list_snapshots(struct vm_script *script)
{
    vm_script_work(script, &(struct vm_work){.run = read_list});
}

/* Returns the descriptor of a snapshot's table. Its generation needs no header, as it never changes. */
static int open_snapshot(const char *directory, const struct vm_snapshot *snapshot,
                         char tag[static VM_SNAPSHOT_TAG], struct scrub_header *header)
{
    char id[PPN_UUID_TEXT], path[OS_PATH_MAX];

    vm_snapshot_tag(snapshot, tag);
    *header = (struct scrub_header){.generation = SCRUB_TABLE_VERSION};

    ppn_request_id_text(&snapshot->id, id);
    (void)snprintf(path, sizeof(path), "%s/" SCRUB_SNAPSHOT_PREFIX "%s", directory, id);
    return open(path, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
}

/* If its snapshot was removed meanwhile, the pass starts over with the newest. */
static void choose_snapshot(struct vm_script *script)
{
    struct vm_scrub_pass *pass = vm_scrub_visitor(script)->pass;
    struct vm_snapshots *list = script->data;

    if (list->count == 0)
        pass->stage = VM_PASS_END;
    if (pass->stage == VM_PASS_END) {
        vm_script_return(script);
    } else if (!vm_snapshots_by_id(list, &pass->snapshot)) {
        pass->snapshot = list->all[list->count - 1].id;
        pass->block = 0;
    }
}

static void scan_snapshot(struct vm_script *script)
{
    const struct vm_session_table *current = &vm_session_of(script)->table;
    struct vm_snapshots *list = script->data;
    const struct vm_snapshot *snapshot =
        vm_snapshots_by_id(list, &vm_scrub_visitor(script)->pass->snapshot);
    struct scrub_order order = begin_slice(script, SCRUB_OP_SCAN_SNAPSHOT);
    bool newest = snapshot == &list->all[list->count - 1];

    order.newer_header = current->access.header;
    int table = open_snapshot(script->directory, snapshot, order.name, &order.table.header);
    int newer =
        newest ? -1
               : open_snapshot(script->directory, snapshot + 1, order.newer, &order.newer_header);

    vm_scrub_run_with(script, &order, table, newest ? current->fd : newer);
    os_close(&table);
    os_close(&newer);
}

static void note_snapshot(struct vm_script *script, const struct vm_snapshot *snapshot)
{
    const struct vm_scrub_job *job = vm_scrub_visitor(script);
    struct vm_damage *damage = vm_damage_of(vm_instance_of(script));

    if (job->scanned.count > 0) {
        ppn_log(PPN_LOG_WARN, "snapshot-damaged", "vm=%s snapshot=%s offset=%" PRIu64,
                vm_record_of(script)->config.name, snapshot->name,
                scrub_sector_offset(job->helper.shared->found[0].block, 0));
        memcpy(damage->snapshot, snapshot->name, sizeof(damage->snapshot));
        damage->snapshot_id = snapshot->id;
    } else if (ppn_request_id_equal(&damage->snapshot_id, &snapshot->id)) {
        damage->snapshot[0] = 0;
    }
    vm_damage_changed(vm_instance_of(script));
}

/* One damaged block is enough to report a snapshot. */
static void finish_snapshot_slice(struct vm_script *script)
{
    struct vm_scrub_job *job = vm_scrub_visitor(script);
    struct vm_snapshots *list = script->data;
    const struct vm_snapshot *snapshot = vm_snapshots_by_id(list, &job->pass->snapshot);

    job->pass->block = job->scanned.count > 0 ? 0 : (uint32_t)job->scanned.next_block;
    if (job->pass->block > 0)
        return;

    note_snapshot(script, snapshot);
    if (snapshot == list->all)
        job->pass->stage = VM_PASS_END;
    else
        job->pass->snapshot = snapshot[-1].id;
}

/* A snapshot inherits checksums from the table, so the table's point must be later than the
 * snapshot. */
static void visit_snapshot(struct vm_script *script)
{
    static vm_script_step *const steps[] = {vm_scrub_open,  vm_scrub_advance,      vm_scrub_flush,
                                            list_snapshots, choose_snapshot,       scan_snapshot,
                                            end_slice,      finish_snapshot_slice, NULL};
    struct vm_scrub_job *job = script->owner;
    const struct vm_snapshots *list = script->data;

    if (list->count == 0)
        job->pass->stage = VM_PASS_END;
    else
        vm_scrub_visit(script, steps);
}

static bool remove_unused_table(void *context, const char *name)
{
    const struct vm_script *script = context;
    size_t length = strlen(SCRUB_SNAPSHOT_PREFIX);
    struct ppn_request_id id;
    char path[OS_PATH_MAX];

    if (strncmp(name, SCRUB_SNAPSHOT_PREFIX, length) == 0 &&
        !ppn_request_id_parse(name + length, &id) && !vm_snapshots_by_id(script->data, &id) &&
        !os_path_join(path, sizeof(path), script->directory, name))
        (void)!os_file_remove(path, NULL);
    return true;
}

static void remove_unused_tables(struct vm_script *script)
{
    (void)!os_directory_each(script->directory, remove_unused_table, script, NULL);
}

vm_script_step *const *vm_scrub_pass_activity(const struct vm_scrub_job *job)
{
    static vm_script_step *const steps[][6] = {
        [VM_PASS_REFRESH] = {refresh, note_done},
        [VM_PASS_BEGIN] = {search_image, vm_check_disk, advance, note_begun},
        [VM_PASS_DISK] = {save_position, fetch_list, visit_disk, finish_disk_slice},
        [VM_PASS_SNAPSHOTS] = {save_position, list_snapshots, visit_snapshot},
        [VM_PASS_END] = {list_snapshots, remove_unused_tables, vm_replaced_expire, advance,
                         note_done}};
    return steps[job->pass->stage];
}
