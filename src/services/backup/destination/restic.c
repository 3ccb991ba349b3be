// SPDX-License-Identifier: ISC
#include "services/backup/destination/restic.h"

#include <fcntl.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/queue.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/advice_json.h"
#include "lib/base/json.h"
#include "lib/base/step.h"
#include "lib/os/os_child.h"
#include "lib/os/os_file.h"
#include "lib/os/os_process.h"
#include "node/api/rpc.h"
#include "node/keys/sealing.h"
#include "services/backup/destination/remote_job.h"
#include "services/backup/restic/restic_order.h"
#include "services/backup/restic/restic_pieces.h"
#include "services/backup/secrets/secrets.h"
#include "services/backup/state/folder_host.h"
#include "services/backup/state/suspicion.h"
#include "vm/json/vm_json.h"

enum {
    JOBS_MAX = 1024,
    PROGRESS_MS = 500,
    KEY_POLL_MS = 100,
    OOM_SCORE = 900, /* the kernel kills restic before any guest */
    ANSWER_MAX = RESTIC_SNAPSHOTS_MAX * 2 * RESTIC_TAGS_TEXT
};

enum queue { MAIN, LIGHT, RESTORES, OVERLAYS, CHECKS, PROTECTION, UNQUEUED, QUEUES };
static const unsigned running_max[QUEUES] = {[MAIN] = 1,           [LIGHT] = 2,  [RESTORES] = 2,
                                             [OVERLAYS] = 1,       [CHECKS] = 1, [PROTECTION] = 1,
                                             [UNQUEUED] = JOBS_MAX};

static const struct ppn_failure no_memory = {.code = PPN_ERROR_NO_MEMORY, .text = "out of memory"};

struct node_restics {
    const struct node_flows *flows;
    const struct node_pool *pool;
    struct node_restic_observer observer;
    TAILQ_HEAD(, node_restic) jobs;
    struct os_timer timer;
    char work[OS_PATH_MAX];
};

struct node_restic {
    TAILQ_ENTRY(node_restic) link;
    struct node_restics *restics;
    struct node_restic_request request;
    json_t *order;
    struct os_space_use use; /* how the files of a fetch use disk space */
    enum queue queue;
    bool is_view;
    struct os_child *child;
    int progress, stream;
    off_t damage_size; /* the progress file's size when damage was last read from it, or 0 */
    struct os_timer progress_timer;
    struct node_remote_job *remote; /* a remote job has a child only for its tunnel */
};

static bool has_verb(const struct node_restic *job, const char *verb)
{
    return strcmp(ppn_json_text(job->order, "verb"), verb) == 0;
}

static void key_of(const struct node_restic *job, char key[static RESTIC_REPOSITORY_KEY_TEXT])
{
    restic_repository_key(ppn_json_text(json_object_get(job->order, "place"), "location"), key);
}

static void report_damage(const struct node_restic *job, const json_t *suspects,
                          enum sighting_source source)
{
    const json_t *parent = json_object_get(job->order, "parent");
    char key[RESTIC_REPOSITORY_KEY_TEXT];
    struct damage_sighting sighting = {
        key, parent != NULL ? ppn_json_text(parent, "id") : ppn_json_text(job->order, "snapshot"),
        suspects, has_verb(job, "verify") ? SIGHTED_BY_VERIFICATION : source};

    /* Damage in a view says nothing about the destination's current state, and nobody could repair
     * it. */
    key_of(job, key);
    if (!job->is_view)
        node_suspicion_raise(job->restics->flows->backups, &sighting);
}

/* Passes on what restic_report_damage has written. A light job's damage counts only after the job
 * has been repeated from the queue. */
