// SPDX-License-Identifier: ISC
#include "services/backup/create/backup.h"

#include <fcntl.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/json.h"
#include "lib/base/log.h"
#include "lib/base/step.h"
#include "lib/model/selftest_id.h"
#include "lib/os/os_clock.h"
#include "lib/os/os_file.h"
#include "node/pool/too_old.h"
#include "node/transfer/tunnel.h"
#include "node/vms/directory.h"
#include "pool/keys/keys_view.h"
#include "services/backup/create/backup_check.h"
#include "services/backup/create/backup_task.h"
#include "services/backup/create/backup_validate.h"
#include "services/backup/create/timeline.h"
#include "services/backup/destination/verify_record.h"
#include "services/backup/protection/append_only.h"
#include "services/backup/protection/protection.h"
#include "services/backup/state/flow.h"
#include "services/backup/state/suspicion.h"
#include "vm/json/vm_json.h"
#include "vm/json/vm_manifest.h"

_Static_assert((int)RESTIC_FORMAT == (int)VM_MANIFEST_NEWEST_VERSION, "one numbering");

enum {
    NEW_KEYS_S = 3, /* how long to wait for keys that were just changed on another machine */
    /* how long to wait until a new repository or VM is known here, also after a restart */
    KNOWN_S = 20,
    ROUNDS_MAX = 4 /* consecutive rounds without progress */
};

static const struct ppn_failure no_memory = {.code = PPN_ERROR_NO_MEMORY, .text = "out of memory"};

static void folder_of(const struct node_backups *backups, char path[static FILE_PATH])
{
    (void)snprintf(path, FILE_PATH, "%s/backup/job", backups->flows->pool->options.state_dir);
}

static void delete_files(const struct node_backups *backups)
{
    char folder[FILE_PATH];
    struct ppn_failure failure;
    folder_of(backups, folder);
    if (os_delete(folder, &failure) != PPN_OK)
        ppn_log(PPN_LOG_WARN, "backup-leftover", "%s", failure.text);
}

static void stop_work(struct node_backup *backup)
{
    node_restic_cancel(backup->job);
    node_pull_forget(backup->pull);
    node_backup_link_close(&backup->link);
    node_tunnel_close(backup->tunnel);
    if (backup->stream > 0)
        close(backup->stream);
    json_decref(backup->taken);
    backup->stream = 0;
    backup->lost.code = PPN_OK;
    backup->tunnel = NULL;
    backup->job = NULL;
    backup->pull = NULL;
    backup->taken = NULL;
}

/* A backup that has just yielded its turn needs no wake-up: it starts its step as soon as the step
 * is stored. */
static void wake(struct node_backup *backup)
{
    if (backup != NULL && !node_task_storing(backup->task))
        node_task_repeat(backup->task, ppn_ms(0));
}

static void close_backup(void *work)
{
    struct node_backup *backup = work, **at = &backup->backups->first;
    stop_work(backup);
    if (backup == *at) {
        delete_files(backup->backups);
        wake(backup->next);
    }
    while (*at != backup)
        at = &(*at)->next;
    *at = backup->next;
    sodium_memzero(&backup->repo, sizeof(backup->repo));
}

static void wait_or_fail(struct node_backup *backup, int64_t timeout_s,
                         const struct ppn_failure *failure)
{
    if (node_task_waited(backup->task, ppn_seconds(timeout_s)))
        node_backup_fail(backup, failure);
    else
        node_task_repeat(backup->task, ppn_ms(POLL_MS));
}

static bool has_parent(const struct node_backup *backup)
{
    return backup->parent.id[0] != '\0';
}

/* Later snapshots must get a higher sequence number than a partial parent, even if that parent
 * cannot be deleted. */
static void drop_parent(struct node_backup *backup)
{
    if (backup->parent.filled_bytes > 0)
        backup->made.sequence++;
    backup->furthest_bytes = 0;
    backup->parent = (struct restic_snapshot){0};
    backup->kind = VM_INCREMENT_FLAT;
}

/* Between two rounds, moves this backup behind all waiting ones. Returns false if none is
 * waiting. */
