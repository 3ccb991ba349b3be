// SPDX-License-Identifier: ISC
/* Steps that all scripts of a replica share: file work, child processes, the journal, failures. */

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/json.h"
#include "lib/base/log.h"
#include "lib/base/step.h"
#include "lib/os/os_clock.h"
#include "lib/os/os_random.h"
#include "vm/arrival/vm_arrival_internal.h"
#include "vm/host/state/vm_shared.h"
#include "vm/migrate/vm_departure.h"
#include "vm/replica/vm_replica_files.h"
#include "vm/replica/vm_replica_shred.h"
#include "vm/replica/vm_replica_steps.h"
#include "vm/scrub/core/scrub_schedule.h"

enum { DAMAGED_JOURNAL_RETRY_S = 300 };

void vm_replica_log_step(const struct vm_replica *replica, const char *step)
{
    vm_replica_log_step_of(&replica->scope.id, step);
}

void vm_replica_log_step_of(const struct ppn_request_id *vm, const char *step)
{
    char uuid[PPN_UUID_TEXT];
    ppn_request_id_text(vm, uuid);
    ppn_log(PPN_LOG_INFO, "task-step", "kind=copy step=%s id=%s", step, uuid);
}

bool vm_replica_is_promoted(const struct vm_replica *replica)
{
    return replica->is_vm ||
           (replica->facts.promoting &&
            (replica->shared || vm_arrival_find(replica->scope.host, &replica->scope.id)));
}

bool vm_replica_is_lent(const struct vm_replica *replica)
{
    return replica->shared && vm_arrival_find(replica->scope.host, &replica->scope.id);
}

bool vm_replica_may_change(struct vm_script *script)
{
    const struct vm_replica *replica = script->owner;
    if (replica->known == VM_REPLICA_NEWER)
        vm_script_fail(script, PPN_ERROR_VERSION,
                       "a newer version of PPN wrote this replica; upgrade this machine");
    else if (vm_replica_is_promoted(replica) || vm_replica_is_lent(replica))
        vm_script_fail(script, PPN_ERROR_CONFLICT, "the VM is being started from this replica");
    return !script->failure.code;
}

/* ---- file work ---- */

void vm_replica_fill_job(const struct vm_replica *replica, struct vm_replica_job *job)
{
    const struct vm_host *host = replica->scope.host;
    struct vm_image image;
    job->id = replica->scope.id;
    job->facts = replica->facts;
    job->redo = replica->redo;
    job->trash = replica->trash;
    memcpy(job->vms_root, host->root, sizeof(job->vms_root));
    if (!ppn_hash_is_zero(&job->facts.image_hash) &&
        host->hooks.image(host->context, &job->facts.image_hash, &image))
        memcpy(job->base, image.path, sizeof(job->base));
    vm_host_directory(host, &job->id, job->vm_directory);
    vm_move_directory(host->incoming, &job->id, job->arrival_directory);
    vm_host_outgoing(host, &job->id, job->outgoing_directory);
    job->has_disk = replica->serving && replica->requests[0].increment.has_disk;
    job->has_pack = replica->serving && replica->requests[0].increment.has_pack;
    job->has_snapshots = replica->serving && replica->requests[0].increment.has_snapshots;
    job->from_log = replica->serving && replica->requests[0].from_log;
    job->recovery_point = replica->requests[0].recovery_point;
}

void vm_replica_work(struct vm_script *script, enum ppn_error (*run)(struct vm_work *work))
{
    struct vm_replica_job *job = calloc(1, sizeof(*job));
    if (!job) {
        vm_script_fail(script, PPN_ERROR_NO_MEMORY, "out of memory");
        return;
    }
    vm_replica_fill_job(script->owner, job);
    vm_script_work(script, &(struct vm_work){.run = run, .data = (uint8_t *)job});
}

const struct vm_replica_job *vm_replica_found(const struct vm_script *script)
{
    return script->data;
}

static void suspect(struct vm_replica *replica)
{
    replica->facts.scrubbed_unix_ms = 0;
    replica->facts.scrub_block = 0;
    replica->checked_until = (struct ppn_instant){0};
    replica->suspect = true;
    replica->offered = false;
}

/* The source does not know the new point, so it resyncs. */
static void forget_point(struct vm_replica *replica)
{
    if (vm_replica_is_lent(replica) || vm_replica_is_promoted(replica))
        return;

    os_random_bytes(&replica->facts.origin.point, sizeof(replica->facts.origin.point));
    replica->unsaved = true;
}

