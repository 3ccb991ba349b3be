// SPDX-License-Identifier: ISC
/* The table of replicas, and the queue of requests that each of them serves in turn. */

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/assert.h"
#include "lib/base/log.h"
#include "lib/model/disk_layout.h"
#include "lib/os/os_btrfs.h"
#include "lib/os/os_clock.h"
#include "vm/arrival/vm_arrival_internal.h"
#include "vm/host/state/vm_own_disk.h"
#include "vm/replica/vm_replica.h"
#include "vm/replica/vm_replica_append.h"
#include "vm/replica/vm_replica_apply.h"
#include "vm/replica/vm_replica_check.h"
#include "vm/replica/vm_replica_facts.h"
#include "vm/replica/vm_replica_files.h"
#include "vm/replica/vm_replica_log.h"
#include "vm/replica/vm_replica_pin.h"
#include "vm/replica/vm_replica_promote.h"
#include "vm/replica/vm_replica_recovery.h"
#include "vm/replica/vm_replica_shred.h"
#include "vm/replica/vm_replica_snapshots.h"
#include "vm/replica/vm_replica_space.h"
#include "vm/replica/vm_replica_steps.h"
#include "vm/replica/vm_replica_trash.h"
#include "vm/scrub/core/scrub_schedule.h"

enum { FIRST_MAINTENANCE_MS = 100, MAINTENANCE_REPORT_S = 300, MAINTENANCE_QUIET_S = 60 };

struct vm_replica *vm_replicas_at(const struct vm_replicas *replicas, uint32_t index)
{
    for (uint32_t i = 0; i < replicas->count; i++)
        if (!replicas->all[i]->removed && index-- == 0)
            return replicas->all[i];
    return NULL;
}

static struct vm_replica *find(const struct vm_replicas *replicas, const struct ppn_request_id *id,
                               bool removed)
{
    for (uint32_t i = 0; i < replicas->count; i++)
        if (replicas->all[i]->removed == removed &&
            ppn_request_id_equal(&replicas->all[i]->scope.id, id))
            return replicas->all[i];
    return NULL;
}

struct vm_replica *vm_replica_find(const struct vm_replicas *replicas,
                                   const struct ppn_request_id *id)
{
    return find(replicas, id, false);
}

static const char *problem_of(const struct vm_replica *replica)
{
    if (replica->known == VM_REPLICA_NEWER)
        return "a newer version of PPN wrote it; upgrade this machine";
    if (replica->known == VM_REPLICA_UNREADABLE)
        return "its file " VM_REPLICA_STATE " is missing or damaged";
    return replica->facts.damage[0] ? replica->facts.damage : replica->holdup;
}

struct vm_replica_status vm_replica_status(const struct vm_replica *replica)
{
    const struct vm_replica_facts *facts = &replica->facts;
    static const struct ppn_hash none;
    const struct ppn_demand *demand = &replica->record.config.demand;
    bool good = vm_replica_state(replica) == VM_REPLICA_GOOD;
    return (struct vm_replica_status){
        .id = replica->scope.id,
        .state = vm_replica_state(replica),
        .origin = facts->origin,
        .record = replica->has_record ? &replica->record : NULL,
        .name = replica->has_record ? replica->record.config.name : facts->name,
        .image_hash = replica->known == VM_REPLICA_GOOD ? facts->image_hash : replica->wanted_image,
        .pack_hash = good && replica->has_record ? facts->pack_hash : none,
        .disk_bytes = replica->has_record && ppn_demand_has_data_disks(demand)
                          ? ppn_disks_total_bytes(demand)
                          : facts->disk_bytes,
        .used_bytes = replica->used_bytes + replica->log.bytes,
        .filled_bytes = facts->damage[0] ? 0 : facts->filled_bytes,
        .scrubbed_unix_ms = facts->scrubbed_unix_ms,
        .busy = replica->request_count > 0,
        .runs_program = replica->script.img || replica->checksums,
        .promoted = vm_replica_is_promoted(replica),
        .maintenance_failure =
            ppn_streak_exceeds(&replica->maintenance_failures, ppn_seconds(MAINTENANCE_REPORT_S))
                ? &replica->maintenance_failure
                : NULL,
        .problem = problem_of(replica)};
}