static bool yield_turn(struct node_backup *backup)
{
    struct node_backup *last = backup->next;
    if (last == NULL)
        return false;

    while (last->next != NULL)
        last = last->next;
    backup->backups->first = backup->next;
    backup->next = NULL;
    last->next = backup;

    delete_files(backup->backups);
    wake(backup->backups->first);
    return true;
}

/* Begins another round, which may succeed after a restart of the source, a move or a bad parent. */
static void try_again(struct node_backup *backup, const struct ppn_failure *cause, bool needs_full)
{
    struct ppn_failure failure = *cause;
    if (++backup->rounds == ROUNDS_MAX || (needs_full && !has_parent(backup))) {
        node_backup_fail(backup, &failure);
        return;
    }
    stop_work(backup);
    if (needs_full) {
        node_task_note(backup->task, "The last backup is damaged, so the whole disk is read.");
        drop_parent(backup);
    }
    node_task_go(backup->task, needs_full ? TAKE : yield_turn(backup) ? WAIT : FIND_PARENT);
}

/* ---- restic ---- */

static void on_progress(void *context, uint64_t done_bytes, uint64_t total_bytes)
{
    struct node_backup *backup = context;
    node_task_progress(backup->task, done_bytes, total_bytes);
    if (node_task_row(backup->task) != STORE || total_bytes == 0)
        return;
    if (backup->total_bytes == 0) {
        backup->began = os_now(backup->backups->flows->pool->loop);
        backup->began_bytes = done_bytes;
    }
    backup->done_bytes = done_bytes;
    backup->total_bytes = total_bytes;
}

/* The time left is estimated from the average speed, because the current speed says little about a
 * backup that takes days. */
static void go_to_store(struct node_backup *backup)
{
    struct ppn_instant now = os_now(backup->backups->flows->pool->loop);
    struct node_task_step step = {.row = STORE};
    char text[80];
    if (backup->parent.filled_bytes > 0 && backup->began_bytes < backup->done_bytes &&
        backup->done_bytes < backup->total_bytes) {
        double minutes = (double)ppn_to_ms(ppn_between(backup->began, now)) / 60000 *
                         (double)(backup->total_bytes - backup->done_bytes) /
                         (double)(backup->done_bytes - backup->began_bytes);
        (void)snprintf(text, sizeof(text), "Storing the disk, about %.0f %s left",
                       minutes < 120 ? minutes + 0.5 : minutes / 60, minutes < 120 ? "min" : "h");
        step.text = text;
    }
    node_task_step(backup->task, &step);
}

/* A backup inherits its parent's data without reading it, so a forged parent would corrupt all
 * later backups. In an append-only destination, the parent must therefore be the pool's latest
 * backup, or a slice of this task. */
static bool may_be_forged(const struct node_backup *backup)
{
    if (!has_parent(backup) || !node_is_append_only(backup->backups, &backup->repo))
        return false;

    const char *latest = node_latest_backup(backup->backups, backup->key, &backup->made.vm);
    return latest[0] != '\0' &&
           (backup->parent.complete ? strncmp(backup->parent.id, latest, strlen(latest)) != 0
                                    : backup->parent.sequence != backup->made.sequence);
}

/* A partial snapshot counts only if it was begun after the last complete one. */
static void choose_parent(struct node_backup *backup, const struct node_restic_result *result)
{
    struct restic_snapshot complete = {0}, partial = {0};
    uint64_t unfinished = 0;
    for (size_t i = 0; i < result->count; i++) {
        const struct restic_snapshot *snapshot = &result->snapshots[i];
        if (!ppn_request_id_equal(&snapshot->vm, &backup->made.vm) ||
            snapshot->format > RESTIC_FORMAT)
            continue;
        if (!snapshot->complete && snapshot->sequence > unfinished)
            unfinished = snapshot->sequence;
        if (snapshot->complete && snapshot->sequence >= complete.sequence)
            complete = *snapshot;
        else if (snapshot->filled_bytes > 0 && (snapshot->sequence == partial.sequence
                                                    ? snapshot->filled_bytes >= partial.filled_bytes
                                                    : snapshot->sequence > partial.sequence))
            partial = *snapshot;
    }
    backup->sweep |= unfinished > complete.sequence;
    backup->parent = partial.sequence > complete.sequence ? partial : complete;
    bool unknown = may_be_forged(backup);
    if (!unknown && backup->parent.filled_bytes > backup->furthest_bytes) {
        backup->furthest_bytes = backup->parent.filled_bytes;
        /* Progress resets the count of rounds, but `take` must still see that this is not the first
         * round. */
        backup->rounds = backup->rounds > 0 ? 1 : 0;
    }
    backup->made.sequence = backup->parent.sequence + (backup->parent.filled_bytes == 0);
    backup->kind = has_parent(backup) ? VM_INCREMENT_CHANGES : VM_INCREMENT_FLAT;
    if (unknown && backup->parent.complete && !backup->replaces)
        node_task_note(backup->task,
                       "The pool has no record of the last backup, so the whole disk is read.");
    if (unknown || (backup->replaces && backup->parent.complete))
        drop_parent(backup);
}

