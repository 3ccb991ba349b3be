// SPDX-License-Identifier: ISC
/* Adds snapshots to a replica's disk, and deletes them. See vm_replica_snapshots.h. */

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/json.h"
#include "lib/model/disk.h"
#include "lib/os/os_random.h"
#include "vm/replica/vm_replica_files.h"
#include "vm/replica/vm_replica_recovery_files.h"
#include "vm/replica/vm_replica_snapshots.h"
#include "vm/replica/vm_replica_space.h"
#include "vm/replica/vm_replica_steps.h"
#include "vm/replica/vm_replica_trash.h"

/* A slice leaves this much free space for increments, because the current state matters more than
 * snapshots. */
enum { FREE_BYTES_MIN = 64 * 1024 * 1024, SPACE_PER_BYTE = 2 };

struct vm_replica_snapshots vm_replica_snapshots(const struct vm_replica *replica)
{
    return (struct vm_replica_snapshots){replica->snapshots, replica->facts.arriving,
                                         replica->facts.has_snapshots};
}

const char *vm_replica_directory(const struct vm_replica *replica)
{
    return replica->script.directory;
}

static const struct vm_replica_snapshot_update *update_of(const struct vm_script *script)
{
    const struct vm_replica *replica = script->owner;
    return &replica->requests[0].update;
}

static bool is_zero(const struct ppn_request_id *id)
{
    return ppn_all_zero(id->bytes, sizeof(id->bytes));
}

/* ---- the snapshots in the disk ---- */

static void keep_tags(struct vm_script *script)
{
    json_decref(script->kept);
    script->kept = json_incref(json_object_get(script->result, "snapshots"));
}

/* Stores the disk's snapshots in `kept`, where later runs of qemu-img do not overwrite them. */
static void read_tags(struct vm_script *script)
{
    static vm_script_step *const steps[] = {vm_replica_step_info, keep_tags, NULL};
    vm_script_call(script, steps);
}

static bool has_tag(const struct vm_script *script, struct vm_replica_tag tag)
{
    return ppn_json_item(script->kept, "name", tag.text) != NULL;
}

/* ---- a slice ----
 *
 * Creating, applying or deleting a snapshot walks all of the disk's tables, so each step runs only
 * if it changes something. */

/* Whether neither a slice nor an increment has changed anything since the arriving snapshot began. */
static bool temporary_is_present(const struct vm_replica *replica)
{
    return ppn_request_id_equal(&replica->arriving.temporary, &replica->facts.origin.point);
}

static void keep_present(struct vm_script *script)
{
    struct vm_replica_tag tag = vm_replica_present_tag(script->owner);

    if (!has_tag(script, tag))
        vm_replica_img_snapshot(script, "-c", tag.text);
}

static void revert_to_temporary(struct vm_script *script)
{
    const struct vm_replica *replica = script->owner;
    struct vm_replica_tag tag = vm_replica_tag(&replica->arriving.temporary, true);

    if (!temporary_is_present(replica))
        vm_replica_img_snapshot(script, "-a", tag.text);
}

static void resize(struct vm_script *script)
{
    const struct vm_replica *replica = script->owner;
    char size[24];
    (void)snprintf(size, sizeof(size), "%" PRIu64, replica->hashed.disk_bytes);
    vm_replica_log_step(replica, "snapshot-commit");
    vm_replica_img(script, VM_REPLICA_DISK,
                   VM_IMG_ARGUMENTS("resize", "-q", "--shrink", VM_IMG_DISK, size));
}

static bool lacks_older_snapshot(const struct vm_script *script)
{
    const struct vm_replica *replica = script->owner;
    const struct vm_snapshot_ids *wanted = &update_of(script)->wanted;

    for (int i = vm_snapshot_ids_find(wanted, &replica->arriving.id) - 1; i >= 0; i--)
        if (vm_snapshot_ids_find(&replica->snapshots, &wanted->all[i]) < 0)
            return true;
    return false;
}