static void poll_damage(struct node_restic *job)
{
    char text[RESTIC_SUSPECTS_MAX * 2 * RESTIC_ID_TEXT];
    struct stat about;
    if (job->progress < 0 || job->queue == LIGHT || fstat(job->progress, &about) != 0 ||
        about.st_size <= RESTIC_DAMAGE_OFFSET || about.st_size == job->damage_size)
        return;

    ssize_t size = pread(job->progress, text, sizeof(text), RESTIC_DAMAGE_OFFSET);
    json_auto_t *suspects =
        size > 0 ? json_loadb(text, (size_t)size, JSON_DISABLE_EOF_CHECK, NULL) : NULL;
    if (suspects == NULL)
        return;

    job->damage_size = about.st_size;
    report_damage(job, suspects, SIGHTED_BY_READER);
}

/* `error` is that of the answer. STALE means that a backup could not use its parent. */
static void report_answer(struct node_restic *job, const json_t *answer, enum ppn_error error)
{
    /* These two use the escrow, which is a repository of its own. */
    if (has_verb(job, "deposit") || has_verb(job, "boxes"))
        return;

    poll_damage(job);
    if (error == PPN_ERROR_STALE && json_object_get(job->order, "parent") != NULL)
        report_damage(job, NULL, SIGHTED_BY_BACKUP);
    else if (job->damage_size == 0 &&
             (error == PPN_ERROR_CORRUPT || json_object_get(answer, "damage") != NULL))
        report_damage(job, json_object_get(answer, "suspects"),
                      has_verb(job, "store") ? SIGHTED_BY_BACKUP : SIGHTED_BY_READER);
    else if (job->damage_size == 0 && json_object_get(answer, "damaged_snapshots") != NULL &&
             json_object_get(answer, "suspects") != NULL)
        report_damage(job, json_object_get(answer, "suspects"), SIGHTED_BY_LISTING);
}

static void stop_child(struct node_restic *job)
{
    poll_damage(job);
    os_child_kill(job->child);
    os_timer_stop(&job->progress_timer);
    if (job->progress >= 0)
        close(job->progress);
    if (job->stream >= 0)
        close(job->stream);
    job->child = NULL;
    job->progress = job->stream = -1;
}

static void free_job(struct node_restics *restics, struct node_restic *job)
{
    TAILQ_REMOVE(&restics->jobs, job, link);
    os_timer_after(&restics->timer, ppn_ms(0));
    stop_child(job);
    node_remote_job_close(job->remote);
    json_decref(job->order);
    free(job);
}

void node_restic_cancel(struct node_restic *job)
{
    if (job != NULL)
        free_job(job->restics, job);
}

static void finish(struct node_restic *job, const struct node_restic_result *result,
                   const struct ppn_failure *failure)
{
    struct node_restic_request request = job->request;
    free_job(job->restics, job);
    request.done(request.context, failure == NULL ? result : NULL, failure);
}

static enum ppn_error read_manifest(const json_t *object, struct vm_manifest *manifest,
                                    struct ppn_failure *failure)
{
    struct ppn_failure cause;
    memset(manifest, 0, sizeof(*manifest));
    if (vm_config_from_json(json_object_get(object, "config"), &manifest->config, &cause) != PPN_OK)
        return ppn_fail_with(failure, PPN_ERROR_CORRUPT, cause.advice,
                             "the manifest of the backup is damaged: %.160s", cause.text);
    json_int_t disk_bytes = json_integer_value(json_object_get(object, "disk_bytes"));
    if (disk_bytes <= 0)
        return ppn_fail(failure, PPN_ERROR_CORRUPT, "the manifest of the backup has no disk");
    const char *wrong = vm_manifest_contradiction(
        json_integer_value(json_object_get(object, "version")), &manifest->config);
    if (wrong != NULL)
        return ppn_fail(failure, PPN_ERROR_CORRUPT, "the manifest of the backup is damaged: %s",
                        wrong);
    manifest->no_cloud_init = json_is_true(json_object_get(object, "no_cloud_init"));
    /* With encryption or data disks, disk_bytes is not the size of the system disk. */
    if (!manifest->config.demand.encrypted && !ppn_demand_has_data_disks(&manifest->config.demand))
        manifest->config.demand.disk_bytes = (uint64_t)disk_bytes;
    return PPN_OK;
}

