// SPDX-License-Identifier: ISC
/* Looks for damage in a replica: before a start, in the background, and for a resync. */

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/log.h"
#include "lib/base/step.h"
#include "lib/os/os_clock.h"
#include "vm/replica/vm_replica_append.h"
#include "vm/replica/vm_replica_check.h"
#include "vm/replica/vm_replica_files.h"
#include "vm/replica/vm_replica_recovery.h"
#include "vm/replica/vm_replica_recovery_files.h"
#include "vm/replica/vm_replica_steps.h"
#include "vm/scrub/core/scrub_schedule.h"

enum { CHECK_LASTS_S = 60, SET_BACK_S = 900, JOURNAL_SLACK_BYTES = 4 * 1024 * 1024 };

/* The order of the two times does not matter, so that a clock that was set back also counts. */
static bool is_apart(int64_t a_ms, int64_t b_ms, int64_t seconds)
{
    return llabs(a_ms - b_ms) >= seconds * 1000;
}

static bool scrubbed_before(const struct vm_replica *replica, int64_t seconds)
{
    return replica->facts.scrubbed_unix_ms == 0 ||
           is_apart(replica->facts.scrubbed_unix_ms, os_clock_wall().unix_ms, seconds);
}

/* ---- checking the pack and the qcow2 tables ---- */

static void read_pack(struct vm_script *script)
{
    struct vm_replica *replica = script->owner;
    replica->blame = VM_BLAME_REPLICA;
    vm_replica_work(script, vm_replica_work_read_pack);
}

static void keep_record(struct vm_script *script)
{
    struct vm_replica *replica = script->owner;
    replica->record = vm_replica_found(script)->record;
    replica->has_record = true;
}

static void read_header(struct vm_script *script)
{
    vm_replica_work(script, vm_replica_work_read_header);
}

static void check_tables(struct vm_script *script)
{
    const struct vm_replica *replica = script->owner;
    struct vm_replica_chain chain;
    if (vm_replica_chain(script, VM_REPLICA_DISK, NULL, &replica->facts.image_hash, &chain))
        vm_replica_check_tables(script, &chain);
}

static void try_open(struct vm_script *script)
{
    const struct vm_replica *replica = script->owner;
    struct vm_replica_chain chain;
    if (vm_replica_chain(script, VM_REPLICA_DISK, NULL, &replica->facts.image_hash, &chain))
        vm_replica_try_open(script, &chain);
}

static void check_files(struct vm_script *script)
{
    static vm_script_step *const steps[] = {read_pack,    keep_record, read_header,
                                            check_tables, try_open,    NULL};
    vm_script_call(script, steps);
}

/* ---- comparing the data with its checksums ---- */

static void compare(struct vm_script *script, const char *list, struct vm_checksums_config config)
{
    struct vm_replica *replica = script->owner;
    struct vm_replica_chain chain;
    replica->blame = VM_BLAME_REPLICA;
    config.incomplete = replica->facts.checksums_missing;
    if (vm_replica_chain(script, VM_REPLICA_DISK, NULL, &replica->facts.image_hash, &chain))
        vm_replica_run_checksums(script, &chain, VM_REPLICA_TABLE, list, config);
}

static void evaluate(struct vm_script *script)
{
    struct vm_replica *replica = script->owner;
    const struct vm_checksums_result *hashed = &replica->hashed;
    if (hashed->disk_bytes != replica->facts.disk_bytes)
        vm_script_fail(script, PPN_ERROR_CORRUPT, "its disk has %" PRIu64 " bytes, not %" PRIu64,
                       hashed->disk_bytes, replica->facts.disk_bytes);
    else if ((replica->facts.checksums_missing ? hashed->unreadable : hashed->listed) > 0)
        vm_script_fail(script, PPN_ERROR_CORRUPT,
                       "its disk or base image differs from its checksums at byte %" PRIu64,
                       hashed->first_block << VM_REPLICA_BLOCK_BITS);
    else
        replica->blame = VM_BLAME_NOTHING;
}