static void on_stored(struct node_backup *backup, const json_t *answer)
{
    struct restic_snapshot listed;
    if (!restic_snapshot_read(json_object_get(answer, "snapshot"), &listed)) {
        node_backup_fail(backup,
                         &PPN_FAILURE(PPN_ERROR_IO, "ppn-backup did not report a snapshot"));
        return;
    }

    backup->made = listed;
    backup->new_bytes = ppn_json_count(answer, "stored_bytes");
    node_append_only_after_backup(backup->backups, &backup->repo, backup->task,
                                  json_is_true(json_object_get(answer, "append_only")));
    if (!node_is_suspect(backup->backups, backup->key) &&
        !node_verify_has_loss(backup->backups, backup->key)) {
        node_backup_succeed(backup);
        return;
    }

    stop_work(backup);
    backup->furthest_bytes = 0;
    node_task_go(backup->task, CHECK);
}

/* ---- restic's steps ---- */

/* `ppn backup --new-keys` stores the keys on one machine, and the backup can start on another before
 * they have reached it. */
static void retry_if_keys_changed(void *work)
{
    struct node_backup *backup = work;
    struct restic_repository repo;
    bool is_known = node_repository_find(backup->backups, node_backup_location(backup->task), &repo,
                                         NULL) == PPN_OK;
    json_auto_t *refused = restic_repository_json(&backup->repo);
    json_auto_t *current = is_known ? restic_repository_json(&repo) : NULL;
    sodium_memzero(&repo, sizeof(repo));

    if (refused != NULL && current != NULL && !json_equal(refused, current))
        node_task_go(backup->task, WAIT);
    else
        node_backup_fail(backup, &backup->refusal);
}

static void on_restic(void *context, const struct node_restic_result *result,
                      const struct ppn_failure *failure)
{
    struct node_backup *backup = context;
    backup->job = NULL;
    if (failure != NULL && failure->code == PPN_ERROR_STALE) {
        try_again(backup, failure, true);
    } else if (failure != NULL && failure->code == PPN_ERROR_CONFLICT) {
        try_again(backup, failure, false);
    } else if (failure != NULL && failure->code == PPN_ERROR_CLOSED && backup->stream > 0) {
        try_again(backup, backup->lost.code != PPN_OK ? &backup->lost : failure, false);
    } else if (failure != NULL && failure->code == PPN_ERROR_UNAUTHORIZED &&
               node_task_row(backup->task) == FIND_PARENT) {
        backup->refusal = *failure;
        node_task_after(backup->task, ppn_seconds(NEW_KEYS_S), retry_if_keys_changed);
    } else if (failure != NULL) {
        node_backup_fail(backup, failure);
    } else if (node_task_row(backup->task) == STORE &&
               json_object_get(result->answer, "snapshot") != NULL) {
        on_stored(backup, result->answer);
    } else if (node_task_row(backup->task) == STORE) {
        /* A slice has ended. It counts as a failed round until find_parent has found its snapshot. */
        try_again(backup,
                  &PPN_FAILURE(PPN_ERROR_IO, "the destination does not list the new backup"),
                  false);
    } else {
        if (node_task_row(backup->task) == FIND_PARENT)
            choose_parent(backup, result);
        node_task_go(backup->task, TAKE);
    }
}

