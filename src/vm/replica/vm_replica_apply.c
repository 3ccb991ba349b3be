// SPDX-License-Identifier: ISC
/* Applies an increment: checks it, records it as the journal, and then replays the journal. */

#include <inttypes.h>
#include <string.h>

#include "lib/base/number.h"
#include "lib/base/step.h"
#include "lib/model/disk.h"
#include "lib/model/vm_fields.h"
#include "lib/os/os_clock.h"
#include "vm/replica/vm_replica_append.h"
#include "vm/replica/vm_replica_apply.h"
#include "vm/replica/vm_replica_files.h"
#include "vm/replica/vm_replica_recovery.h"
#include "vm/replica/vm_replica_redo.h"
#include "vm/replica/vm_replica_space.h"
#include "vm/replica/vm_replica_steps.h"
#include "vm/replica/vm_replica_trash.h"

/* Extra free space for the qcow2 tables and the checksums of an increment. */
enum { SLACK_SHARE = 64, SLACK_MIN_BYTES = 1024 * 1024 };

static const struct vm_replica_increment *increment_of(const struct vm_script *script)
{
    const struct vm_replica *replica = script->owner;
    return &replica->requests[0].increment;
}

static bool is_full(const struct vm_script *script)
{
    return increment_of(script)->kind == VM_REPLICA_APPLY_FULL;
}

/* Returns the record that the replica will have after this increment. */
static const struct vm_record *record_of(const struct vm_script *script)
{
    const struct vm_replica *replica = script->owner;
    return increment_of(script)->has_pack ? &replica->received->record : &replica->record;
}

static const struct ppn_hash *image_of(const struct vm_script *script)
{
    return &record_of(script)->config.demand.image_hash;
}

/* Returns why the increment does not fit the replica, or NULL if it does. */
static const char *why_inapplicable(const struct vm_replica *replica,
                                    const struct vm_replica_increment *increment)
{
    if (increment->kind == VM_REPLICA_APPLY_FULL)
        return increment->has_disk && increment->has_pack
                   ? NULL
                   : "does not contain the disk or the record";
    if (replica->known != VM_REPLICA_GOOD)
        return "needs a replica, and there is none";
    if (!ppn_request_id_equal(&increment->from, &replica->facts.origin.point))
        return "is for another state of the replica";
    /* A file with the differences covers the whole disk, so it also completes a partial replica. */
    bool covers_all = increment->kind == VM_REPLICA_APPLY_RESYNC &&
                      increment->from_filled_bytes == 0 && increment->filled_bytes == 0;
    if (increment->from_filled_bytes != replica->facts.filled_bytes && !covers_all)
        return "is for another part of the replica";
    if (increment->filled_bytes > 0 &&
        (replica->facts.filled_bytes == 0 || increment->filled_bytes < replica->facts.filled_bytes))
        return "leaves out a part of the replica";
    if (increment->has_tail && (!replica->appending || !vm_replica_can_append(replica)))
        return "has lost its new range";
    if (replica->facts.damage[0] &&
        (increment->kind != VM_REPLICA_APPLY_RESYNC || !replica->offered))
        return "cannot repair a damaged replica";
    if (!increment->has_pack && (replica->facts.damage[0] || !replica->has_record))
        return "does not contain the VM's record";
    return NULL;
}

static void check_fit(struct vm_script *script)
{
    const struct vm_replica *replica = script->owner;
    const struct vm_replica_origin *origin = &increment_of(script)->origin;
    const char *problem = why_inapplicable(replica, increment_of(script));
    if (!vm_replica_may_change(script))
        return;
    if (origin->epoch > INT64_MAX || origin->data_unix_ms < 0)
        vm_script_fail(script, PPN_ERROR_INVALID, "the increment's epoch or time is impossible");
    else if (origin->epoch < replica->facts.origin.epoch)
        vm_script_fail(script, PPN_ERROR_STALE, "the replica is from a later owner of the VM");
    else if (problem)
        vm_script_fail(script, PPN_ERROR_CONFLICT, "the increment %s", problem);
}