static void note_scrubbed(struct vm_replica *replica)
{
    replica->facts.scrubbed_unix_ms = os_clock_wall().unix_ms;
    replica->facts.scrub_block = 0;
    replica->suspect = false;
    replica->facts.replayed = false;
    replica->unsaved = true;
}

/* A full match clears the damage, which may have been a missing base image that is back now. */
static void all_matched(struct vm_replica *replica)
{
    note_scrubbed(replica);
    if (replica->facts.damage[0])
        ppn_log(PPN_LOG_INFO, "copy-whole", "vm=%s", replica->facts.name);
    replica->facts.damage[0] = 0;
}

/* ---- before a start ---- */

static void need_content(struct vm_script *script)
{
    const struct vm_replica *replica = script->owner;
    if (replica->known == VM_REPLICA_EMPTY || replica->facts.filled_bytes > 0)
        vm_script_fail(script, PPN_ERROR_NOT_FOUND, "the initial replication has not finished");
    else if (replica->known == VM_REPLICA_NEWER)
        (void)vm_replica_may_change(script);
    else if (replica->known == VM_REPLICA_UNREADABLE)
        vm_script_fail(script, PPN_ERROR_CORRUPT,
                       "the replica is damaged: its state cannot be read");
    else if (replica->facts.checksums_given_up)
        vm_script_fail(script, PPN_ERROR_CORRUPT, "the replica is damaged: %s",
                       replica->facts.damage);
    else if (replica->is_vm)
        vm_script_fail(script, PPN_ERROR_CONFLICT, "the VM was started from this replica");
    else
        vm_replica_log_step(replica, "check");
}

static void compare_for_start(struct vm_script *script)
{
    const struct vm_replica *replica = script->owner;
    bool all = scrubbed_before(replica, VM_REPLICA_OVERDUE_S);
    /* The blocks of a journal that was just replayed have served as the sample. */
    bool sampled = !ppn_due(replica->sampled_until, os_now(script->loop));
    int64_t sample_ms = sampled ? 1 : VM_REPLICA_CHECK_MS;

    compare(script, NULL, (struct vm_checksums_config){.slice = ppn_ms(all ? 0 : sample_ms)});
}

static void pass_check(struct vm_script *script)
{
    struct vm_replica *replica = script->owner;
    if (replica->hashed.next_block == 0)
        all_matched(replica);
    replica->checked_until = ppn_after(os_now(script->loop), ppn_seconds(CHECK_LASTS_S));
}

vm_script_step *const vm_replica_checking[] = {vm_replica_step_check_stamp,
                                               need_content,
                                               vm_replica_step_finish,
                                               check_files,
                                               compare_for_start,
                                               evaluate,
                                               pass_check,
                                               vm_replica_step_save,
                                               vm_replica_step_tidy,
                                               NULL};

/* ---- in the background ---- */

/* Missing checksums are written to next.sums, which state.json may still name as its journal. */
static void free_list(struct vm_script *script)
{
    const struct vm_replica *replica = script->owner;
    if (replica->facts.checksums_missing)
        vm_replica_step_save(script);
}

static void begin_pass(struct vm_script *script)
{
    const struct vm_replica *replica = script->owner;
    if (replica->facts.scrub_block == 0)
        check_files(script);
}

static void compare_slice(struct vm_script *script)
{
    struct vm_replica *replica = script->owner;
    replica->slice = vm_scrub_slice_begin(replica->scope.host);
    compare(script, replica->facts.checksums_missing ? VM_REPLICA_NEXT_LIST : NULL,
            (struct vm_checksums_config){.first_block = replica->facts.scrub_block,
                                         .slice = ppn_ms(SCRUB_SLICE_MS),
                                         .background = true,
                                         .direct = !replica->facts.checksums_missing});
}

static void extend_table(struct vm_script *script)
{
    vm_replica_work(script, vm_replica_work_extend_table);
}

static void check_at_end(struct vm_script *script)
{
    const struct vm_replica *replica = script->owner;
    if (replica->hashed.next_block > 0)
        vm_script_return(script);
    else
        vm_replica_work(script, vm_replica_work_read_stamp);
}