static void run_restic(struct node_backup *backup, json_t *order)
{
    struct node_restic_request request = {&backup->repo, backup, on_restic, on_progress,
                                          backup->stream};
    if (has_parent(backup) &&
        json_object_set_new(order, "parent", restic_snapshot_json(&backup->parent)) != 0) {
        json_decref(order);
        order = NULL;
    }
    if (node_destination_lacks_permission(backup->backups, &backup->repo))
        (void)json_object_set_new(order, "writes", json_true());
    backup->job = node_restic_order(backup->backups->restics, &request, order);
    if (backup->job == NULL)
        node_backup_fail(backup, &no_memory);
}

static bool is_local(const struct node_backup *backup)
{
    return ppn_node_id_equal(&backup->link.source, &backup->backups->flows->pool->identity.id);
}

/* Returns the pack's local path, or NULL if there is no pack. A path that another node sent is
 * never trusted. */
static const char *pack_of(const struct node_backup *backup)
{
    const json_t *named = json_object_get(backup->taken, "pack");
    return named == NULL || is_local(backup) ? json_string_value(named) : backup->pack_path;
}

/* The task waits for restic's other jobs in this step, because in a later step its stream would
 * time out while it waits. */
static void find_parent(void *work)
{
    run_restic(work, json_pack("{s:s, s:b}", "verb", "list", "in_turn", true));
}

static void read_checksums(void *work)
{
    struct node_backup *backup = work;
    run_restic(backup, json_pack("{s:s, s:s}", "verb", "sums", "output", backup->checksums_path));
}

/* Only the runner supplies the pool's settings, because the VM's machine may be rented. */
static void add_settings(const struct node_backup *backup)
{
    json_t *manifest = json_object_get(backup->taken, "manifest");
    (void)json_object_del(manifest, "settings");
    if (!ppn_is_selftest_id(&backup->made.vm))
        (void)json_object_set_new(manifest, "settings",
                                  backup->backups->settings_record(backup->backups, backup->task));
}

static void store(void *work)
{
    struct node_backup *backup = work;
    add_settings(backup);
    memset(backup->made.id, '0', RESTIC_ID_TEXT - 1);
    run_restic(backup, json_pack("{s:s, s:b, s:o, s:O, s:b, s:b, s:s*}", "verb", "store",
                                 "append_only", node_is_append_only(backup->backups, &backup->repo),
                                 "next", restic_snapshot_json(&backup->made), "manifest",
                                 json_object_get(backup->taken, "manifest"), "sweep",
                                 backup->sweep && backup->parent.filled_bytes == 0, "stream",
                                 backup->stream > 0, "pack", pack_of(backup)));
}

/* ---- the source ---- */

static void on_stream(void *context, int fd, const struct ppn_failure *failure)
{
    struct node_backup *backup = context;
    backup->stream = failure == NULL ? fcntl(fd, F_DUPFD_CLOEXEC, 1) : 0;
    if (backup->stream > 0)
        go_to_store(backup);
    else
        try_again(backup, failure != NULL ? failure : &no_memory, false);
}

/* A VM that has not changed sends no stream. */
static void open_stream(struct node_backup *backup)
{
    if (json_object_get(backup->taken, "stream") == NULL) {
        node_backup_link_close(&backup->link);
        node_task_go(backup->task, STORE);
        return;
    }

    struct node_tunnel_config config = {
        .key = node_backup_file_key(&backup->link.question.round, NODE_BACKUP_INCREMENT),
        .peer = backup->link.source,
        .timeout = ppn_seconds(NODE_BACKUP_TIMEOUT_S),
        .context = backup,
        .ready = on_stream};
    struct ppn_failure failure;
    if (node_tunnel_dial(backup->backups->flows->transfers, &config, &backup->tunnel, &failure))
        node_backup_fail(backup, &failure);
}

static void on_pulled(void *context, const struct ppn_failure *failure)
{
    struct node_backup *backup = context;
    backup->pull = NULL;
    if (failure == NULL)
        open_stream(backup);
    else if (failure->code == PPN_ERROR_NOT_FOUND || failure->code == PPN_ERROR_CONFLICT)
        try_again(backup, failure, false);
    else
        node_backup_fail(backup, failure);
}

static void on_pulling(void *context, const struct node_pull_progress *progress)
{
    on_progress(context, progress->done_bytes, progress->total_bytes);
}