void vm_replica_path(const struct vm_replica *replica, enum vm_replica_file file,
                     char path[static VM_PATH_MAX + 1])
{
    static const char *const names[] = {VM_REPLICA_IN_DISK, VM_REPLICA_IN_PACK,
                                        VM_REPLICA_SNAPSHOT_SLICE, VM_REPLICA_TABLE,
                                        VM_REPLICA_DISK};
    vm_replica_file(replica->script.directory, names[file], path);
}

void vm_replica_discard(const struct vm_replica *replica, enum vm_replica_file file)
{
    char path[VM_PATH_MAX + 1];
    vm_replica_path(replica, file, path);
    if (file == VM_REPLICA_INCREMENT)
        vm_replica_remove_increment(replica->script.directory);
    else
        (void)!os_file_remove(path, NULL);
}

/* ---- the queue of requests ---- */

static void end_script(struct vm_replica *replica)
{
    vm_script_cancel(&replica->script);
    vm_checksums_cancel(replica->checksums);
    vm_replica_forget_arrival(replica);
    free(replica->received);
    replica->checksums = NULL;
    replica->received = NULL;
    replica->blame = VM_BLAME_NOTHING;
    replica->scrub_wanted = false;
    replica->serving = replica->fresh_journal = replica->surveying = replica->base_differs = false;
    if (replica->replicas->scrubbing == replica)
        replica->replicas->scrubbing = NULL;
}

static void drop_request(struct vm_replica *replica, uint32_t index)
{
    replica->request_count--;
    memmove(&replica->requests[index], &replica->requests[index + 1],
            (replica->request_count - index) * sizeof(replica->requests[0]));
}

static void on_done(void *context, const struct ppn_failure *failure);

static void begin(struct vm_replica *replica, vm_script_step *const *steps)
{
    vm_script_begin(&replica->script, &(struct vm_plan){.steps = steps,
                                                        .undo = vm_replica_undo,
                                                        .done = on_done,
                                                        .context = replica});
}

static void serve_next(struct vm_replica *replica)
{
    if (replica->script.active || replica->removed || replica->request_count == 0)
        return;
    replica->serving = true;
    begin(replica, replica->requests[0].steps);
}

/* Discards this replica's arrival if its disk is damaged, or if it is partial and would block
 * increments. */
static void withdraw_arrival(const struct vm_replica *replica, bool promote_failed)
{
    struct vm_arrival *arrival = vm_arrival_find(replica->scope.host, &replica->scope.id);
    if (!arrival || !replica->facts.promoting || arrival->accepting)
        return;
    if ((replica->facts.damage[0] && replica->shared) ||
        (promote_failed && !vm_arrival_is_complete(arrival)))
        vm_arrival_discard(arrival);
}

/* A run may skip the work that fails, as when another replica is being scrubbed. Success therefore
 * counts only once there has been no failure for a while. */
static void count_maintenance(struct vm_replica *replica, const struct ppn_failure *failure)
{
    struct ppn_streak *failures = &replica->maintenance_failures;
    int64_t now_ms = ppn_to_ms(ppn_ns(os_now(replica->script.loop).ns));

    if (failure) {
        replica->maintenance_failure = *failure;
        ppn_streak_fail(failures, now_ms);
    } else if (now_ms - failures->last_ms >= (int64_t)MAINTENANCE_QUIET_S * 1000) {
        *failures = (struct ppn_streak){0};
    }
}

static void on_done(void *context, const struct ppn_failure *failure)
{
    struct vm_replica *replica = context;
    const struct vm_replicas_config *config = &replica->replicas->config;
    struct vm_replica_request request = {0};
    bool maintained = !replica->serving, damaged = replica->facts.damage[0] != 0;
    bool changed = damaged != replica->told_damaged || replica->distrusted;
    replica->told_damaged = damaged;
    replica->distrusted = false;
    if (maintained) {
        count_maintenance(replica, failure);
    } else {
        request = replica->requests[0];
        drop_request(replica, 0);
    }
    end_script(replica);
    withdraw_arrival(replica, failure && request.steps == vm_replica_promoting);
    if (maintained && replica->is_vm && replica->request_count == 0)
        changed |= vm_replica_remove(replica, NULL) == PPN_OK;
    serve_next(replica);
    vm_replica_log_review(replica);
    if (request.done)
        request.done(request.context, failure);
    if (changed && config->changed)
        config->changed(config->context, &replica->scope.id);
}