/* Removes the firmware files that the backup does not contain. */
static enum ppn_error take_files(const json_t *order, const json_t *answer,
                                 struct ppn_failure *failure)
{
    enum ppn_error error = PPN_OK;
    for (enum vm_firmware_state which = 0; error == PPN_OK && which < VM_FIRMWARE_STATES; which++) {
        const char *name = vm_firmware_state_kind(which)->name;
        const char *path = json_string_value(json_object_get(order, name));
        if (path != NULL && !json_is_true(json_object_get(answer, name)))
            error = os_file_remove(path, failure);
    }
    return error;
}

/* Queues a light job as a normal one, since a concurrent prune may have moved what it read. */
static void wait_for_turn(struct node_restic *job)
{
    TAILQ_REMOVE(&job->restics->jobs, job, link);
    TAILQ_INSERT_TAIL(&job->restics->jobs, job, link);
    stop_child(job);
    job->queue = MAIN;
    os_timer_after(&job->restics->timer, ppn_ms(0));
}

static void take_answer(struct node_restic *job, const json_t *answer)
{
    static struct vm_manifest manifest;
    const json_t *list = json_object_get(answer, "snapshots");
    bool described = json_object_get(job->order, "snapshot") != NULL;
    struct restic_snapshot *snapshots = calloc(json_array_size(list) + 1, sizeof(*snapshots));
    struct node_restic_result result = {answer, snapshots, 0, described ? &manifest : NULL};
    struct ppn_failure failure = no_memory;
    for (size_t i = 0; snapshots != NULL && i < json_array_size(list); i++)
        result.count += restic_snapshot_read(json_array_get(list, i), &snapshots[result.count]);
    bool failed = snapshots == NULL || ppn_failure_read(answer, "error", "text", &failure) ||
                  (described && read_manifest(json_object_get(answer, "manifest"), &manifest,
                                              &failure) != PPN_OK) ||
                  take_files(job->order, answer, &failure) != PPN_OK;
    if (failed && failure.code == PPN_ERROR_CORRUPT && described && job->queue == LIGHT) {
        wait_for_turn(job);
    } else if (failed && failure.code == PPN_ERROR_CLOSED && job->remote != NULL &&
               job->stream >= 0) {
        stop_child(job);
        node_remote_job_hang_up(job->remote);
    } else {
        report_answer(job, answer, failed ? failure.code : PPN_OK);
        const struct node_restic_observer *observer = &job->restics->observer;
        if (job->remote == NULL && observer->ended != NULL)
            observer->ended(observer->context, job->order, &result, failed ? &failure : NULL);
        finish(job, &result, failed ? &failure : NULL);
    }
    free(snapshots);
}

static void on_end(void *context, const struct os_child_result *result)
{
    struct node_restic *job = context;
    struct ppn_failure failure;
    json_t *answer = os_child_ok(result)
                         ? json_loadb((const char *)result->out.data, result->out.size, 0, NULL)
                         : NULL;
    job->child = NULL;
    if (answer != NULL) {
        take_answer(job, answer);
        json_decref(answer);
        return;
    }
    (void)ppn_fail(&failure, PPN_ERROR_IO, "ppn-backup failed on %s: %s", job->restics->pool->name,
                   result->text[0] != '\0' ? result->text : "it gave no answer");
    finish(job, NULL, &failure);
}

/* This is added at the launch, because the reservations change while a job waits in its queue. */
static void add_space_use(struct node_restic *job)
{
    uint64_t all = os_space_at(job->restics->work).reserved_bytes;
    uint64_t others = job->use.for_vm ? job->use.reserved_bytes : all;

    (void)json_object_set_new(job->order, "space",
                              json_pack("{s:i, s:I, s:I}", "work", (int)job->use.work, "others",
                                        (json_int_t)others, "all", (json_int_t)all));
}