/* qemu-img would put new clusters into a tail, and trimming it later would lose them. */
static void drop_unused_tail(struct vm_script *script)
{
    if (increment_of(script)->has_tail)
        return;

    vm_replica_end_append(script->owner);
    vm_replica_step_trim(script);
}

/* Finishes the previous journal. Only a full increment may drop a damaged journal instead. */
static void finish_last(struct vm_script *script)
{
    struct vm_replica *replica = script->owner;
    if (!replica->facts.damage[0] || replica->facts.journal == VM_JOURNAL_NONE) {
        vm_replica_step_finish(script);
        return;
    }
    replica->facts.journal = VM_JOURNAL_NONE;
    replica->facts.checksums_given_up = true;
    replica->unsaved = true;
}

static void receive(struct vm_script *script)
{
    struct vm_replica *replica = script->owner;
    vm_replica_log_step(replica, "inspect");
    replica->blame = VM_BLAME_INCREMENT;
    vm_replica_work(script, vm_replica_work_receive);
}

static void check_record(struct vm_script *script)
{
    struct vm_replica *replica = script->owner;
    const struct vm_replica_increment *increment = increment_of(script);
    replica->received = script->data;
    script->data = NULL;
    if (!increment->has_disk)
        replica->received->disk_bytes = replica->facts.disk_bytes;
    const struct ppn_vm_config *next = &record_of(script)->config;
    const struct ppn_vm_config *held = replica->has_record ? &replica->record.config : next;
    if (held->demand.encrypted && !next->demand.encrypted)
        vm_script_fail(script, PPN_ERROR_INVALID,
                       "the replica is encrypted, and this record is not");
    else if (!is_full(script) && memcmp(held->lock.key_id, next->lock.key_id, PPN_KEY_ID_SIZE) != 0)
        vm_script_fail(script, PPN_ERROR_INVALID, "the VM's record names another key");
    else if (replica->received->disk_bytes > ppn_vm_image_bytes(next))
        vm_script_fail(script, PPN_ERROR_INVALID,
                       "the disk has %" PRIu64 " bytes, more than the VM's record says",
                       replica->received->disk_bytes);
    else if (!is_full(script) && !ppn_hash_equal(image_of(script), &replica->facts.image_hash))
        vm_script_fail(script, PPN_ERROR_INVALID, "the VM's record names another base image");
}

static void ask_caller(struct vm_script *script)
{
    struct vm_replica *replica = script->owner;
    const struct vm_replica_request *request = &replica->requests[0];
    struct ppn_failure failure = {0};
    replica->blame = VM_BLAME_NOTHING;
    if (!request->increment.has_pack || !request->increment.admit)
        return;
    enum ppn_error error =
        request->done ? request->increment.admit(request->context, record_of(script), &failure)
                      : PPN_ERROR_CANCELLED;
    if (error)
        vm_script_fail(script, error, "%s", failure.text[0] ? failure.text : ppn_error_text(error));
}

static bool chain_of(struct vm_script *script, struct vm_replica_chain *chain)
{
    return vm_replica_chain(script, VM_REPLICA_NEXT_DISK, is_full(script) ? NULL : VM_REPLICA_DISK,
                            image_of(script), chain);
}

static bool base_alone(struct vm_script *script, struct vm_replica_chain *chain)
{
    if (!chain_of(script, chain))
        return false;
    chain->layers[0] = chain->layers[1];
    chain->count = 1;
    return true;
}

/* Hashes the base image as a raw file, whatever its header says. */
static void hash_base(struct vm_script *script)
{
    struct vm_replica_chain chain;
    if (!base_alone(script, &chain))
        return;
    chain.layers[0].format = IMAGE_RAW;
    vm_replica_run_checksums(
        script, &chain, NULL, NULL,
        (struct vm_checksums_config){.first_block = UINT64_MAX, .base_hash = *image_of(script)});
}