static void ask(struct vm_replica *replica, const struct vm_replica_request *request)
{
    PPN_ASSERT(!replica->removed && replica->request_count < VM_REPLICA_STEPS_MAX && request->done);
    replica->requests[replica->request_count++] = *request;
    /* Interrupt a scrub only while a child process reads, so that no finding of it is lost. */
    if (request->urgent && replica->replicas->scrubbing == replica &&
        (replica->checksums || replica->script.img))
        end_script(replica);
    serve_next(replica);
}

void vm_replica_apply(struct vm_replica *replica, const struct vm_replica_increment *increment,
                      vm_done_fn *done, void *context)
{
    ask(replica, &(struct vm_replica_request){.steps = vm_replica_applying,
                                              .increment = *increment,
                                              .done = done,
                                              .context = context});
}

void vm_replica_begin_append(struct vm_replica *replica, vm_done_fn *done, void *context)
{
    ask(replica, &(struct vm_replica_request){
                     .steps = vm_replica_beginning_append, .done = done, .context = context});
}

void vm_replica_offer_checksums(struct vm_replica *replica, vm_done_fn *done, void *context)
{
    ask(replica, &(struct vm_replica_request){
                     .steps = vm_replica_offering, .done = done, .context = context});
}

void vm_replica_update_snapshots(struct vm_replica *replica,
                                 const struct vm_replica_snapshot_update *update, vm_done_fn *done,
                                 void *context)
{
    ask(replica, &(struct vm_replica_request){.steps = vm_replica_updating_snapshots,
                                              .update = *update,
                                              .done = done,
                                              .context = context});
}

void vm_replica_check(struct vm_replica *replica, vm_done_fn *done, void *context)
{
    ask(replica,
        &(struct vm_replica_request){
            .steps = vm_replica_checking, .urgent = true, .done = done, .context = context});
}

bool vm_replica_remove_recovery_point(struct vm_replica *replica, const struct ppn_request_id *id,
                                      vm_done_fn *done, void *context)
{
    /* Users can send any number of these requests, and the rest of the queue must stay free for
     * PPN's own. */
    if (replica->request_count > VM_REPLICA_STEPS_MAX / 4)
        return false;

    ask(replica, &(struct vm_replica_request){.steps = vm_replica_removing_recovery_point,
                                              .recovery_point = *id,
                                              .done = done,
                                              .context = context});
    return true;
}

void vm_replica_share_recovery_points(struct vm_replica *replica, vm_done_fn *done, void *context)
{
    ask(replica, &(struct vm_replica_request){.steps = vm_replica_sharing_recovery_points,
                                              .done = done,
                                              .context = context});
}

void vm_replica_trash_points(struct vm_replica *replica, vm_done_fn *done, void *context)
{
    ask(replica, &(struct vm_replica_request){
                     .steps = vm_replica_trashing_points, .done = done, .context = context});
}

void vm_replica_save_state(struct vm_replica *replica, vm_done_fn *done, void *context)
{
    ask(replica,
        &(struct vm_replica_request){
            .steps = vm_replica_saving_state, .from_log = true, .done = done, .context = context});
    vm_replica_log_stop(replica);
}

void vm_replica_pin(struct vm_replica *replica, vm_done_fn *done, void *context)
{
    ask(replica, &(struct vm_replica_request){.steps = vm_replica_pinning,
                                              .pins = true,
                                              .from_log = true,
                                              .done = done,
                                              .context = context});
    vm_replica_log_stop(replica);
}

void vm_replica_promote(struct vm_replica *replica, const struct vm_promotion *promotion,
                        vm_done_fn *done, void *context)
{
    ask(replica, &(struct vm_replica_request){.steps = vm_replica_promoting,
                                              .promotion = *promotion,
                                              .urgent = true,
                                              .done = done,
                                              .context = context});
}

void vm_replica_log_replay(struct vm_replica *replica, vm_done_fn *done, void *context)
{
    ask(replica, &(struct vm_replica_request){.steps = vm_replica_replaying,
                                              .from_log = true,
                                              .urgent = true,
                                              .done = done,
                                              .context = context});
    vm_replica_log_stop(replica);
}