/* Returns a memory file, or -1. With the pool's settings, an order can exceed OS_CHILD_STDIN_MAX. */
static int write_order(const json_t *order)
{
    char *text = json_dumps(order, JSON_COMPACT);
    if (text == NULL)
        return -1;

    size_t size = strlen(text);
    int fd = memfd_create("order", MFD_CLOEXEC);
    if (fd >= 0 && pwrite(fd, text, size, 0) != (ssize_t)size)
        os_close(&fd);

    sodium_memzero(text, size);
    free(text);
    return fd;
}

static enum ppn_error spawn(struct node_restic *job, struct ppn_failure *failure)
{
    char program[OS_PROGRAM_MAX], path[OS_PATH_MAX];
    const char *search = getenv("PATH");
    os_process_helper("ppn-backup", PPN_HELPERS_FROM_SBIN, program);
    (void)snprintf(path, sizeof(path), "PATH=%s", search != NULL ? search : "/usr/bin");
    if (!os_file_exists(program))
        return ppn_fail(failure, PPN_ERROR_UNSUPPORTED, "ppn-backup is missing; install PPN again");
    if (os_directory_make_all(job->restics->work, 0700, failure) != PPN_OK)
        return failure->code;
    job->progress = memfd_create("progress", MFD_CLOEXEC);
    add_space_use(job);
    int input = job->progress >= 0 ? write_order(job->order) : -1;
    if (input < 0)
        return ppn_fail(failure, no_memory.code, "%s", no_memory.text);
    struct os_child_config child = {.argv = (const char *const[]){program, NULL},
                                    .environment = (const char *const[]){path, NULL},
                                    .output_max = ANSWER_MAX,
                                    .fds = {{input, STDIN_FILENO},
                                            {job->progress, RESTIC_PROGRESS_FD},
                                            {job->stream, RESTIC_STREAM_FD}},
                                    .fd_count = job->stream >= 0 ? 3 : 2,
                                    .no_new_privileges = true,
                                    .ends_with_us = true,
                                    .oom_score_adj = OOM_SCORE};
    if (job->remote != NULL && job->request.stream > 0)
        child.fds[child.fd_count++] = (struct os_child_fd){job->request.stream, RESTIC_READER_FD};
    enum ppn_error error =
        os_child_spawn(job->restics->pool->loop, &child, on_end, job, &job->child, failure);
    os_close(&input);
    os_timer_after(&job->progress_timer, ppn_ms(PROGRESS_MS));
    return error;
}

static void report_progress(void *context)
{
    struct node_restic *job = context;
    uint64_t bytes[2];
    os_timer_after(&job->progress_timer, ppn_ms(PROGRESS_MS));
    poll_damage(job);
    if (job->request.progress != NULL &&
        pread(job->progress, bytes, sizeof(bytes), 0) == (ssize_t)sizeof(bytes) && bytes[1] > 0)
        job->request.progress(job->request.context, bytes[0], bytes[1]);
}

/* A deletion is checked again when it starts, because the job ahead of it may have found damage. */
static enum ppn_error check_deletion(const struct node_restic *job, struct ppn_failure *failure)
{
    char key[RESTIC_REPOSITORY_KEY_TEXT];

    key_of(job, key);
    if (has_verb(job, "run") && node_is_suspect(job->restics->flows->backups, key))
        return ppn_fail_with(failure, PPN_ERROR_BUSY, PPN_NEXT(VERIFY_BACKUPS),
                             "nothing is deleted while the destination's backups are suspect. "
                             "Check them with {next}");
    return PPN_OK;
}