/* From now on the stamp also covers the table. The new stamp must not hide a change of another
 * file. */
static void complete_table(struct vm_script *script)
{
    struct vm_replica *replica = script->owner;
    if (memcmp(vm_replica_found(script)->stamp, replica->facts.stamp,
               sizeof(replica->facts.stamp)) != 0) {
        vm_script_fail(script, PPN_ERROR_BUSY, "the replica changed in the meantime");
        return;
    }
    vm_replica_log_step(replica, "summed");
    replica->facts.checksums_missing = false;
    vm_replica_work(script, vm_replica_work_read_stamp);
}

static void keep_checksums(struct vm_script *script)
{
    static vm_script_step *const steps[] = {extend_table,   vm_replica_step_tidy, check_at_end,
                                            complete_table, vm_replica_restamp,   NULL};
    const struct vm_replica *replica = script->owner;
    if (replica->facts.checksums_missing)
        vm_script_call(script, steps);
}

/* The scrub does not pause for a suspect replica, because a start would have to wait for the rest.
 * Nor does it pause while checksums are missing, because a resync would have to wait. */
static void end_slice(struct vm_script *script)
{
    struct vm_replica *replica = script->owner;
    vm_scrub_slice_end(replica->scope.host, replica->slice);
    replica->facts.scrub_block = replica->hashed.next_block;
    if (replica->hashed.next_block == 0)
        all_matched(replica);
    else if ((replica->facts.scrubbed_unix_ms == 0 || replica->facts.checksums_missing) &&
             replica->request_count == 0)
        vm_script_go_to(script, compare_slice);
}

static void scrub_slices(struct vm_script *script)
{
    static vm_script_step *const steps[] = {free_list,      begin_pass, compare_slice, evaluate,
                                            keep_checksums, end_slice,  NULL};
    vm_script_call(script, steps);
}

static void scrub(struct vm_script *script)
{
    const struct vm_replica *replica = script->owner;
    const struct vm_replica_facts *facts = &replica->facts;
    bool urgent = facts->checksums_missing || facts->scrubbed_unix_ms == 0;
    bool replayed = facts->replayed && ppn_due(replica->rescrub_at, os_now(script->loop));
    bool routine =
        (replica->scrub_wanted || replayed || scrubbed_before(replica, VM_REPLICA_SCRUB_S)) &&
        vm_scrub_may_read(replica->scope.host);
    bool due = replica->suspect || (!facts->damage[0] && (urgent || routine));
    if (!due || replica->known != VM_REPLICA_GOOD || facts->checksums_given_up ||
        facts->journal != VM_JOURNAL_NONE || vm_replica_is_promoted(replica) ||
        vm_replica_is_lent(replica) || replica->replicas->scrubbing)
        return;
    replica->replicas->scrubbing = replica;
    scrub_slices(script);
}

/* Retries an unfinished journal, but not while the disk is full: the guests need that space. */
static void retry_journal(struct vm_script *script)
{
    static vm_script_step *const steps[] = {vm_replica_step_finish, vm_replica_step_tidy, NULL};
    const struct vm_replica *replica = script->owner;
    if (replica->facts.journal != VM_JOURNAL_NONE &&
        ppn_disk_allowance(PPN_WORK_CLEANUP, replica->space) >
            replica->journal_bytes + JOURNAL_SLACK_BYTES &&
        ppn_due(replica->retry_at, os_now(script->loop)))
        vm_script_call(script, steps);
}

static void save_time(struct vm_script *script)
{
    struct vm_replica *replica = script->owner;
    int64_t data_unix_ms = replica->facts.origin.data_unix_ms;
    /* After the clock was set back, the saved time would make the data seem newer than it is. */
    bool set_back = data_unix_ms < replica->saved_unix_ms;
    replica->unsaved |= is_apart(data_unix_ms, replica->saved_unix_ms,
                                 set_back ? SET_BACK_S : VM_REPLICA_TIME_WRITE_S);
    vm_replica_step_save(script);
}