void vm_replica_detach(struct vm_replica *replica, const void *context)
{
    if (replica->log.context == context)
        replica->log.done = NULL;
    for (uint32_t i = replica->request_count; i-- > 0;) {
        if (replica->requests[i].context != context)
            continue;
        if (i == 0 && replica->serving)
            replica->requests[i].done = NULL;
        else
            drop_request(replica, i);
    }
}

enum ppn_error vm_replica_confirm(struct vm_replica *replica,
                                  const struct vm_replica_origin *origin)
{
    struct vm_replica_origin *own = &replica->facts.origin;
    if (origin->epoch < own->epoch)
        return PPN_ERROR_STALE;
    if (replica->known != VM_REPLICA_GOOD || replica->facts.damage[0] ||
        vm_replica_is_promoted(replica) || !ppn_request_id_equal(&origin->point, &own->point) ||
        origin->epoch > INT64_MAX || origin->data_unix_ms < 0)
        return PPN_ERROR_CONFLICT;
    /* Save a new epoch soon. Otherwise the increments of an earlier owner could be accepted after a
     * restart. */
    if (origin->epoch != own->epoch)
        replica->saved_unix_ms = 0;
    replica->unsaved |= origin->generation != own->generation;
    *own = *origin;
    return PPN_OK;
}

/* Maintains one replica per tick, so that many replicas do not fill the worker's queue. */
static void on_maintenance(void *context)
{
    struct vm_replicas *replicas = context;
    if (replicas->count == 0)
        return;
    struct vm_replica *replica = replicas->all[replicas->next_maintained++ % replicas->count];
    os_timer_after(&replicas->maintenance, ppn_ms(VM_REPLICA_STAT_S * 1000 / replicas->count));
    if (!replica->script.active && !replica->removed && replica->known == VM_REPLICA_GOOD)
        begin(replica, vm_replica_maintaining);
}

/* ---- for the scrub of its VM ---- */

struct vm_replica_scrub vm_replica_scrub(struct vm_replica *replica, int64_t age_ms)
{
    int64_t now_ms = os_clock_wall().unix_ms;
    bool damaged = replica->facts.damage[0] != 0;
    bool finished = damaged || llabs(now_ms - replica->facts.scrubbed_unix_ms) <= age_ms;

    if (!finished && !replica->script.active && vm_scrub_may_read(replica->scope.host)) {
        replica->scrub_wanted = true;
        begin(replica, vm_replica_maintaining);
    }
    return (struct vm_replica_scrub){finished, damaged,
                                     now_ms - replica->damaged_unix_ms <= age_ms};
}

bool vm_replica_is_settled(const struct vm_replica *replica)
{
    return replica->facts.journal == VM_JOURNAL_NONE;
}

bool vm_replica_has_checksums(const struct vm_replica *replica)
{
    return !replica->facts.checksums_missing && !replica->facts.checksums_given_up;
}

/* ---- adding and removing ---- */

static struct vm_replica *add(struct vm_replicas *replicas, const struct ppn_request_id *id)
{
    char directory[VM_PATH_MAX + 1];
    struct vm_replica *replica = calloc(1, sizeof(*replica));
    if (!replica)
        return NULL;
    replica->replicas = replicas;
    vm_move_directory(replicas->root, id, directory);
    vm_scope_init(&replica->scope, &replica->script, replicas->config.host, id, directory, replica);
    replicas->all[replicas->count++] = replica;
    if (!os_timer_armed(&replicas->maintenance))
        os_timer_after(&replicas->maintenance, ppn_ms(FIRST_MAINTENANCE_MS));
    return replica;
}

static void free_at(struct vm_replicas *replicas, uint32_t index)
{
    struct vm_replica *replica = replicas->all[index];
    end_script(replica);
    vm_replica_log_close(replica);
    vm_script_close(&replica->script);
    free(replica);
    replicas->count--;
    for (uint32_t i = index; i < replicas->count; i++)
        replicas->all[i] = replicas->all[i + 1];
}