static void fetch(void *work)
{
    struct node_backup *backup = work;
    struct ppn_failure failure;
    if (pack_of(backup) == NULL) {
        open_stream(backup);
        return;
    }
    struct node_pull_config config = {
        .key = node_backup_file_key(&backup->link.question.round, NODE_BACKUP_PACK),
        .from = backup->link.source,
        .path = backup->pack_path,
        .timeout = ppn_seconds(NODE_BACKUP_TIMEOUT_S),
        .use.work = PPN_WORK_BACKUP,
        .context = backup,
        .progress = on_pulling,
        .done = on_pulled};
    if (node_pull_start(backup->backups->flows->transfers, &config, &backup->pull, &failure)) {
        backup->pull = NULL;
        node_backup_fail(backup, &failure);
    }
}

/* Validates the source's answer, since a backup with a bad manifest could never be restored. */
static bool read_taken(struct node_backup *backup, const json_t *answer)
{
    static struct ppn_vm_config config;
    const char *point = json_string_value(json_object_get(answer, "point"));
    backup->taken = json_deep_copy(answer);
    json_t *manifest = json_object_get(backup->taken, "manifest");
    if (point == NULL || ppn_request_id_parse(point, &backup->made.point) != PPN_OK ||
        vm_config_from_json(json_object_get(manifest, "config"), &config, NULL) != PPN_OK)
        return false;
    if (node_backup_validate_config(backup->backups->flows, &backup->listed, &config) &&
        json_object_set_new(manifest, "config", vm_config_to_backup_json(&config)) != 0)
        return false;
    backup->made.format = (uint32_t)vm_manifest_version(&config);
    if (vm_manifest_contradiction(backup->made.format, &config) != NULL)
        return false;
    /* Without a stream the backup repeats its parent, which is correct only at the same point. */
    return json_object_get(answer, "stream") != NULL ||
           (backup->kind == VM_INCREMENT_CHANGES && backup->parent.complete &&
            ppn_request_id_equal(&backup->made.point, &backup->parent.point));
}

/* After a reboot, other machines send this machine no encrypted VM until it has shown that it is at
 * home. */
static bool is_too_early(const struct node_backup *backup, const struct ppn_failure *failure)
{
    return node_task_row(backup->task) == TAKE && failure->advice.cause == PPN_CAUSE_NOT_HOME_YET &&
           !node_task_waited(backup->task, ppn_seconds(NODE_BACKUP_TIMEOUT_S));
}

static void on_news(void *context, const json_t *answer, const struct ppn_failure *failure)
{
    struct node_backup *backup = context;
    const char *state = json_string_value(json_object_get(answer, "state"));
    const json_t *stream = json_object_get(answer, "stream");
    const char *accepted = json_string_value(json_object_get(answer, "accepted"));
    if (accepted != NULL)
        node_task_note(backup->task, "Accepted the damage in %.128s.", accepted);
    /* While the step is being stored, ignore the answer: the next poll repeats it. */
    if (node_task_storing(backup->task)) {
        node_rpc_repeat(&backup->link.call, ppn_ms(POLL_MS));
    } else if (failure != NULL && backup->stream > 0) {
        /* ppn-backup may already have read the entire stream. If it has not, it fails, and this
         * failure is reported as the cause. */
        backup->lost = *failure;
        node_backup_link_close(&backup->link);
        node_tunnel_close(backup->tunnel);
        backup->tunnel = NULL;
    } else if (failure != NULL && is_too_early(backup, failure)) {
        node_backup_link_close(&backup->link);
        node_task_repeat(backup->task, ppn_seconds(1));
    } else if (failure != NULL) {
        if (failure->code == PPN_ERROR_STALE || failure->code == PPN_ERROR_NOT_FOUND)
            try_again(backup, failure, false);
        else
            node_backup_fail(backup, failure);
    } else if (strcmp(state, "unknown-point") == 0 && backup->kind == VM_INCREMENT_CHANGES) {
        node_backup_link_close(&backup->link);
        backup->kind = VM_INCREMENT_DIFFERENCES;
        node_task_go(backup->task, CHECKSUMS);
    } else if (strcmp(state, "ready") == 0 && read_taken(backup, answer)) {
        if (is_local(backup) && stream != NULL)
            on_stream(backup, (int)json_integer_value(stream), NULL);
        else
            node_task_go(backup->task, is_local(backup) ? STORE : FETCH);
    } else {
        node_backup_fail(
            backup, &PPN_FAILURE(PPN_ERROR_INVALID, "the VM's machine sent an invalid answer"));
    }
}