/* A program such as Timeshift can restore an older disk together with its checksums. No scrub
 * notices that, and the point that this daemon remembers is then wrong. */
static void distrust_disk(struct vm_replica *replica)
{
    ppn_log(PPN_LOG_WARN, "copy-changed", "vm=%s text=\"another program has changed its disk\"",
            replica->facts.name);
    suspect(replica);
    forget_point(replica);
    replica->distrusted = true;

    /* Such programs also restore the file's time, which then tells how old the data is. */
    int64_t *data_ms = &replica->facts.origin.data_unix_ms;
    if (replica->version.modified_s > 0 && replica->version.modified_s < *data_ms / 1000)
        *data_ms = replica->version.modified_s * 1000;
}

static bool has_known_disk(const struct vm_replica *replica)
{
    return replica->known == VM_REPLICA_GOOD && replica->version.inode != 0;
}

static void keep_stamp(struct vm_script *script)
{
    struct vm_replica *replica = script->owner;
    const struct vm_replica_job *found = vm_replica_found(script);
    bool is_replaced = has_known_disk(replica) && replica->version.inode != found->version.inode &&
                       replica->facts.journal != VM_JOURNAL_REPLACE;

    replica->version = found->version;
    replica->used_bytes = found->used_bytes;
    replica->journal_bytes = found->journal_bytes;
    replica->log.bytes = found->log_bytes;
    replica->space = found->space;
    replica->snapshots = found->snapshots;
    replica->trash = found->trash;
    replica->shared = found->shared;
    replica->is_vm = found->is_vm;

    struct vm_recovery_points *points = &replica->facts.points;
    points->in_trash = 0;
    for (uint32_t i = 0; i < points->count; i++)
        points->in_trash |= vm_trash_link_to(&found->trash, &points->all[i].id) ? 1U << i : 0;

    if (is_replaced)
        distrust_disk(replica);
}

void vm_replica_restamp(struct vm_script *script)
{
    struct vm_replica *replica = script->owner;
    keep_stamp(script);
    memcpy(replica->facts.stamp, vm_replica_found(script)->stamp, sizeof(replica->facts.stamp));
    replica->unsaved = true;
}

static void start_stamp(struct vm_script *script)
{
    vm_replica_work(script, vm_replica_work_read_stamp);
}

/* A changed stamp is stored together with a request for a full scrub, so it cannot hide damage. */
static void compare_stamp(struct vm_script *script)
{
    struct vm_replica *replica = script->owner;
    const uint8_t *stamp = vm_replica_found(script)->stamp;
    const struct vm_replica_disk_version *version = &vm_replica_found(script)->version;
    bool is_written = has_known_disk(replica) && replica->facts.tail_offset == 0 &&
                      replica->version.inode == version->inode &&
                      memcmp(&replica->version, version, sizeof(*version)) != 0;

    keep_stamp(script);
    /* The arrival that was made from this replica is gone, so a later arrival belongs to a move. */
    if (replica->facts.promoting && !vm_replica_is_promoted(replica)) {
        replica->facts.promoting = false;
        replica->unsaved = true;
    }
    if (replica->known != VM_REPLICA_GOOD || replica->facts.journal != VM_JOURNAL_NONE ||
        memcmp(stamp, replica->facts.stamp, sizeof(replica->facts.stamp)) == 0)
        return;
    memcpy(replica->facts.stamp, stamp, sizeof(replica->facts.stamp));
    suspect(replica);
    if (is_written)
        distrust_disk(replica);
    else if (replica->facts.checksums_missing) /* only the source can find damage then */
        forget_point(replica);
}

void vm_replica_step_check_stamp(struct vm_script *script)
{
    static vm_script_step *const steps[] = {start_stamp, compare_stamp, NULL};
    vm_script_call(script, steps);
}

static void start_save(struct vm_script *script)
{
    struct vm_replica *replica = script->owner;
    replica->blame = VM_BLAME_NOTHING;
    vm_replica_work(script, vm_replica_work_save);
}

static void note_saved(struct vm_script *script)
{
    struct vm_replica *replica = script->owner;
    replica->unsaved = replica->redo.is_journal = false;
    replica->saved_unix_ms = vm_replica_found(script)->facts.origin.data_unix_ms;
}

void vm_replica_step_save(struct vm_script *script)
{
    static vm_script_step *const steps[] = {start_save, note_saved, NULL};
    const struct vm_replica *replica = script->owner;
    if (replica->unsaved)
        vm_script_call(script, steps);
}