static void open_base_for_checksums(struct vm_script *script)
{
    struct vm_replica *replica = script->owner;
    struct vm_replica_chain chain;
    replica->base_differs = replica->hashed.base_differs;
    if (!replica->base_differs) {
        vm_script_return(script);
    } else if (base_alone(script, &chain)) {
        replica->blame = VM_BLAME_IMAGE;
        vm_replica_run_checksums(script, &chain, NULL, NULL,
                                 (struct vm_checksums_config){.first_block = UINT64_MAX});
    }
}

static void open_base_for_qemu(struct vm_script *script)
{
    struct vm_replica_chain chain;
    if (base_alone(script, &chain))
        vm_replica_try_open(script, &chain);
}

/* An increment on a damaged base image must not replace a good replica. */
static void keep_good_state(struct vm_script *script)
{
    struct vm_replica *replica = script->owner;
    replica->blame = VM_BLAME_INCREMENT;
    if (vm_replica_state(replica) == VM_REPLICA_GOOD)
        vm_script_fail(script, PPN_ERROR_INVALID, "its base image on this machine is damaged");
}

/* Later scrubs trust the base image as it was during the full increment, so its hash is checked
 * here. */
static void check_base(struct vm_script *script)
{
    static vm_script_step *const steps[] = {hash_base, open_base_for_checksums, open_base_for_qemu,
                                            keep_good_state, NULL};
    if (is_full(script) && !ppn_hash_is_zero(image_of(script)))
        vm_script_call(script, steps);
}

static void check_tables(struct vm_script *script)
{
    struct vm_replica *replica = script->owner;
    struct vm_replica_chain chain;
    if (!chain_of(script, &chain))
        return;
    replica->blame = VM_BLAME_INCREMENT;
    vm_replica_check_tables(script, &chain);
}

/* Writes the base image's name into the header. PPN never follows that name, but qemu-img does when
 * a user runs it. */
static void name_base(struct vm_script *script)
{
    struct vm_replica_chain chain = {0};
    if (!is_full(script) || !chain_of(script, &chain))
        return;
    const char *const based[] = {
        "rebase",        "-u",        "-F", image_format_name(chain.base.format), "-b",
        chain.base.path, VM_IMG_DISK, NULL};
    static const char *const alone[] = {"rebase", "-u", "-b", "", VM_IMG_DISK, NULL};
    vm_replica_img(script, VM_REPLICA_NEXT_DISK, chain.base.path[0] ? based : alone);
}

static void sum(struct vm_script *script)
{
    struct vm_replica_chain chain;
    if (!chain_of(script, &chain))
        return;
    const struct vm_replica *replica = script->owner;
    struct vm_checksums_config full = {.first_block =
                                           increment_of(script)->defers_checksums ? UINT64_MAX : 0};
    struct vm_checksums_config changes = {.top_only = true,
                                          .incomplete = replica->facts.checksums_missing};
    char known[VM_PATH_MAX + 1];

    vm_replica_file(script->directory, VM_REPLICA_IN_LIST, known);
    full.known = changes.known = increment_of(script)->has_checksums ? known : NULL;
    vm_replica_run_checksums(script, &chain, is_full(script) ? NULL : VM_REPLICA_TABLE,
                             VM_REPLICA_NEXT_LIST, is_full(script) ? full : changes);
}

static void evaluate_checksums(struct vm_script *script)
{
    struct vm_replica *replica = script->owner;
    const struct vm_checksums_result *hashed = &replica->hashed;
    if (hashed->disk_bytes != replica->received->disk_bytes ||
        (hashed->unreadable > 0 && !replica->base_differs && !increment_of(script)->is_seed))
        vm_script_fail(script, PPN_ERROR_INVALID, "a part of it cannot be read");
}

static void inspect_disk(struct vm_script *script)
{
    static vm_script_step *const steps[] = {check_base, check_tables,       name_base,
                                            sum,        evaluate_checksums, NULL};
    struct vm_replica *replica = script->owner;
    replica->hashed = (struct vm_checksums_result){0};
    if (increment_of(script)->has_disk)
        vm_script_call(script, steps);
}

/* ---- the journal ---- */