static bool is_off(const struct node_pool *pool, const struct ppn_node_id *node)
{
    struct gossip_member member;
    return !ppn_node_id_equal(node, &pool->identity.id) &&
           node_gossip_member(pool, node, &member) == PPN_OK &&
           (member.state == GOSSIP_DEAD || member.state == GOSSIP_UNREACHABLE);
}

/* "ppn encrypt" has changed every block, so there is nothing to compare. */
static void drop_plain_parent(struct node_backup *backup, const struct node_vm *vm)
{
    if (!vm->info.config.demand.encrypted || !has_parent(backup) ||
        restic_format_encrypted(backup->parent.format))
        return;
    node_task_note(backup->task,
                   "The VM is now encrypted, so its whole disk is stored. Its earlier backups can "
                   "still be opened with only the destination's password.");
    drop_parent(backup);
}

/* Returns false if the step will be repeated, or the backup has failed. A daemon that has just
 * started waits until it has heard from the source. */
static bool await_source(struct node_backup *backup, const struct ppn_node_id *source)
{
    const struct node_pool *pool = backup->backups->flows->pool;
    char scratch[PPN_FINGERPRINT_TEXT];
    const char *name = node_member_name(pool, source, scratch);
    struct ppn_profile profile;
    struct ppn_failure failure;
    /* Only the first round fails early if the source is off. In a later round the source may just
     * be restarting. */
    bool off = backup->rounds == 0 && is_off(pool, source);
    if (off || !node_profile_by_id(pool, source, &profile)) {
        (void)ppn_fail_with(&failure, PPN_ERROR_TIMEOUT, PPN_NEXT(LIST_NODES),
                            "its machine %s is off; see {next}", name);
        wait_or_fail(backup, off ? KNOWN_S : NODE_BACKUP_TIMEOUT_S, &failure);
        return false;
    }
    if (node_check_release(pool, source, &failure) != PPN_OK) {
        node_backup_fail(backup, &failure);
        return false;
    }
    return true;
}

static void take(void *work)
{
    struct node_backup *backup = work;
    const struct node_flows *flows = backup->backups->flows;
    struct ppn_failure failure = {.code = PPN_ERROR_NOT_FOUND, .text = "the VM no longer exists"};
    struct node_vm vm;
    if (node_vm_by_id(flows->directory, &backup->made.vm, &vm) != PPN_OK) {
        wait_or_fail(backup, KNOWN_S, &failure);
        return;
    }
    if (!await_source(backup, &vm.node))
        return;
    drop_plain_parent(backup, &vm);
    struct node_backup_question question = {.kind = backup->kind,
                                            .point = backup->parent.point,
                                            .filled_bytes = backup->parent.filled_bytes};
    const char *checksums_path =
        backup->kind == VM_INCREMENT_DIFFERENCES ? backup->checksums_path : NULL;
    /* The time is read before the source acts, so the data is never older than its date. */
    backup->made.unix_ms = os_clock_wall().unix_ms;
    backup->made.origin = node_timeline_origin(flows, &backup->made.vm);
    backup->listed = vm;
    node_backup_name(flows->pool, &vm, backup->made.name);
    question.accept_damage =
        json_is_true(json_object_get(node_task_state(backup->task), "accept_damage"));
    restic_repository_key(backup->repo.location.text, question.repo);
    if (node_backup_link_open(&backup->link, &vm.node, &backup->made.vm, &question, checksums_path,
                              &failure))
        node_backup_fail(backup, &failure);
}

/* ---- the task ---- */