/* Deletes leftover files, but not while state.json may still name a finished journal. */
void vm_replica_step_tidy(struct vm_script *script)
{
    const struct vm_replica *replica = script->owner;
    if (!replica->unsaved && (replica->known <= VM_REPLICA_GOOD || replica->received))
        vm_replica_work(script, vm_replica_work_tidy);
}

/* ---- child processes ---- */

bool vm_replica_chain(struct vm_script *script, const char *top, const char *lower,
                      const struct ppn_hash *image, struct vm_replica_chain *chain)
{
    const struct vm_host *host = script->scope->host;
    const char *const names[] = {top, lower};
    char hex[PPN_HEX_MAX];
    for (chain->count = 0; chain->count < (lower ? 2 : 1); chain->count++) {
        vm_replica_file(script->directory, names[chain->count], chain->paths[chain->count]);
        chain->layers[chain->count] =
            (struct vm_img_layer){.path = chain->paths[chain->count], .format = IMAGE_QCOW2};
    }
    if (ppn_hash_is_zero(image))
        return true;
    if (!host->hooks.image(host->context, image, &chain->base) ||
        !os_file_exists(chain->base.path)) {
        ppn_hex(image->bytes, sizeof(image->bytes), hex);
        vm_script_fail(script, PPN_ERROR_NOT_FOUND, "its base image %.12s is missing", hex);
        return false;
    }
    chain->layers[chain->count++] =
        (struct vm_img_layer){.path = chain->base.path, .format = chain->base.format};
    return true;
}

static void on_hashed(void *context, const struct vm_checksums_result *result,
                      const struct ppn_failure *failure)
{
    struct vm_replica *replica = context;
    replica->checksums = NULL;
    if (failure) {
        vm_script_fail_with(&replica->script, failure);
        return;
    }
    replica->hashed = *result;
    vm_script_sleep(&replica->script, ppn_ms(0));
}

void vm_replica_run_checksums(struct vm_script *script, const struct vm_replica_chain *chain,
                              const char *table, const char *list,
                              struct vm_checksums_config config)
{
    struct vm_replica *replica = script->owner;
    struct ppn_failure failure = {0};
    char table_path[VM_PATH_MAX + 1], list_path[VM_PATH_MAX + 1];
    if (table)
        vm_replica_file(script->directory, table, table_path);
    if (list)
        vm_replica_file(script->directory, list, list_path);
    memcpy(config.layers, chain->layers, chain->count * sizeof(chain->layers[0]));
    config.layer_count = chain->count;
    config.loop = script->loop;
    config.block_bits = VM_REPLICA_BLOCK_BITS;
    config.table = table ? table_path : NULL;
    config.list = list ? list_path : NULL;
    config.done = on_hashed;
    config.context = replica;
    if (vm_checksums_run(&config, &replica->checksums, &failure))
        vm_script_fail_with(script, &failure);
    else
        vm_script_suspend(script, NULL);
}

void vm_replica_img(struct vm_script *script, const char *name, const char *const *arguments)
{
    char path[VM_PATH_MAX + 1];
    vm_replica_file(script->directory, name, path);
    struct vm_img_config config = {
        .arguments = arguments,
        .layers = {{.path = path, .format = IMAGE_QCOW2, .writable = true}},
        .layer_count = 1};
    vm_script_img(script, &config, 0);
}

static void read_with(struct vm_script *script, const struct vm_replica_chain *chain,
                      const char *const *arguments, int exit_tolerated)
{
    struct vm_img_config config = {.arguments = arguments, .layer_count = chain->count};
    memcpy(config.layers, chain->layers, chain->count * sizeof(chain->layers[0]));
    vm_script_img(script, &config, exit_tolerated);
}

void vm_replica_check_tables(struct vm_script *script, const struct vm_replica_chain *chain)
{
    static const char *const arguments[] = {"check", "-q", VM_IMG_DISK, NULL};
    read_with(script, chain, arguments, VM_IMG_FOUND_LEAKS);
}

void vm_replica_try_open(struct vm_script *script, const struct vm_replica_chain *chain)
{
    static const char *const arguments[] = {"map", "--output=json", "-l", "512", VM_IMG_DISK, NULL};
    read_with(script, chain, arguments, 0);
}