/* The next slice, or an older snapshot, continues from this state. */
static void take_temporary(struct vm_script *script)
{
    struct vm_replica *replica = script->owner;

    replica->arriving.temporary = (struct ppn_request_id){0};
    if (update_of(script)->next_block == 0 && !lacks_older_snapshot(script))
        return;

    os_random_bytes(&replica->arriving.temporary, sizeof(replica->arriving.temporary));
    vm_replica_img_snapshot(script, "-c", vm_replica_tag(&replica->arriving.temporary, true).text);
}

static void take_if_complete(struct vm_script *script)
{
    struct vm_replica *replica = script->owner;
    replica->arriving.next_block = update_of(script)->next_block;
    /* A snapshot that the trash needs was never deleted, and must not exist twice. */
    if (replica->arriving.next_block == 0 &&
        !vm_trash_link_to(&replica->trash, &replica->arriving.id))
        vm_replica_img_snapshot(script, "-c", vm_replica_tag(&replica->arriving.id, false).text);
}

static void save_arriving(struct vm_script *script, struct vm_arriving_snapshot arriving)
{
    struct vm_replica *replica = script->owner;
    replica->unsaved |= memcmp(&replica->facts.arriving, &arriving, sizeof(arriving)) != 0;
    replica->facts.arriving = arriving;
    vm_replica_step_save(script);
}

static void void_table(struct vm_script *script)
{
    save_arriving(script, (struct vm_arriving_snapshot){0});
}

static void trust_table(struct vm_script *script)
{
    const struct vm_replica *replica = script->owner;
    save_arriving(script, replica->arriving);
}

/* Runs file work with the update in its job, which the caller may still change. */
static struct vm_replica_job *job_of(struct vm_script *script)
{
    const struct vm_replica *replica = script->owner;
    struct vm_replica_job *job = calloc(1, sizeof(*job));
    if (!job) {
        vm_script_fail(script, PPN_ERROR_NO_MEMORY, "out of memory");
        return NULL;
    }
    vm_replica_fill_job(replica, job);
    job->update = *update_of(script);
    job->disk_bytes = replica->hashed.disk_bytes;
    return job;
}

static void merge_table(struct vm_script *script)
{
    struct vm_replica_job *job = job_of(script);
    vm_replica_log_step(script->owner, "snapshot-sums");
    if (job)
        vm_script_work(script, &(struct vm_work){.run = vm_replica_work_merge_slice, .data = job});
}

static void apply_slice(struct vm_script *script)
{
    static vm_script_step *const steps[] = {read_tags,
                                            keep_present,
                                            revert_to_temporary,
                                            resize,
                                            vm_replica_step_commit,
                                            take_temporary,
                                            take_if_complete,
                                            vm_replica_step_revert,
                                            void_table,
                                            merge_table,
                                            trust_table,
                                            NULL};
    static vm_script_step *const unchanged[] = {take_if_complete, NULL};
    const struct vm_replica *replica = script->owner;
    bool equals_present = temporary_is_present(replica) && replica->hashed.listed == 0 &&
                          replica->hashed.disk_bytes == replica->facts.disk_bytes;

    if (update_of(script)->has_slice)
        vm_script_call(script, equals_present ? unchanged : steps);
}

/* ---- the list, and the next snapshot ---- */

static void write_list(struct vm_script *script)
{
    const struct vm_snapshot_ids *wanted = &update_of(script)->wanted;
    struct vm_replica_job *job = job_of(script);
    if (!job)
        return;
    job->update.has_slice &= job->update.next_block == 0;
    job->update.wanted.count = 0;
    for (uint32_t i = 0; i < wanted->count; i++)
        if (has_tag(script, vm_replica_tag(&wanted->all[i], false)))
            job->update.wanted.all[job->update.wanted.count++] = wanted->all[i];
    vm_replica_log_step(script->owner, "snapshot-list");
    vm_script_work(script, &(struct vm_work){.run = vm_replica_work_list_snapshots, .data = job});
}