/* Starts the jobs whose turn has come. It makes at most one callback, which may change the list. */
static void start_queued(void *context)
{
    struct node_restics *restics = context;
    struct ppn_failure failure;
    unsigned running[QUEUES] = {0};
    struct node_restic *job;
    TAILQ_FOREACH (job, &restics->jobs, link) {
        if (job->remote != NULL || running[job->queue]++ >= running_max[job->queue])
            continue;
        if (job->child != NULL)
            continue;

        enum ppn_error error = node_secrets_complete(
            restics->flows->backups, json_object_get(job->order, "place"), &failure);
        if (error == PPN_ERROR_BUSY) {
            os_timer_after(&restics->timer, ppn_ms(KEY_POLL_MS));
        } else if (error != PPN_OK || check_deletion(job, &failure) != PPN_OK ||
                   spawn(job, &failure) != PPN_OK) {
            finish(job, NULL, &failure);
            return;
        }
    }
}

static void on_remote_done(void *context, const json_t *answer, const struct ppn_failure *failure)
{
    if (failure != NULL)
        finish(context, NULL, failure);
    else
        take_answer(context, answer);
}

static void on_remote_progress(void *context, uint64_t done_bytes, uint64_t total_bytes)
{
    const struct node_restic_request *request = &((struct node_restic *)context)->request;
    if (request->progress != NULL)
        request->progress(request->context, done_bytes, total_bytes);
}

/* ppn-backup needs a blocking socket. */
static bool take_stream(struct node_restic *job, int fd)
{
    job->stream = fcntl(fd, F_DUPFD_CLOEXEC, 0);
    return job->stream >= 0 && fcntl(job->stream, F_SETFL, 0) == 0;
}

/* This job skips the queue. Otherwise two machines that restore from each other would wait
 * forever. */
static void unpack(void *context, int fd)
{
    struct node_restic *job = context;
    struct ppn_failure failure = no_memory;
    const char *verb = job->request.stream > 0 ? "forward" : "unpack";
    stop_child(job);
    if (fd >= 0 && (json_object_set_new(job->order, "verb", json_string(verb)) != 0 ||
                    !take_stream(job, fd) || spawn(job, &failure) != PPN_OK))
        finish(job, NULL, &failure);
}

/* The callers limit the number of served disks. */
static enum queue queue_of(const json_t *order)
{
    static const struct {
        const char *verb;
        enum queue queue;
    } rows[] = {
        {"list", LIGHT},     {"prepare", LIGHT},         {"boxes", LIGHT},   {"deposit", LIGHT},
        {"describe", LIGHT}, {"fetch", RESTORES},        {"dump", RESTORES}, {"check", CHECKS},
        {"serve", UNQUEUED}, {"protection", PROTECTION}, {"uploads", LIGHT}};

    if (json_is_true(json_object_get(order, "overlay")))
        return OVERLAYS;
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++)
        if (strcmp(rows[i].verb, ppn_json_text(order, "verb")) == 0 &&
            json_object_get(order, "in_turn") == NULL)
            return rows[i].queue;
    return MAIN;
}

struct node_restic *node_restic_order(struct node_restics *restics,
                                      const struct node_restic_request *request, json_t *order)
{
    const char *verb = json_string_value(json_object_get(order, "verb"));
    struct node_restic *job;
    size_t count = 0;
    TAILQ_FOREACH (job, &restics->jobs, link)
        count++;
    job = verb != NULL && count < JOBS_MAX ? calloc(1, sizeof(*job)) : NULL;
    if (job == NULL ||
        json_object_set_new(order, "place", restic_repository_json(request->repo)) != 0 ||
        json_object_set_new(order, "node", json_string(restics->pool->name)) != 0 ||
        json_object_set_new(order, "sealed",
                            json_boolean(node_sealing_confirmed(restics->flows->keys) ||
                                         node_sealing_lost(restics->flows->keys))) != 0 ||
        json_object_set_new(order, "work", json_string(restics->work)) != 0) {
        json_decref(order);
        free(job);
        return NULL;
    }
    *job = (struct node_restic){.restics = restics,
                                .request = *request,
                                .order = order,
                                .queue = queue_of(order),
                                .is_view = restic_location_is_view(&request->repo->location),
                                .progress = -1,
                                .stream = -1};
    job->request.repo = NULL;
    if (restics->observer.begins != NULL)
        restics->observer.begins(restics->observer.context, order);
    os_timer_init(&job->progress_timer, restics->pool->loop, report_progress, job);
    TAILQ_INSERT_TAIL(&restics->jobs, job, link);
    os_timer_after(&restics->timer, ppn_ms(0));
    if (request->stream <= 0 || take_stream(job, request->stream))
        return job;
    free_job(restics, job);
    return NULL;
}