void vm_replica_step_await_stream(struct vm_script *script)
{
    char disk[VM_PATH_MAX + 1];

    vm_replica_file(script->directory, VM_REPLICA_DISK, disk);
    if (vm_stream_is_writing(disk))
        vm_script_wait(script, "an earlier transfer is still writing to the replica's disk");
}

/* ---- snapshots ---- */

struct vm_replica_tag vm_replica_tag(const struct ppn_request_id *id, bool temporary)
{
    struct vm_replica_tag tag;
    vm_snapshot_tag(&(struct vm_snapshot){.id = *id, .name = {temporary ? '\0' : 'x'}}, tag.text);
    return tag;
}

/* A point identifies exactly one content, so a leftover snapshot with this name does no harm. */
struct vm_replica_tag vm_replica_present_tag(const struct vm_replica *replica)
{
    return vm_replica_tag(&replica->facts.origin.point, true);
}

void vm_replica_img_snapshot(struct vm_script *script, const char *option, const char *tag)
{
    vm_replica_img(script, VM_REPLICA_DISK, VM_IMG_ARGUMENTS("snapshot", option, tag, VM_IMG_DISK));
}

static void run_info(struct vm_script *script)
{
    vm_replica_img(script, VM_REPLICA_DISK, VM_IMG_ARGUMENTS("info", "--output=json", VM_IMG_DISK));
}

static void check_info(struct vm_script *script)
{
    if (!json_is_object(script->result))
        vm_script_fail(script, PPN_ERROR_IO, "qemu-img does not describe the disk");
}

void vm_replica_step_info(struct vm_script *script)
{
    static vm_script_step *const steps[] = {run_info, check_info, NULL};
    vm_script_call(script, steps);
}

void vm_replica_step_revert(struct vm_script *script)
{
    vm_replica_log_step(script->owner, "snapshot-revert");
    vm_replica_img_snapshot(script, "-a", vm_replica_present_tag(script->owner).text);
}

static void repair(struct vm_script *script)
{
    vm_replica_img(script, VM_REPLICA_DISK,
                   VM_IMG_ARGUMENTS("check", "-q", "-r", "all", VM_IMG_DISK));
}

static void revert_if_kept(struct vm_script *script)
{
    if (ppn_json_item(json_object_get(script->result, "snapshots"), "name",
                      vm_replica_present_tag(script->owner).text))
        vm_replica_step_revert(script);
}

/* ---- the journal ---- */

static void shrink(struct vm_script *script)
{
    struct vm_replica *replica = script->owner;
    char size[24];
    const char *const arguments[] = {"resize", "-q", "--shrink", VM_IMG_DISK, size, NULL};
    (void)snprintf(size, sizeof(size), "%" PRIu64, replica->facts.disk_bytes);
    if (replica->facts.journal == VM_JOURNAL_SHRINK)
        vm_replica_img(script, VM_REPLICA_DISK, arguments);
}

static void begin_journal(struct vm_script *script)
{
    struct vm_replica *replica = script->owner;
    replica->blame = replica->surveying ? VM_BLAME_NO_CHECKSUMS : VM_BLAME_REPLICA;
    vm_replica_log_step(replica, "commit");
}

static bool any_log_arrives(const struct vm_replicas *replicas)
{
    for (uint32_t i = 0; i < replicas->count; i++)
        if (replicas->all[i]->log.receiver)
            return true;
    return false;
}

/* The commit also grows the disk. -d keeps the increment intact, so that it can be repeated. */
void vm_replica_step_commit(struct vm_script *script)
{
    static const char *const arguments[] = {"commit", "-q", "-d", VM_IMG_DISK, NULL};
    static const char *const few_at_once[] = {
        "commit", "-q", "-d", "--object=main-loop,id=loop,thread-pool-max=4", VM_IMG_DISK, NULL};
    const struct vm_replica *replica = script->owner;
    const struct vm_replica_facts *facts = &replica->facts;
    struct vm_replica_chain chain;
    if (!vm_replica_chain(script, VM_REPLICA_NEXT_DISK, VM_REPLICA_DISK, &facts->image_hash,
                          &chain))
        return;
    struct vm_img_config config = {.arguments = arguments, .layer_count = chain.count};
    memcpy(config.layers, chain.layers, chain.count * sizeof(chain.layers[0]));
    config.layers[0].writable = config.layers[1].writable = true;
    /* A single sync at the end would keep a hard disk busy for longer than a guest waits for its
     * write log. */
    if (any_log_arrives(replica->replicas)) {
        config.arguments = few_at_once;
        config.layers[1].fd = open(chain.paths[1], O_RDWR | O_DSYNC | O_NOFOLLOW | O_CLOEXEC);
    }
    vm_script_img(script, &config, 0);
    if (config.layers[1].fd > 0)
        os_close(&config.layers[1].fd);
}