vm_script_step *const vm_replica_maintaining[] = {vm_replica_step_check_stamp,
                                                  vm_replica_step_trim,
                                                  retry_journal,
                                                  vm_replica_step_expire_recovery_points,
                                                  scrub,
                                                  save_time,
                                                  NULL};

/* ---- for a resync ---- */

static void need_table(struct vm_script *script)
{
    struct vm_replica *replica = script->owner;
    struct vm_replica_chain chain;
    if (!vm_replica_may_change(script))
        return;
    /* A resync cannot repair damage above the part of the disk that has arrived. */
    if (replica->known != VM_REPLICA_GOOD ||
        (replica->facts.damage[0] && replica->facts.filled_bytes > 0))
        vm_script_fail(script, PPN_ERROR_NOT_FOUND, "there is no replica to compare with");
    else if (replica->facts.damage[0] && !replica->offered)
        replica->surveying =
            vm_replica_chain(script, VM_REPLICA_DISK, NULL, &replica->facts.image_hash, &chain);
}

static void begin_survey(struct vm_script *script)
{
    struct vm_replica *replica = script->owner;
    vm_replica_log_step(replica, "survey");
    replica->blame = VM_BLAME_NO_CHECKSUMS;
}

static void sum_all(struct vm_script *script)
{
    const struct vm_replica *replica = script->owner;
    struct vm_replica_chain chain;
    if (vm_replica_chain(script, VM_REPLICA_DISK, NULL, &replica->facts.image_hash, &chain))
        vm_replica_run_checksums(script, &chain, NULL, VM_REPLICA_NEXT_LIST,
                                 (struct vm_checksums_config){.direct = true});
}

static void keep_old_table(struct vm_script *script)
{
    const struct vm_replica *replica = script->owner;
    if (!replica->facts.checksums_given_up)
        vm_replica_work(script, vm_replica_work_keep_old_table);
}

static void give_up_checksums(struct vm_script *script)
{
    struct vm_replica *replica = script->owner;
    replica->facts.checksums_given_up = true;
    replica->facts.checksums_missing = false;
    replica->facts.arriving = (struct vm_arriving_snapshot){0};
    replica->facts.disk_bytes = replica->hashed.disk_bytes;
    replica->unsaved = true;
}

static void write_table(struct vm_script *script)
{
    vm_replica_work(script, vm_replica_work_new_table);
}

static void end_survey(struct vm_script *script)
{
    struct vm_replica *replica = script->owner;
    vm_replica_restamp(script);
    note_scrubbed(replica);
    replica->offered = true;
}

static void survey(struct vm_script *script)
{
    static vm_script_step *const steps[] = {vm_replica_step_save,
                                            begin_survey,
                                            read_header,
                                            check_tables,
                                            try_open,
                                            sum_all,
                                            keep_old_table,
                                            give_up_checksums,
                                            vm_replica_step_save,
                                            write_table,
                                            end_survey,
                                            vm_replica_step_save,
                                            NULL};
    const struct vm_replica *replica = script->owner;
    if (replica->surveying)
        vm_script_call(script, steps);
}

/* Each request makes only one slice, because a takeover waits for the request to end. */
static void make_missing(struct vm_script *script)
{
    const struct vm_replica *replica = script->owner;
    if (replica->facts.checksums_missing)
        scrub_slices(script);
}

static void need_all(struct vm_script *script)
{
    const struct vm_replica *replica = script->owner;
    if (replica->facts.checksums_missing)
        vm_script_fail_with(script,
                            PPN_ADVISED(PPN_ERROR_BUSY, PPN_CAUSE(COPY_PREPARING),
                                        "the replica's checksums are still being computed"));
}

vm_script_step *const vm_replica_offering[] = {vm_replica_step_check_stamp,
                                               need_table,
                                               vm_replica_step_finish,
                                               survey,
                                               make_missing,
                                               vm_replica_step_tidy,
                                               need_all,
                                               NULL};