/* The redo log takes the routine increments, which change only a few blocks and their checksums. */
static bool fits_redo_log(const struct vm_script *script)
{
    const struct vm_replica *replica = script->owner;
    const struct vm_replica_increment *increment = increment_of(script);

    return increment->kind == VM_REPLICA_APPLY_CHANGES && increment->has_disk &&
           !increment->has_pack && !increment->has_tail && !replica->requests[0].from_log &&
           !replica->facts.checksums_missing &&
           replica->received->disk_bytes == replica->facts.disk_bytes &&
           replica->received->journal_bytes <= VM_REDO_INCREMENT_MAX;
}

static void sync_files(struct vm_script *script)
{
    struct vm_replica *replica = script->owner;
    replica->blame = VM_BLAME_NOTHING;
    replica->uses_redo_log = fits_redo_log(script);
    vm_replica_work(script,
                    replica->uses_redo_log ? vm_replica_work_read_stamp : vm_replica_work_sync);
}

static bool has_true_checksums(const struct vm_replica *replica)
{
    char table[VM_PATH_MAX + 1];
    vm_replica_file(replica->script.directory, VM_REPLICA_OLD_TABLE, table);
    return vm_replica_state(replica) == VM_REPLICA_GOOD ||
           (replica->facts.checksums_given_up && os_file_exists(table));
}

static bool needs_recovery_point(const struct vm_script *script)
{
    const struct vm_replica *replica = script->owner;
    const struct vm_replica_increment *increment = increment_of(script);
    const struct vm_recovery_point *present = vm_replica_present_point(replica);
    bool is_kept = present && vm_replica_point_in_trash(replica, &present->id);
    return increment->keeps_recovery_point && !is_kept &&
           vm_recovery_point_is_needed(increment->kind == VM_REPLICA_APPLY_RESYNC,
                                       has_true_checksums(replica), replica->hashed.listed > 0);
}

/* A commit that ran out of space would leave a replica that cannot start until space is freed. */
static void check_space(struct vm_script *script)
{
    const struct vm_replica *replica = script->owner;
    uint64_t bytes = replica->hashed.top_bytes;
    /* A write copies a whole shared cluster, which is two blocks. A new point copies the table. */
    if (needs_recovery_point(script) || replica->facts.points.count > 0 || replica->trash.count > 0)
        bytes = ppn_min(2 * bytes, bytes + replica->used_bytes);
    else if (!is_full(script) && !replica->facts.has_snapshots &&
             !vm_replica_found(script)->copies_on_write) /* overwriting needs no new space */
        bytes = ppn_min(bytes, ppn_minus(replica->received->disk_bytes, replica->used_bytes));
    if (needs_recovery_point(script))
        bytes += vm_checksums_offset(replica->used_bytes >> VM_REPLICA_BLOCK_BITS);
    bool resync = increment_of(script)->kind == VM_REPLICA_APPLY_RESYNC;
    enum ppn_work work = vm_replica_found(script)->from_log
                             ? PPN_WORK_FAILOVER
                             : vm_replica_space_use(replica, resync).work;
    uint64_t shortage_mib = ppn_disk_shortage_mib(
        work, vm_replica_disk_figures(replica, vm_replica_found(script)->space),
        bytes + (bytes / SLACK_SHARE) + SLACK_MIN_BYTES);
    if (bytes > 0 && shortage_mib > 0 && replica->facts.points.count > 0)
        vm_script_fail_with(script, PPN_ADVISED(PPN_ERROR_NO_SPACE,
                                                PPN_NEXT(LIST_RECOVERY_POINTS, replica->facts.name),
                                                "the disk is too full; free %" PRIu64
                                                " MiB there, or review the recovery points: {next}",
                                                shortage_mib));
    else if (bytes > 0 && shortage_mib > 0)
        vm_script_fail(
            script, PPN_ERROR_NO_SPACE,
            "the disk of the replica's machine is too full for the VM's changes; free %" PRIu64
            " MiB there",
            shortage_mib);
}