/* Turns a job that has not begun into a remote job, if the folder is another machine's. */
static struct node_restic *run_remotely(struct node_restic *job,
                                        const struct restic_repository *repo)
{
    if (job == NULL || repo->location.kind != RESTIC_FOLDER ||
        node_repository_is_on(job->restics->pool, repo, &job->restics->pool->identity.id))
        return job;
    job->queue = UNQUEUED;
    job->remote =
        node_remote_job_open(&(struct node_remote_job_config){.flows = job->restics->flows,
                                                              .repo = repo,
                                                              .order = job->order,
                                                              .answer_max = ANSWER_MAX,
                                                              .context = job,
                                                              .unpack = unpack,
                                                              .progress = on_remote_progress,
                                                              .done = on_remote_done});
    if (job->remote != NULL)
        return job;
    node_restic_cancel(job);
    return NULL;
}

struct node_restic *node_restic_list(struct node_restics *restics,
                                     const struct node_restic_request *request)
{
    json_t *order = json_pack("{s:s}", "verb", "list");
    return run_remotely(node_restic_order(restics, request, order), request->repo);
}

struct node_restic *node_restic_run(struct node_restics *restics,
                                    const struct node_restic_request *request,
                                    const char *const *arguments)
{
    json_t *list = json_array();
    for (; *arguments != NULL; arguments++) {
        if (json_array_append_new(list, json_string(*arguments)) != 0) {
            json_decref(list);
            return NULL;
        }
    }
    return node_restic_order(restics, request,
                             json_pack("{s:s, s:o}", "verb", "run", "arguments", list));
}

static struct node_restic *fetch(struct node_restics *restics,
                                 const struct node_restic_request *request, const char *snapshot,
                                 const char *directory, struct os_space_use use, const char *flag)
{
    json_t *order = json_pack("{s:s, s:s, s:s++}", "verb", "fetch", "snapshot", snapshot, "disk",
                              directory, "/", vm_manifest_file_name(VM_MANIFEST_DISK));
    for (enum vm_firmware_state which = 0; which < VM_FIRMWARE_STATES; which++) {
        const char *name = vm_firmware_state_kind(which)->name;
        (void)json_object_set_new(order, name, json_pack("s++", directory, "/", name));
    }
    if (flag != NULL)
        (void)json_object_set_new(order, flag, json_true());

    struct node_restic *job = node_restic_order(restics, request, order);
    if (job != NULL)
        job->use = use;
    return run_remotely(job, request->repo);
}

struct node_restic *node_restic_fetch(struct node_restics *restics,
                                      const struct node_restic_request *request,
                                      const char *snapshot, const char *directory,
                                      struct os_space_use use)
{
    return fetch(restics, request, snapshot, directory, use, NULL);
}

struct node_restic *node_restic_salvage(struct node_restics *restics,
                                        const struct node_restic_request *request,
                                        const char *snapshot, const char *directory,
                                        struct os_space_use use)
{
    return fetch(restics, request, snapshot, directory, use, "accept_damage");
}

struct node_restic *node_restic_fetch_overlay(struct node_restics *restics,
                                              const struct node_restic_request *request,
                                              const char *snapshot, const char *directory)
{
    return fetch(restics, request, snapshot, directory,
                 (struct os_space_use){.work = PPN_WORK_BACKUP}, "overlay");
}