static void change_disk(struct vm_script *script)
{
    static vm_script_step *const recover[] = {vm_replica_step_await_stream, repair,
                                              vm_replica_step_info, revert_if_kept, NULL};
    const struct vm_replica *replica = script->owner;
    if (replica->facts.journal == VM_JOURNAL_COMMIT || replica->facts.journal == VM_JOURNAL_SHRINK)
        vm_replica_step_commit(script);
    else if (replica->facts.journal == VM_JOURNAL_SNAPSHOTS && !replica->fresh_journal)
        vm_script_call(script, recover);
}

static void finish_files(struct vm_script *script)
{
    vm_replica_log_step(script->owner, "sums");
    vm_replica_work(script, vm_replica_work_finish);
}

static void compare_journal(struct vm_script *script)
{
    const struct vm_replica *replica = script->owner;
    struct vm_checksums_config config = {.top_only = true, .committed = true, .direct = true};
    struct vm_replica_chain chain;

    vm_replica_log_step(replica, "verify");
    if (vm_replica_chain(script, VM_REPLICA_NEXT_DISK, VM_REPLICA_DISK, &replica->facts.image_hash,
                         &chain))
        vm_replica_run_checksums(script, &chain, VM_REPLICA_TABLE, VM_REPLICA_NEXT_LIST, config);
}

static void try_compare_journal(struct vm_script *script)
{
    static vm_script_step *const steps[] = {compare_journal, NULL};
    vm_script_attempt(script, steps);
}

static void evaluate_journal(struct vm_script *script)
{
    struct vm_replica *replica = script->owner;

    if (script->caught.code != PPN_OK || replica->hashed.listed > 0)
        suspect(replica);
    else
        replica->sampled_until = replica->rescrub_at;
}

/* After a crash or failure, no stamp shows whether somebody changed the files meanwhile. A failover
 * must not wait hours for that to be ruled out, so only the journal's blocks are verified now. */
static void verify_replay(struct vm_script *script)
{
    static vm_script_step *const steps[] = {try_compare_journal, evaluate_journal, NULL};
    struct vm_replica *replica = script->owner;
    enum vm_journal journal = replica->facts.journal;
    if (replica->fresh_journal)
        return;

    replica->facts.replayed = true;
    replica->rescrub_at = ppn_after(os_now(script->loop), ppn_seconds(SCRUB_SETTLE_S));
    replica->checked_until = (struct ppn_instant){0};
    replica->facts.scrub_block = 0;

    if (journal == VM_JOURNAL_REPLACE || replica->facts.damage[0])
        suspect(replica);
    else if (journal == VM_JOURNAL_COMMIT || journal == VM_JOURNAL_SHRINK)
        vm_script_call(script, steps);
}

static void close_journal(struct vm_script *script)
{
    struct vm_replica *replica = script->owner;
    vm_replica_restamp(script);
    if (replica->facts.journal == VM_JOURNAL_REPLACE && replica->record.config.demand.encrypted)
        vm_shred_soon(replica->replicas);
    replica->facts.journal = VM_JOURNAL_NONE;
    replica->holdup[0] = 0;
    replica->fresh_journal = false;
    vm_replica_log_step(replica, "settle");
}

/* A move takes only a settled disk, so such a journal is a record that has lost its mark. A replay
 * would overwrite what the VM has written since. */
static bool is_journal_outdated(const struct vm_replica *replica)
{
    return replica->facts.journal == VM_JOURNAL_COMMIT &&
           (replica->is_vm || vm_replica_is_lent(replica));
}

void vm_replica_step_finish(struct vm_script *script)
{
    static vm_script_step *const steps[] = {
        vm_replica_step_save, begin_journal,        shrink,
        change_disk,          finish_files,         verify_replay,
        close_journal,        vm_replica_step_save, NULL};
    struct vm_replica *replica = script->owner;
    replica->unsaved |= replica->redo.is_journal;
    if (replica->facts.journal != VM_JOURNAL_NONE && !is_journal_outdated(replica))
        vm_script_call(script, steps);
}

/* ---- a journal in the redo log ---- */

static void append_record(struct vm_script *script)
{
    struct vm_replica *replica = script->owner;
    replica->redo.is_journal = true;
    vm_replica_work(script, vm_replica_work_append);
}