enum ppn_error vm_replica_open(struct vm_replicas *replicas, const struct ppn_request_id *id,
                               const struct ppn_vm_config *config, struct vm_replica **out,
                               struct ppn_failure *failure)
{
    char directory[VM_PATH_MAX + 1];
    struct vm_replica *replica = find(replicas, id, false);
    const struct vm_replica *old = find(replicas, id, true);
    if (old && old->script.work) /* its pending work would write into the new folder */
        return ppn_fail(failure, PPN_ERROR_BUSY,
                        "the VM's previous replica is being removed; try again");
    if (replica && replica->known == VM_REPLICA_NEWER)
        return ppn_fail(failure, PPN_ERROR_VERSION, "the replica cannot be used: %s",
                        problem_of(replica));
    if (!replica && replicas->count == VM_REPLICAS_MAX)
        return ppn_fail(failure, PPN_ERROR_FULL, "the machine already stores %d replicas",
                        VM_REPLICAS_MAX);
    vm_move_directory(replicas->root, id, directory);
    enum ppn_error error = PPN_OK;
    if (!replica || !os_file_exists(directory)) {
        error = vm_host_make_folder(replicas->config.host, replicas->root, 0700, failure);
        if (!error)
            error = os_directory_make(directory, 0700, failure);
    }
    os_btrfs_disable_cow(directory);
    if (!error && !replica)
        replica = add(replicas, id);
    if (error || !replica)
        return error ? error : ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    replica->wanted_image = config->demand.image_hash;
    memcpy(replica->wanted_cds, config->demand.cds, sizeof(replica->wanted_cds));
    replica->wanted_bytes = ppn_disks_total_bytes(&config->demand);
    replica->thin = config->demand.thin;
    *out = replica;
    return PPN_OK;
}

static void on_sweep(void *context)
{
    static const struct ppn_failure cancelled = {.code = PPN_ERROR_CANCELLED,
                                                 .text = "the replica was removed"};
    struct vm_replicas *replicas = context;
    for (uint32_t i = replicas->count; i-- > 0;) {
        struct vm_replica *replica = replicas->all[i];
        while (replica->removed && replica->request_count > 0) {
            struct vm_replica_request request = replica->requests[0];
            drop_request(replica, 0);
            if (request.done)
                request.done(request.context, &cancelled);
        }
        if (replica->removed && replica->script.work)
            os_timer_after(&replicas->sweep, ppn_ms(VM_SCRIPT_POLL_MS));
        else if (replica->removed)
            free_at(replicas, i);
    }
}

static void sync_root(void *root)
{
    (void)!os_directory_sync(root, NULL);
}

static void on_root_synced(void *root, [[maybe_unused]] bool cancelled)
{
    free(root);
}

/* Sync the removal, because a replica that reappeared after a power cut would be reported as the
 * replica of a missing VM. */
static void sync_removal(const struct vm_replicas *replicas)
{
    char *root = strdup(replicas->root);
    if (root && os_worker_submit(replicas->config.host->writer, sync_root, on_root_synced, root))
        free(root);
}

enum ppn_error vm_replica_remove(struct vm_replica *replica, struct ppn_failure *failure)
{
    if (replica->known == VM_REPLICA_UNREADABLE || replica->known == VM_REPLICA_NEWER)
        return ppn_fail(failure, PPN_ERROR_REFUSED, "%s is kept, because %s",
                        replica->script.directory, problem_of(replica));
    enum ppn_error error = vm_move_delete(replica->script.directory, failure);
    if (error && os_file_exists(replica->script.directory))
        return error;
    sync_removal(replica->replicas);
    end_script(replica);
    vm_replica_log_close(replica);
    replica->removed = true;
    os_timer_after(&replica->replicas->sweep, ppn_ms(0));
    return PPN_OK;
}

enum ppn_error vm_replica_remove_plain(struct vm_replica *replica, struct ppn_failure *failure)
{
    char aside[VM_PATH_MAX + 1];
    vm_shred_name(replica->script.directory, aside);
    if (replica->known <= VM_REPLICA_GOOD &&
        !(replica->has_record && replica->record.config.demand.encrypted) &&
        rename(replica->script.directory, aside) == 0)
        vm_shred_soon(replica->replicas);
    return vm_replica_remove(replica, failure);
}

void vm_replicas_detach(struct vm_replicas *replicas, const void *context)
{
    for (uint32_t i = 0; i < replicas->count; i++)
        vm_replica_detach(replicas->all[i], context);
}

/* ---- what the host asks ---- */

static bool needs_cd(const struct vm_replica *replica, const struct ppn_hash *hash)
{
    for (uint32_t i = 0; i < PPN_CDS; i++)
        if (ppn_hash_equal(&replica->wanted_cds[i].hash, hash))
            return true;
    return replica->has_record && ppn_demand_uses(&replica->record.config.demand, hash);
}