/* After a VM is encrypted or its key is changed, no earlier form of its data may be kept. */
static bool keeps_key(const struct vm_script *script)
{
    const struct vm_replica *replica = script->owner;
    const struct ppn_vm_config *next = &record_of(script)->config;
    return !next->demand.encrypted ||
           (replica->has_record &&
            memcmp(replica->record.config.lock.key_id, next->lock.key_id, PPN_KEY_ID_SIZE) == 0);
}

static void keep_old_state(struct vm_script *script)
{
    if (needs_recovery_point(script))
        vm_replica_step_create_recovery_point(script);
    else if (is_full(script) && keeps_key(script) && vm_replica_would_lose_points(script->owner))
        vm_script_call(script, vm_replica_trashing_points);
}

static enum vm_journal journal_of(const struct vm_script *script)
{
    const struct vm_replica *replica = script->owner;
    if (is_full(script))
        return VM_JOURNAL_REPLACE;
    if (!increment_of(script)->has_disk)
        return VM_JOURNAL_PACK;
    return replica->received->disk_bytes < replica->facts.disk_bytes ? VM_JOURNAL_SHRINK
                                                                     : VM_JOURNAL_COMMIT;
}

static void open_journal(struct vm_script *script)
{
    struct vm_replica *replica = script->owner;
    struct vm_replica_facts *facts = &replica->facts;
    vm_replica_log_step(replica, "journal");
    facts->journal = journal_of(script);
    facts->origin = increment_of(script)->origin;
    facts->disk_bytes = replica->received->disk_bytes;
    facts->filled_bytes = increment_of(script)->filled_bytes;
    facts->damage[0] = 0;
    facts->checksums_given_up = facts->promoting = false;
    if (increment_of(script)->has_tail) /* next.sums has those that the link cleared */
        facts->checksums_missing = false;
    if (increment_of(script)->has_pack) {
        replica->record = replica->received->record;
        replica->has_record = true;
        facts->pack_hash = replica->received->pack_hash;
        facts->image_hash = replica->record.config.demand.image_hash;
        memcpy(facts->name, replica->record.config.name, sizeof(facts->name));
    }
    if (is_full(script)) {
        facts->scrubbed_unix_ms = os_clock_wall().unix_ms;
        facts->scrub_block = 0;
        facts->checksums_missing = increment_of(script)->defers_checksums;
        facts->has_snapshots = increment_of(script)->has_snapshots;
        facts->arriving = (struct vm_arriving_snapshot){0};
        facts->points = (struct vm_recovery_points){0};
        facts->trash_links = replica->received->trash.count;
        replica->suspect = false;
    }
    replica->known = VM_REPLICA_GOOD;
    replica->unsaved = replica->fresh_journal = true;
    replica->offered = false;
    /* The next resync writes correct data over the blocks that are damaged in the base image. */
    if (replica->base_differs) {
        vm_replica_set_damage(replica, "its base image differs from its checksum");
        facts->checksums_given_up = true;
    }
}

static void finish_if_small(struct vm_script *script)
{
    const struct vm_replica *replica = script->owner;
    if (replica->uses_redo_log)
        vm_replica_step_finish_small(script);
}

static void conclude(struct vm_script *script)
{
    const struct vm_replica *replica = script->owner;
    if (replica->facts.damage[0])
        vm_script_fail(script, PPN_ERROR_CORRUPT, "the replica is damaged: %s",
                       replica->facts.damage);
}

vm_script_step *const vm_replica_applying[] = {vm_replica_step_check_stamp,
                                               check_fit,
                                               drop_unused_tail,
                                               finish_last,
                                               vm_replica_step_save,
                                               receive,
                                               check_record,
                                               ask_caller,
                                               inspect_disk,
                                               sync_files,
                                               check_space,
                                               keep_old_state,
                                               vm_replica_step_link,
                                               open_journal,
                                               finish_if_small,
                                               vm_replica_step_finish,
                                               vm_replica_step_tidy,
                                               vm_replica_step_list_seed,
                                               conclude,
                                               NULL};