static void note_appended(struct vm_script *script)
{
    struct vm_replica *replica = script->owner;
    replica->redo = vm_replica_found(script)->redo;
    replica->unsaved = false;

    if (!replica->redo.is_journal) { /* state.json was written instead */
        note_saved(script);
        vm_script_return(script);
    }
}

static void finish_record(struct vm_script *script)
{
    vm_replica_log_step(script->owner, "sums");
    vm_replica_work(script, vm_replica_work_finish_record);
}

/* The mark has stored the new stamp, so state.json is written only if something else has changed. */
static void close_record(struct vm_script *script)
{
    struct vm_replica *replica = script->owner;
    bool unsaved = replica->unsaved;

    close_journal(script);
    replica->redo.is_journal = false;
    replica->unsaved = unsaved || replica->distrusted;
}

void vm_replica_step_finish_small(struct vm_script *script)
{
    static vm_script_step *const steps[] = {append_record,          note_appended, begin_journal,
                                            vm_replica_step_commit, finish_record, close_record,
                                            vm_replica_step_save,   NULL};
    vm_script_call(script, steps);
}

/* ---- failures ---- */

void vm_replica_set_damage(struct vm_replica *replica, const char *text)
{
    struct vm_replica_facts *facts = &replica->facts;
    char damage[sizeof(facts->damage)] = "";
    for (size_t i = 0; i < sizeof(damage) - 1 && text[i]; i++)
        damage[i] = (char)(text[i] >= ' ' && text[i] <= '~' ? text[i] : '?');
    if (!facts->damage[0])
        os_random_bytes(&facts->origin.point, sizeof(facts->origin.point));
    if (strcmp(damage, facts->damage) != 0)
        ppn_log(PPN_LOG_WARN, "copy-damaged", "vm=%s cause=\"%s\"", facts->name, damage);
    memcpy(facts->damage, damage, sizeof(damage));
    facts->scrubbed_unix_ms = 0;
    facts->scrub_block = 0;
    replica->suspect = replica->offered = false;
    replica->damaged_unix_ms = os_clock_wall().unix_ms;
    replica->checked_until = (struct ppn_instant){0};
    replica->unsaved = true;
}

static bool is_transient(enum ppn_error error)
{
    return error == PPN_ERROR_NO_SPACE || error == PPN_ERROR_NO_MEMORY || error == PPN_ERROR_BUSY ||
           error == PPN_ERROR_TIMEOUT || error == PPN_ERROR_READ_ONLY;
}

static void blame(struct vm_script *script)
{
    struct vm_replica *replica = script->owner;
    struct ppn_failure cause = script->failure, *failure = &script->failure;
    replica->fresh_journal = false;
    if (replica->facts.journal != VM_JOURNAL_NONE && is_transient(cause.code))
        (void)snprintf(replica->holdup, sizeof(replica->holdup),
                       "the last increment cannot be applied yet: %.200s", cause.text);
    if (is_transient(cause.code) || replica->blame == VM_BLAME_NOTHING)
        return;
    if (replica->blame == VM_BLAME_IMAGE) {
        const struct vm_replicas_config *config = &replica->replicas->config;
        if (config->image_ruined)
            config->image_ruined(config->context,
                                 &replica->received->record.config.demand.image_hash);
        (void)ppn_fail_with(failure, PPN_ERROR_CORRUPT, cause.advice,
                            "the VM's base image is damaged: %s", cause.text);
        return;
    }
    if (replica->blame == VM_BLAME_INCREMENT) {
        /* The cause may also be in the files below the increment. */
        replica->suspect |= !replica->facts.damage[0];
        (void)ppn_fail_with(failure,
                            cause.code == PPN_ERROR_VERSION ? cause.code : PPN_ERROR_INVALID,
                            cause.advice, "the increment is refused: %s", cause.text);
        return;
    }
    replica->retry_at = ppn_after(os_now(script->loop), ppn_seconds(DAMAGED_JOURNAL_RETRY_S));
    vm_replica_set_damage(replica, cause.text);
    (void)ppn_fail_with(
        failure, replica->blame == VM_BLAME_NO_CHECKSUMS ? PPN_ERROR_NOT_FOUND : PPN_ERROR_CORRUPT,
        cause.advice, "the replica is damaged: %s", cause.text);
}

vm_script_step *const vm_replica_undo[] = {blame, vm_replica_step_save, vm_replica_step_tidy, NULL};