static bool needs_image(const struct vm_replicas *replicas, const struct ppn_hash *hash)
{
    for (uint32_t i = 0; i < replicas->count; i++) {
        const struct vm_replica *replica = replicas->all[i];
        bool unknown = replica->known > VM_REPLICA_GOOD && !replica->has_record;
        if (!replica->removed &&
            (unknown || ppn_hash_equal(&replica->facts.image_hash, hash) ||
             ppn_hash_equal(&replica->wanted_image, hash) || needs_cd(replica, hash)))
            return true;
    }
    return replicas->surplus;
}

static uint64_t reserved_bytes(const struct vm_replicas *replicas)
{
    uint64_t sum = 0;
    for (uint32_t i = 0; i < replicas->count; i++)
        sum += vm_replica_reserved_bytes(replicas->all[i]);
    return sum;
}

/* ---- the start and the end of the daemon ---- */

/* Runs a piece of file work at once, which blocks the loop. */
static enum ppn_error work_now(const struct vm_replica *replica,
                               enum ppn_error (*run)(struct vm_work *work),
                               struct vm_replica_job *job, struct ppn_failure *failure)
{
    struct vm_work work = {.data = (uint8_t *)job};
    memset(job, 0, sizeof(*job));
    vm_replica_fill_job(replica, job);
    memcpy(work.directory, replica->script.directory, sizeof(work.directory));
    enum ppn_error error = run(&work);
    if (failure)
        *failure = work.failure;
    return error;
}

static enum vm_replica_state read_facts(struct vm_replica *replica)
{
    char path[VM_PATH_MAX + 1];
    uint8_t *text = NULL;
    size_t size = 0;
    vm_replica_file(replica->script.directory, VM_REPLICA_STATE, path);
    enum ppn_error error = os_file_read(path, VM_REPLICA_FACTS_MAX, &text, &size, NULL);
    if (!error)
        error = vm_replica_facts_parse(ppn_slice(text, size), &replica->scope.id, &replica->facts);
    free(text);
    vm_replica_file(replica->script.directory, VM_REPLICA_DISK, path);
    if (error == PPN_ERROR_NOT_FOUND && !os_file_exists(path))
        return VM_REPLICA_EMPTY;
    if (error == PPN_ERROR_VERSION)
        return VM_REPLICA_NEWER;
    return error ? VM_REPLICA_UNREADABLE : VM_REPLICA_GOOD;
}

/* If the log is unreadable, the stamp reveals that the disk is newer than state.json. */
static void read_redo_log(struct vm_replica *replica)
{
    struct vm_replica_job job;
    struct ppn_failure failure = {0};

    if (work_now(replica, vm_replica_work_recover, &job, &failure))
        ppn_log(PPN_LOG_WARN, "copy-damaged", "directory=%s cause=\"%s\"",
                replica->script.directory, failure.text);
    replica->facts = job.facts;
    replica->redo = job.redo;
    replica->unsaved = job.redo.sequence > 0;
}

static void restore(struct vm_replica *replica)
{
    struct vm_replica_job job;
    struct ppn_failure failure = {0};
    replica->known = read_facts(replica);
    replica->rescrub_at = ppn_after(os_now(replica->script.loop), ppn_seconds(SCRUB_SETTLE_S));
    replica->saved_unix_ms = replica->facts.origin.data_unix_ms;
    if (replica->known == VM_REPLICA_GOOD)
        read_redo_log(replica);
    /* No stamp shows whether another program has changed a disk that has a tail. */
    replica->facts.replayed |= replica->facts.tail_offset > 0;
    (void)work_now(replica, vm_replica_work_read_stamp, &job, NULL);
    replica->used_bytes = job.used_bytes;
    replica->log.bytes = job.log_bytes;
    replica->snapshots = job.snapshots;
    replica->trash = job.trash;
    replica->shared = job.shared;
    replica->is_vm = job.is_vm;
    if (replica->known <= VM_REPLICA_GOOD) {
        (void)work_now(replica, vm_replica_work_tidy, &job, NULL);
        /* Delete received files now: no transfer outlives the daemon, and an idle VM sends nothing
         * that would replace them. */
        for (enum vm_replica_file file = VM_REPLICA_INCREMENT; file <= VM_REPLICA_SLICE; file++)
            vm_replica_discard(replica, file);
    }
    enum ppn_error error = work_now(replica, vm_replica_work_read_pack, &job, &failure);
    /* Without state.json the pack cannot be verified, so its record is used only to identify the VM
     * and its image. */
    replica->has_record = replica->known == VM_REPLICA_GOOD ? !error : job.has_record;
    replica->record = job.record;
    replica->thin = replica->has_record && job.record.config.demand.thin;
    if (replica->has_record)
        replica->wanted_image = job.record.config.demand.image_hash;
    if (replica->known == VM_REPLICA_GOOD && error == PPN_ERROR_VERSION) {
        replica->known = VM_REPLICA_NEWER;
        replica->facts = (struct vm_replica_facts){0};
    }
    if (replica->known == VM_REPLICA_GOOD && error && !replica->facts.damage[0])
        vm_replica_set_damage(replica, failure.text);
    else if (problem_of(replica)[0])
        ppn_log(PPN_LOG_WARN, "copy-damaged", "directory=%s cause=\"%s\"",
                replica->script.directory, problem_of(replica));
    replica->told_damaged = replica->facts.damage[0] != 0;
    vm_replica_log_review(replica);
}