static void begin_work(void *work)
{
    struct node_backup *backup = work;
    struct node_backups *backups = backup->backups;
    const struct node_pool *pool = backups->flows->pool;
    struct ppn_failure failure;
    char folder[FILE_PATH];
    if (backup != backups->first)
        return;
    if (node_repository_find(backups, node_backup_location(backup->task), &backup->repo,
                             &failure) != PPN_OK ||
        node_repository_check_runner(pool, &backup->repo, &pool->identity.id, &failure) != PPN_OK) {
        wait_or_fail(backup, KNOWN_S, &failure);
        return;
    }
    folder_of(backups, folder);
    (void)snprintf(backup->pack_path, FILE_PATH, "%.*s/pack", FILE_PATH - 16, folder);
    (void)snprintf(backup->checksums_path, FILE_PATH, "%.*s/sums", FILE_PATH - 16, folder);
    backup->made.pool = pool->network;
    restic_repository_key(backup->repo.location.text, backup->key);
    if (os_directory_make_all(folder, 0700, &failure) != PPN_OK)
        node_backup_fail(backup, &failure);
    else
        node_task_go(backup->task, FIND_PARENT);
}

static const struct node_step_row steps[STEPS] = {
    [WAIT] = {"wait", "Waiting for its turn", .run = begin_work},
    [FIND_PARENT] = {"look", "Looking for the last backup", .run = find_parent},
    [CHECKSUMS] = {"sums", "Reading its checksums", .run = read_checksums},
    [TAKE] = {"take", "Collecting the changes", .run = take},
    [FETCH] = {"fetch", "Fetching the changes", .run = fetch},
    [STORE] = {"store", "Storing the changes", .run = store},
    [CHECK] = {"check", "Checking for damage", .run = node_backup_check},
};

/* Only the first backup in the queue runs. close_backup wakes the next one. */
static bool open_backup(void *work, struct node_task *task, void *context)
{
    struct node_backups *backups = context;
    struct node_backup *backup = work, **last = &backups->first;
    backup->backups = backups;
    backup->task = task;
    backup->link = (struct node_backup_link){.flows = backups->flows,
                                             .sources = backups->sources,
                                             .context = backup,
                                             .on_update = on_news};
    while (*last != NULL)
        last = &(*last)->next;
    *last = backup;
    node_task_rewind(task, WAIT);
    if (ppn_request_id_parse(node_task_state_text(task, "vm"), &backup->made.vm) == PPN_OK)
        return backup == backups->first;
    node_backup_fail(backup, &PPN_FAILURE(PPN_ERROR_CORRUPT, "the task's stored state is damaged"));
    return false;
}

static void cancel_backup(void *work)
{
    node_backup_fail(work, &(struct ppn_failure){.code = PPN_ERROR_CANCELLED});
}

static const struct node_task_kind kind = {.name = NODE_BACKUP_KIND,
                                           .version = 1,
                                           .steps = steps,
                                           .step_count = STEPS,
                                           .work_size = sizeof(struct node_backup),
                                           .open_work = open_backup,
                                           .on_failure = node_backup_fail,
                                           .on_cancel = cancel_backup,
                                           .close_work = close_backup};

void node_backup_task_register(struct node_backups *backups)
{
    delete_files(backups);
    node_tasks_register(backups->flows->tasks, &kind, backups);
}

void node_backup_describe(const struct ppn_request_id *vm, const char *name,
                          const struct restic_repository *repo, struct node_task_request *request)
{
    char id[PPN_UUID_TEXT];
    ppn_request_id_text(vm, id);
    request->kind = &kind;
    request->vm = (struct ppn_request_id){0};
    request->subject = name;
    request->step = (struct node_task_step){
        .row = WAIT, .state = json_pack("{s:s, s:s}", "vm", id, "place", repo->location.text)};
}

bool node_backups_storing(const struct node_backups *backups)
{
    return backups->first != NULL && node_task_row(backups->first->task) != CHECK;
}

bool node_backups_slicing(const struct node_backups *backups)
{
    for (const struct node_backup *backup = backups->first; backup != NULL; backup = backup->next)
        if (backup->furthest_bytes > 0)
            return true;
    return false;
}

bool node_backups_queued(const struct node_backups *backups, const struct ppn_request_id *vm,
                         const char *location)
{
    for (const struct node_backup *backup = backups->first; backup != NULL; backup = backup->next)
        if (ppn_request_id_equal(&backup->made.vm, vm) &&
            strcmp(node_backup_location(backup->task), location) == 0)
            return true;
    return false;
}