static void copy_table(struct vm_script *script)
{
    vm_replica_work(script, vm_replica_work_copy_table);
}

/* Whether to start the arriving snapshot over, because the source would have to read all of it. */
static bool origin_is_gone(const struct vm_replica *replica, const struct ppn_request_id *lineage)
{
    const struct vm_arriving_snapshot *arriving = &replica->arriving;

    return arriving->next_block == 0 && !is_zero(lineage) &&
           !ppn_request_id_equal(&arriving->origin, lineage) &&
           vm_snapshot_ids_find(&replica->snapshots, &arriving->origin) < 0;
}

static void choose_next(struct vm_script *script)
{
    static vm_script_step *const from_present[] = {void_table, copy_table, keep_present, NULL};
    struct vm_replica *replica = script->owner;
    replica->arriving = vm_arriving_snapshot_next(replica->arriving, &update_of(script)->wanted,
                                                  &replica->snapshots);
    if (is_zero(&replica->arriving.id))
        return;

    if (is_zero(&replica->arriving.temporary) ||
        origin_is_gone(replica, &update_of(script)->lineage)) {
        replica->arriving.origin = update_of(script)->lineage;
        replica->arriving.temporary = replica->facts.origin.point;
        vm_script_call(script, from_present);
    }
}

static bool is_needed(const struct vm_replica *replica, const char *tag)
{
    for (uint32_t i = 0; i < replica->snapshots.count; i++)
        if (strcmp(tag, vm_replica_tag(&replica->snapshots.all[i], false).text) == 0)
            return true;
    for (uint32_t i = 0; i < replica->facts.points.count; i++)
        if (strcmp(tag, vm_replica_tag(&replica->facts.points.all[i].id, false).text) == 0)
            return true;
    return strcmp(tag, vm_replica_tag(&replica->arriving.temporary, true).text) == 0;
}

static void delete_if_unneeded(struct vm_script *script)
{
    const char *tag = json_string_value(json_object_get(json_array_get(script->kept, 0), "name"));

    if (tag && !is_needed(script->owner, tag) && !vm_replica_trash_needs(script->owner, tag))
        vm_replica_img_snapshot(script, "-d", tag);
}

static void next_tag(struct vm_script *script)
{
    if (json_array_remove(script->kept, 0) == 0)
        vm_script_go_to(script, delete_if_unneeded);
}

static enum ppn_error sweep_files(struct vm_work *work)
{
    vm_replica_sweep_recovery_files(work, NULL);
    return PPN_OK;
}

static void sweep(struct vm_script *script)
{
    struct vm_replica *replica = script->owner;
    if (!replica->shared)
        replica->facts.trash_links = replica->trash.count;
    vm_replica_work(script, sweep_files);
}

/* Consumes the result of read_tags. */
static void prune(struct vm_script *script)
{
    static vm_script_step *const steps[] = {delete_if_unneeded, next_tag, sweep, NULL};
    vm_script_call(script, steps);
}

void vm_replica_step_prune(struct vm_script *script)
{
    static vm_script_step *const steps[] = {read_tags, prune, NULL};
    vm_script_call(script, steps);
}

/* ---- the script ---- */

static void check_fit(struct vm_script *script)
{
    const struct vm_replica *replica = script->owner;
    const struct vm_replica_snapshot_update *update = update_of(script);
    const struct vm_arriving_snapshot *arriving = &replica->facts.arriving;
    struct vm_arriving_snapshot next =
        vm_arriving_snapshot_next(*arriving, &update->wanted, &replica->snapshots);
    if (vm_replica_state(replica) != VM_REPLICA_GOOD)
        vm_script_fail(script, PPN_ERROR_CONFLICT, "the replica is not complete");
    else if (replica->facts.checksums_missing && !is_zero(&next.id))
        vm_script_fail(script, PPN_ERROR_BUSY, "the replica's checksums are still being computed");
    else if (update->has_slice && !ppn_request_id_equal(&update->snapshot.id, &arriving->id))
        vm_script_fail(script, PPN_ERROR_CONFLICT, "the replica changed in the meantime");
    else
        (void)vm_replica_may_change(script);
}