static bool restore_one(void *context, const char *name)
{
    struct vm_replicas *replicas = context;
    struct ppn_request_id id;
    char path[OS_PATH_MAX];
    if (strstr(name, VM_GONE_SUFFIX) && !os_path_join(path, sizeof(path), replicas->root, name))
        (void)!os_delete(path, NULL);
    if (ppn_request_id_parse(name, &id) || find(replicas, &id, false))
        return true;
    struct vm_replica *replica = replicas->count < VM_REPLICAS_MAX ? add(replicas, &id) : NULL;
    if (replica)
        restore(replica);
    else
        replicas->surplus = true;
    return true;
}

enum ppn_error vm_replicas_open(const struct vm_replicas_config *config, struct vm_replicas **out,
                                struct ppn_failure *failure)
{
    struct vm_host *host = config->host;
    struct vm_replicas *replicas = calloc(1, sizeof(*replicas));
    if (!replicas)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    /* "replicas" is beside "incoming", on the VMs' file system. The names have equal length. */
    const char *incoming = host->incoming;
    (void)snprintf(replicas->root, sizeof(replicas->root), "%.*s/replicas",
                   (int)(strrchr(incoming, '/') - incoming), incoming);
    replicas->config = *config;
    os_timer_init(&replicas->maintenance, host->loop, on_maintenance, replicas);
    os_timer_init(&replicas->sweep, host->loop, on_sweep, replicas);
    enum ppn_error error = os_file_exists(replicas->root)
                               ? os_directory_each(replicas->root, restore_one, replicas, failure)
                               : PPN_OK;
    if (error) {
        vm_replicas_close(replicas);
        return error;
    }
    if (os_file_exists(replicas->root))
        vm_shred_soon(replicas);
    host->replicas = replicas;
    host->replicas_need = needs_image;
    host->replicas_reserved = reserved_bytes;
    *out = replicas;
    return PPN_OK;
}

/* If another program has just restored the files, the point in memory does not describe them. An open
 * record is stored whatever the stamp, because an older release would not finish its commit. */
static void save_at_close(const struct vm_replica *replica)
{
    struct vm_replica_job job;
    if (replica->known != VM_REPLICA_GOOD || replica->removed || replica->script.work ||
        (!replica->unsaved && replica->saved_unix_ms == replica->facts.origin.data_unix_ms))
        return;

    (void)work_now(replica, vm_replica_work_read_stamp, &job, NULL);
    if (replica->redo.is_journal || memcmp(job.stamp, replica->facts.stamp, sizeof(job.stamp)) == 0)
        (void)work_now(replica, vm_replica_work_save, &job, NULL);
}

void vm_replicas_close(struct vm_replicas *replicas)
{
    if (!replicas)
        return;
    while (replicas->count > 0) {
        save_at_close(replicas->all[replicas->count - 1]);
        free_at(replicas, replicas->count - 1);
    }
    vm_shred_close(replicas);
    os_timer_stop(&replicas->maintenance);
    os_timer_stop(&replicas->sweep);
    replicas->config.host->replicas = NULL;
    free(replicas);
}