struct node_restic *node_restic_check(struct node_restics *restics,
                                      const struct node_restic_request *request,
                                      const char *snapshot, uint64_t done_bytes)
{
    json_t *order = json_pack("{s:s, s:s, s:I}", "verb", "check", "snapshot", snapshot,
                              "skip_pieces", (json_int_t)(done_bytes >> RESTIC_PIECE_BITS));
    return run_remotely(node_restic_order(restics, request, order), request->repo);
}

struct node_restic *node_restic_describe(struct node_restics *restics,
                                         const struct node_restic_request *request,
                                         const char *snapshot)
{
    json_t *order = json_pack("{s:s, s:s}", "verb", "describe", "snapshot", snapshot);
    return run_remotely(node_restic_order(restics, request, order), request->repo);
}

struct node_restic *node_restic_serve(struct node_restics *restics,
                                      const struct node_restic_request *request,
                                      const char *snapshot)
{
    return node_restic_serve_boot(restics, request, snapshot, "");
}

struct node_restic *node_restic_serve_boot(struct node_restics *restics,
                                           const struct node_restic_request *request,
                                           const char *snapshot, const char *vm)
{
    json_t *order =
        json_pack("{s:s, s:s, s:s}", "verb", "serve", "snapshot", snapshot, "boots", vm);
    return run_remotely(node_restic_order(restics, request, order), request->repo);
}

bool node_restic_is_queued(const struct node_restic *job)
{
    unsigned ahead = 0;
    if (job->remote != NULL)
        return node_remote_job_is_queued(job->remote);

    for (const struct node_restic *other = TAILQ_FIRST(&job->restics->jobs); other != job;
         other = TAILQ_NEXT(other, link))
        ahead += other->queue == job->queue;
    return ahead >= running_max[job->queue];
}

bool node_restics_are_repairing(const struct node_restics *restics, const json_t *order)
{
    const struct node_restic *job;

    TAILQ_FOREACH (job, &restics->jobs, link)
        if (job->child != NULL && has_verb(job, "verify") &&
            json_equal(json_object_get(json_object_get(job->order, "place"), "location"),
                       json_object_get(json_object_get(order, "place"), "location")))
            return true;
    return false;
}

bool node_restic_is_waiting(const struct node_restic *job)
{
    uint8_t idle = 0;
    return job->progress < 0 ||
           pread(job->progress, &idle, sizeof(idle), RESTIC_IDLE_OFFSET) <= 0 || !idle;
}

struct node_restics *node_restics_open(const struct node_flows *flows)
{
    const struct node_pool *pool = flows->pool;
    struct node_restics *restics = calloc(1, sizeof(*restics));
    if (restics == NULL)
        return NULL;
    restics->flows = flows;
    restics->pool = pool;
    TAILQ_INIT(&restics->jobs);
    (void)snprintf(restics->work, sizeof(restics->work), "%s/backup/places",
                   pool->options.state_dir);
    os_timer_init(&restics->timer, pool->loop, start_queued, restics);
    return restics;
}

enum ppn_error node_restic_delete_cache(const struct node_restics *restics, const char *location,
                                        struct ppn_failure *failure)
{
    char key[RESTIC_REPOSITORY_KEY_TEXT];

    restic_repository_key(location, key);
    return os_file_exists(restics->work) ? os_directory_remove(restics->work, key, failure)
                                         : PPN_OK;
}

void node_restics_observe(struct node_restics *restics, struct node_restic_observer observer)
{
    restics->observer = observer;
}

void node_restics_close(struct node_restics *restics)
{
    if (restics == NULL)
        return;
    for (struct node_restic *job; (job = TAILQ_FIRST(&restics->jobs)) != NULL;) {
        struct node_restic_request request = job->request;
        free_job(restics, job);
        request.done(request.context, NULL, &PPN_FAILURE(PPN_ERROR_CLOSED, "ppn-node is stopping"));
    }
    os_timer_stop(&restics->timer);
    free(restics);
}