static void receive_slice(struct vm_script *script)
{
    vm_replica_work(script, vm_replica_work_receive_slice);
}

/* A slice has whole blocks, so it can be read without the layers below it. */
static bool slice_alone(struct vm_script *script, struct vm_replica_chain *chain)
{
    return vm_replica_chain(script, VM_REPLICA_NEXT_DISK, NULL, &(struct ppn_hash){0}, chain);
}

static void check_slice(struct vm_script *script)
{
    struct vm_replica_chain chain;
    if (slice_alone(script, &chain))
        vm_replica_check_tables(script, &chain);
}

static void sum_slice(struct vm_script *script)
{
    struct vm_replica_chain chain;
    if (slice_alone(script, &chain))
        vm_replica_run_checksums(script, &chain, VM_REPLICA_SNAPSHOT_TABLE, VM_REPLICA_NEXT_LIST,
                                 (struct vm_checksums_config){.top_only = true});
}

static void evaluate_slice(struct vm_script *script)
{
    const struct vm_replica *replica = script->owner;
    struct ppn_disk_figures space =
        vm_replica_disk_figures(replica, vm_replica_found(script)->space);
    if (replica->hashed.unreadable > 0 || replica->hashed.disk_bytes > replica->facts.disk_bytes)
        vm_script_fail(script, PPN_ERROR_INVALID, "a part of a snapshot does not fit the disk");
    else if ((SPACE_PER_BYTE * replica->hashed.top_bytes) + FREE_BYTES_MIN >
             ppn_disk_allowance(PPN_WORK_REPLICA_GROWTH, space))
        vm_script_fail(script, PPN_ERROR_NO_SPACE, "the disk is too full; free up space there");
}

static void inspect_slice(struct vm_script *script)
{
    static vm_script_step *const steps[] = {
        receive_slice, check_slice, sum_slice, vm_replica_step_check_stamp, evaluate_slice, NULL};
    if (update_of(script)->has_slice)
        vm_script_call(script, steps);
}

void vm_replica_step_open_snapshot_journal(struct vm_script *script)
{
    struct vm_replica *replica = script->owner;
    vm_replica_log_step(replica, "snapshot-journal");
    replica->facts.journal = VM_JOURNAL_SNAPSHOTS;
    replica->facts.has_snapshots = replica->unsaved = replica->fresh_journal = true;
    replica->arriving = replica->facts.arriving;
}

static void change(struct vm_script *script)
{
    static vm_script_step *const steps[] = {
        apply_slice, read_tags,   write_list, vm_replica_step_check_stamp,
        choose_next, trust_table, prune,      NULL};
    vm_script_attempt(script, steps);
}

bool vm_replica_needs_snapshots(const struct vm_replica *replica)
{
    return replica->snapshots.count > 0 || !is_zero(&replica->arriving.id) ||
           replica->facts.points.count > 0 || replica->facts.trash_links > 0;
}

static void note_outcome(struct vm_script *script)
{
    struct vm_replica *replica = script->owner;
    replica->fresh_journal = !script->caught.code;
    replica->facts.has_snapshots = script->caught.code || vm_replica_needs_snapshots(replica);
}

static void conclude(struct vm_script *script)
{
    if (script->caught.code)
        vm_script_fail(script, script->caught.code, "%s", script->caught.text);
}

vm_script_step *const vm_replica_updating_snapshots[] = {vm_replica_step_check_stamp,
                                                         check_fit,
                                                         vm_replica_step_finish,
                                                         vm_replica_step_save,
                                                         vm_replica_step_tidy,
                                                         vm_replica_step_trash_orphans,
                                                         inspect_slice,
                                                         vm_replica_step_open_snapshot_journal,
                                                         vm_replica_step_save,
                                                         change,
                                                         note_outcome,
                                                         vm_replica_step_finish,
                                                         vm_replica_step_tidy,
                                                         conclude,
                                                         NULL};
