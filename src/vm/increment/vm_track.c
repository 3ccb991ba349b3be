// SPDX-License-Identifier: ISC
/* Queues the requests of all consumers, and decides which session with a QEMU runs next. */

#include "vm/increment/vm_track.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/assert.h"
#include "base/log.h"
#include "base/name.h"
#include "os/os_clock.h"
#include "vm/increment/vm_track_session.h"

enum {
    LOOK_MS = 100, /* the poll interval while a session runs */
    /* Only costly sessions are limited, so short rounds never wait for other VMs' long ones. */
    WHOLE_DISKS_MAX = 2,
    OWN_QEMUS_MAX = 3,
    HEAD_START_S = 10,
    TRIES_MAX = 3 /* for one request, if QEMU ends or refuses */
};

struct stamp {
    int64_t inode, changed_s, changed_ns;
};

/* One consumer of one VM. Callers use its address as the handle of its round. */
struct vm_track_round {
    struct vm_track_round *next;
    struct vm_tracks *tracks;
    char name[VM_TRACK_SINK_MAX + 1];
    char sums_path[VM_PATH_MAX + 1];
    struct vm_track_request request; /* `done` is NULL between requests; `vm` stays */
    uint64_t turn;
    struct ppn_instant free_at; /* since when other work has been in the way */
    uint32_t tries;
    bool gone, forgotten; /* its bitmaps must be removed; they have been removed */
    /* While a VM is off, an unchanged stamp of its disk file proves that it is still at `point`. */
    struct stamp stamp;
    struct ppn_request_id point;
    uint64_t disk_bytes;
    char pack_mark[VM_TRACK_PACK_MARK];
};

struct job {
    struct job *next;
    struct vm_tracks *tracks;
    struct vm_track_round *sink; /* NULL: it only cleans up, or was cancelled */
    bool takes;
    struct stamp stamp; /* of the disk file before the job began */
    struct vm_session session;
};

struct vm_tracks {
    struct vm_host *host;
    struct os_closure look;
    struct os_timer again;
    struct vm_track_round *sinks;
    struct job *jobs; /* at most one for each VM */
    uint64_t turns;
};

static const struct ppn_failure gave_way = {PPN_ERROR_CANCELLED, "other work goes first"};
static const struct ppn_failure removed = {PPN_ERROR_NOT_FOUND, "the VM is no longer on this node"};
static const struct ppn_failure occupied = {
    PPN_ERROR_TIMEOUT, "the VM is still being moved or changed, or it hangs; see ppn tasks"};

static void look_soon(struct vm_tracks *tracks)
{
    os_defer(tracks->host->loop, &tracks->look);
}

/* Returns NULL if the VM is gone or in the trash. */
static struct vm_instance *living(const struct vm_host *host, const struct ppn_request_id *id)
{
    struct vm_instance *instance = vm_instance_find(host, id);
    if (!instance || instance->vm.record.removing ||
        instance->vm.record.status.state == PPN_VM_TRASHED)
        return NULL;
    return instance;
}

/* Whether a task blocks rounds. One that allows starts only reads the disk, perhaps for hours. It
 * gets a head start, because qemu-img cannot open a disk whose bitmaps are being written. */
static bool is_held(const struct vm_instance *instance)
{
    struct ppn_instant from = ppn_after(instance->shared_at, ppn_seconds(HEAD_START_S));
    return instance->vm.kept_off ||
           (instance->vm.hold[0] && !ppn_due(from, os_now(instance->host->loop)));
}

/* Whether other work on the VM has priority over a round. `consumer` may be NULL. */
static bool others_go_first(const struct vm_instance *instance, const struct vm_track_round *sink)
{
    bool while_stopping = sink && sink->request.done && sink->request.while_stopping;
    const struct vm *vm = &instance->vm;
    const struct vm_transit *transit = &vm->record.transit;
    if (is_held(instance) || instance->departing || transit->overlays > 0 || transit->merging ||
        transit->sealed || (instance->host->growth_look && vm_disk_due(vm)))
        return true;
    /* While `encrypting` is set, the record says "encrypted" but the disk may still be plain. */
    if (instance->find_tries > 0 || vm->record.status.state == PPN_VM_PREPARED ||
        vm->record.encrypting)
        return true;
    return vm->process != VM_PROCESS_NONE &&
           ((!vm->record.want_running && !while_stopping) || vm->host_off || vm->killed ||
            vm->guest_off || instance->exited || !vm_qmp_negotiated(instance->qmp));
}

static struct stamp stamp_of(const struct vm_instance *instance)
{
    char path[OS_PATH_MAX];
    struct stat about;
    if (!instance || os_path_join(path, sizeof(path), instance->directory, vm_layer(0).file) ||
        stat(path, &about) != 0)
        return (struct stamp){0};
    return (struct stamp){(int64_t)about.st_ino, about.st_ctim.tv_sec, about.st_ctim.tv_nsec};
}

static bool same_stamp(struct stamp a, struct stamp b)
{
    return a.inode != 0 && memcmp(&a, &b, sizeof(a)) == 0;
}

static bool may_have_bitmaps(const struct vm_instance *instance)
{
    char path[OS_PATH_MAX];
    return instance->vm.process != VM_PROCESS_NONE ||
           os_path_join(path, sizeof(path), instance->directory, vm_layer(0).file) ||
           vm_img_has_bitmaps(path);
}

static void delete_files(const struct vm_host *host, const struct ppn_request_id *id,
                         const char *sink)
{
    static const char *const suffixes[] = {VM_TRACK_DISK, VM_TRACK_PACK, VM_TRACK_LIST};
    char directory[VM_PATH_MAX + 1], path[VM_PATH_MAX + 1];
    vm_host_directory(host, id, directory);
    for (size_t i = 0; i < sizeof(suffixes) / sizeof(suffixes[0]); i++)
        if (vm_session_path(directory, sink, suffixes[i], path))
            (void)!os_file_remove(path, NULL);
}

static bool sweep(void *directory, const char *name)
{
    char path[OS_PATH_MAX];
    if (strncmp(name, VM_TRACK_PREFIX, strlen(VM_TRACK_PREFIX)) == 0 &&
        !os_path_join(path, sizeof(path), directory, name))
        (void)!os_file_remove(path, NULL);
    return true;
}

/* ---- consumers ---- */

static struct job *job_of(const struct vm_tracks *tracks, const struct ppn_request_id *id)
{
    struct job *job = tracks->jobs;
    while (job && !ppn_request_id_equal(&job->session.script.id, id))
        job = job->next;
    return job;
}

static struct vm_track_round *find_sink(const struct vm_tracks *tracks,
                                        const struct ppn_request_id *id, const char *name)
{
    struct vm_track_round *sink = tracks->sinks;
    while (sink && !(ppn_request_id_equal(&sink->request.vm, id) && strcmp(sink->name, name) == 0))
        sink = sink->next;
    return sink;
}

static bool waits(const struct vm_track_round *sink)
{
    return sink->request.done || (sink->gone && !sink->forgotten);
}

static void free_sink(struct vm_tracks *tracks, struct vm_track_round *sink)
{
    struct vm_track_round **link = &tracks->sinks;
    while (*link != sink)
        link = &(*link)->next;
    *link = sink->next;
    for (struct job *job = tracks->jobs; job; job = job->next)
        if (job->sink == sink)
            job->sink = NULL;
    delete_files(tracks->host, &sink->request.vm, sink->name);
    free(sink);
}

/* Finds or adds a consumer. Returns NULL if too many wait for this VM, or memory is short. */
static struct vm_track_round *get_sink(struct vm_tracks *tracks, const struct ppn_request_id *id,
                                       const char *name)
{
    struct vm_track_round *sink = find_sink(tracks, id, name), *oldest = NULL;
    uint32_t count = 0;
    if (sink)
        return sink;
    for (struct vm_track_round *other = tracks->sinks; other; other = other->next) {
        if (!ppn_request_id_equal(&other->request.vm, id))
            continue;
        count++;
        if (!waits(other) && (!oldest || other->turn < oldest->turn))
            oldest = other;
    }
    if (count >= VM_TRACK_SINKS_MAX && !oldest)
        return NULL;
    if (count >= VM_TRACK_SINKS_MAX)
        free_sink(tracks, oldest);
    sink = calloc(1, sizeof(*sink));
    if (!sink)
        return NULL;
    *sink = (struct vm_track_round){.next = tracks->sinks, .tracks = tracks, .request.vm = *id};
    (void)ppn_text_copy(sink->name, sizeof(sink->name), name);
    tracks->sinks = sink;
    return sink;
}

/* The `done` callback may change any list, so do not continue a list walk after this call. */
static void answer(struct vm_track_round *sink, const struct vm_increment *increment,
                   const struct ppn_failure *failure)
{
    struct vm_track_request request = sink->request;
    sink->request.done = NULL;
    look_soon(sink->tracks);
    request.done(request.context, increment, failure);
}

static void free_job(struct vm_tracks *tracks, struct job *job)
{
    struct job **link = &tracks->jobs;
    while (*link != job)
        link = &(*link)->next;
    *link = job->next;
    vm_session_close(&job->session);
    free(job);
}

/* The guestless QEMU changes the disk file's stamp, but nothing that the guest sees. */
static void note_stamps(const struct job *job, struct stamp stamp, bool has_point)
{
    for (struct vm_track_round *sink = job->tracks->sinks; sink; sink = sink->next)
        if (same_stamp(sink->stamp, job->stamp))
            sink->stamp = stamp;
    if (!has_point)
        return;
    job->sink->stamp = stamp;
    job->sink->point = job->session.increment.point;
    job->sink->disk_bytes = job->session.increment.disk_bytes;
    memcpy(job->sink->pack_mark, job->session.pack_mark, VM_TRACK_PACK_MARK);
}

static void release(const struct job *job, struct vm_instance *instance)
{
    /* After one more attempt to clean up, commands no longer wait for a QEMU that hangs. */
    instance->tidied = job->session.tidy || !job->takes;
    instance->tracking = false;
    if (instance->host->tell_hold)
        instance->host->tell_hold(instance);
    vm_instance_continue(instance);
}

/* Whether to repeat a failed round. A QEMU that is ending answers with all kinds of errors. */
static bool tries_again(const struct job *job, enum ppn_error error)
{
    const struct vm_instance *instance = living(job->tracks->host, &job->session.script.id);
    if (!instance || error == PPN_ERROR_CANCELLED || others_go_first(instance, job->sink))
        return true;
    return (error == PPN_ERROR_CLOSED || error == PPN_ERROR_REFUSED || !job->session.tidy) &&
           ++job->sink->tries < TRIES_MAX;
}

static void on_done(void *context, const struct ppn_failure *failure)
{
    struct job *job = context;
    struct vm_tracks *tracks = job->tracks;
    struct vm_track_round *sink = job->sink;
    const struct vm_session *session = &job->session;
    struct vm_increment increment = session->increment;
    struct vm_instance *instance = vm_instance_find(tracks->host, &session->script.id);
    struct ppn_failure why = failure ? *failure : (struct ppn_failure){0};
    bool takes = job->takes, again = sink && failure && tries_again(job, why.code);
    if (why.code == PPN_ERROR_NOT_FOUND) /* it would wrongly mean that the VM is gone */
        why.code = PPN_ERROR_IO;
    if (session->off)
        note_stamps(job, stamp_of(instance),
                    takes && sink && !failure && increment.outcome != VM_TRACK_UNKNOWN_POINT);
    if (takes && (failure || !sink))
        delete_files(tracks->host, &session->script.id, session->sink);
    if (instance && !takes && failure && !again && why.code != PPN_ERROR_CLOSED)
        ppn_log(PPN_LOG_WARN, "vm-bitmaps", "vm=%s %s", instance->vm.record.config.name, why.text);
    if (instance)
        release(job, instance);
    free_job(tracks, job);
    look_soon(tracks);
    if (!sink || again)
        return;
    if (takes)
        answer(sink, failure ? NULL : &increment, failure ? &why : NULL);
    else
        sink->forgotten = sink->gone;
}

/* Starts a session. With a NULL consumer, the session only cleans up. */
static void begin(struct vm_tracks *tracks, struct vm_instance *instance,
                  struct vm_track_round *sink)
{
    struct job *job = calloc(1, sizeof(*job));
    os_timer_after(&tracks->again, ppn_ms(LOOK_MS));
    if (!job)
        return;
    struct vm_session *session = &job->session;
    job->next = tracks->jobs;
    job->tracks = tracks;
    job->sink = sink;
    job->takes = sink && sink->request.done;
    job->stamp = stamp_of(instance);
    if (sink)
        memcpy(session->sink, sink->name, sizeof(session->sink));
    if (job->takes) {
        session->kind = sink->request.kind;
        session->block_bytes = sink->request.block_bytes;
        session->wants_freeze = sink->request.freeze;
        memcpy(session->sums_path, sink->sums_path, sizeof(session->sums_path));
        if (session->kind == VM_TRACK_CHANGES)
            session->from = sink->request.point;
    }
    tracks->jobs = job;
    instance->tracking = true;
    vm_session_begin(session, instance, job->takes, on_done, job);
}

static void watch_jobs(struct vm_tracks *tracks)
{
    uint64_t promised = 0;
    for (const struct job *job = tracks->jobs; job; job = job->next)
        promised += job->session.promised_bytes;
    for (struct job *job = tracks->jobs; job; job = job->next) {
        struct vm_session *session = &job->session;
        const struct vm_instance *instance = living(tracks->host, &session->script.id);
        session->others_bytes = promised - session->promised_bytes;
        if ((job->takes || session->off) && (!instance || others_go_first(instance, job->sink)))
            vm_session_stop(session, &gave_way);
        vm_session_watch(session);
        os_timer_after(&tracks->again, ppn_ms(LOOK_MS));
    }
}

/* ---- scheduling ---- */

/* Answers from file stamps for a VM that is off, because starting QEMU would write to its disk. */
static bool is_unchanged(const struct vm_track_round *sink, const struct vm_instance *instance)
{
    char mark[VM_TRACK_PACK_MARK];
    if (!sink->request.done || sink->request.kind != VM_TRACK_CHANGES ||
        instance->vm.process != VM_PROCESS_NONE ||
        !ppn_request_id_equal(&sink->request.point, &sink->point) ||
        !same_stamp(sink->stamp, stamp_of(instance)))
        return false;
    vm_session_pack_mark(instance, mark);
    return strcmp(mark, sink->pack_mark) == 0;
}

static bool has_capacity(const struct vm_track_round *sink, const struct vm_instance *instance)
{
    uint32_t whole = 0, own = 0;
    for (const struct job *job = sink->tracks->jobs; job; job = job->next) {
        whole += job->session.kind != VM_TRACK_CHANGES;
        own += job->session.off;
    }
    if (sink->request.done && sink->request.kind != VM_TRACK_CHANGES && whole >= WHOLE_DISKS_MAX)
        return false;
    return instance->vm.process != VM_PROCESS_NONE || own < OWN_QEMUS_MAX;
}

/* Returns the consumer that has waited longest, among those that can be served now. */
static struct vm_track_round *next_sink(const struct vm_tracks *tracks)
{
    struct vm_track_round *first = NULL;
    for (struct vm_track_round *sink = tracks->sinks; sink; sink = sink->next) {
        const struct vm_instance *instance = living(tracks->host, &sink->request.vm);
        if ((instance && !waits(sink)) || job_of(tracks, &sink->request.vm))
            continue;
        if (!instance)
            return sink;
        if ((!first || sink->turn < first->turn) && !others_go_first(instance, sink) &&
            (has_capacity(sink, instance) || is_unchanged(sink, instance)))
            first = sink;
    }
    return first;
}

static void serve(struct vm_track_round *sink)
{
    struct vm_instance *instance = living(sink->tracks->host, &sink->request.vm);
    struct vm_increment same = {.outcome = VM_TRACK_UNCHANGED,
                                .point = sink->point,
                                .taken = os_clock_boottime(),
                                .taken_wall = os_clock_wall(),
                                .disk_bytes = sink->disk_bytes,
                                .frozen = true};
    look_soon(sink->tracks);
    if (!instance && sink->request.done)
        answer(sink, NULL, &removed);
    else if (!instance)
        free_sink(sink->tracks, sink);
    else if (is_unchanged(sink, instance))
        answer(sink, &same, NULL);
    else if (!sink->request.done && !may_have_bitmaps(instance))
        sink->forgotten = true;
    else
        begin(sink->tracks, instance, sink);
}

/* Finds a request that has timed out. Other work may take days, or never end if QEMU hangs. */
static struct vm_track_round *impatient_sink(const struct vm_tracks *tracks)
{
    struct ppn_instant now = os_now(tracks->host->loop);
    for (struct vm_track_round *sink = tracks->sinks; sink; sink = sink->next) {
        if (!sink->request.done || sink->request.patience.ns == 0)
            continue;
        const struct vm_instance *instance = living(tracks->host, &sink->request.vm);
        const struct job *job = job_of(tracks, &sink->request.vm);
        if (!instance || !others_go_first(instance, sink))
            sink->free_at = now;
        else if ((!job || job->sink != sink) &&
                 ppn_due(ppn_after(sink->free_at, sink->request.patience), now))
            return sink;
    }
    return NULL;
}

static void look(void *context)
{
    struct vm_tracks *tracks = context;
    watch_jobs(tracks);
    for (uint32_t i = 0; i < tracks->host->instance_count; i++) {
        struct vm_instance *instance = tracks->host->instances[i];
        if (vm_instance_untidy(instance) && !job_of(tracks, &instance->vm.record.id))
            begin(tracks, instance, NULL);
    }
    struct vm_track_round *impatient = impatient_sink(tracks), *sink = next_sink(tracks);
    if (impatient)
        answer(impatient, NULL, &occupied);
    else if (sink)
        serve(sink);
    for (sink = tracks->sinks; sink && !os_timer_armed(&tracks->again); sink = sink->next)
        if (waits(sink)) /* poll, because not all other work reports its end */
            os_timer_after(&tracks->again, ppn_seconds(1));
}

enum ppn_error vm_track_take(struct vm_host *host, const struct vm_track_request *request,
                             struct vm_track_round **round, struct ppn_failure *failure)
{
    uint32_t block = request->block_bytes ? request->block_bytes : VM_TRACK_BLOCK_MIN;
    const char *sums_path = request->kind == VM_TRACK_DIFFERENCES ? request->sums_path : "";
    PPN_ASSERT(host->tracks && request->done && sums_path);
    if (!vm_bitmap_sink_valid(request->sink) || strlen(sums_path) > VM_PATH_MAX ||
        block < VM_TRACK_BLOCK_MIN || block > VM_TRACK_BLOCK_MAX || (block & (block - 1)) != 0)
        return ppn_fail(failure, PPN_ERROR_INVALID, "the request for an increment is not valid");
    if (!living(host, &request->vm))
        return ppn_fail(failure, removed.code, "%s", removed.text);
    struct vm_track_round *sink = get_sink(host->tracks, &request->vm, request->sink);
    if (!sink)
        return ppn_fail(failure, PPN_ERROR_FULL, "too many backups of this VM wait; try again");
    if (sink->request.done)
        return ppn_fail(failure, PPN_ERROR_BUSY, "the VM's changes are being taken; try again");
    delete_files(host, &request->vm, sink->name);
    (void)ppn_text_copy(sink->sums_path, sizeof(sink->sums_path), sums_path);
    sink->request = *request;
    sink->request.sink = sink->name;
    sink->request.sums_path = sink->sums_path;
    sink->request.block_bytes = block;
    sink->turn = ++host->tracks->turns;
    sink->free_at = os_now(host->loop);
    sink->tries = 0;
    sink->gone = sink->forgotten = false;
    look_soon(host->tracks);
    *round = sink;
    return PPN_OK;
}

void vm_track_cancel(struct vm_track_round *round)
{
    if (!round)
        return;
    struct job *job = job_of(round->tracks, &round->request.vm);
    round->request.done = NULL;
    if (job && job->takes && job->sink == round) {
        job->sink = NULL;
        vm_session_stop(&job->session, &gave_way);
    }
}

void vm_track_discard(struct vm_host *host, const struct ppn_request_id *vm, const char *name)
{
    const struct vm_track_round *sink = find_sink(host->tracks, vm, name);
    if (sink && !sink->request.done)
        delete_files(host, vm, name);
}

void vm_track_forget(struct vm_host *host, const struct ppn_request_id *vm, const char *name)
{
    struct vm_track_round *sink =
        living(host, vm) && vm_bitmap_sink_valid(name) ? get_sink(host->tracks, vm, name) : NULL;
    if (!sink || sink->gone || sink->request.done)
        return;
    delete_files(host, vm, name);
    sink->gone = true;
    sink->stamp = (struct stamp){0};
    look_soon(host->tracks);
}

static void close_tracks(struct vm_host *host)
{
    struct vm_tracks *tracks = host->tracks;
    while (tracks->jobs) {
        struct vm_instance *instance = vm_instance_find(host, &tracks->jobs->session.script.id);
        if (instance)
            instance->tracking = false;
        free_job(tracks, tracks->jobs);
    }
    while (tracks->sinks)
        free_sink(tracks, tracks->sinks);
    os_timer_stop(&tracks->again);
    os_defer_cancel(host->loop, &tracks->look);
    host->tracks = NULL;
    host->track_look = NULL;
    free(tracks);
}

enum ppn_error vm_tracks_open(struct vm_host *host, struct ppn_failure *failure)
{
    PPN_ASSERT(host->mover && !host->tracks);
    struct vm_tracks *tracks = calloc(1, sizeof(*tracks));
    if (!tracks)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    tracks->host = host;
    os_closure_init(&tracks->look, look, tracks);
    os_timer_init(&tracks->again, host->loop, look, tracks);
    host->tracks = tracks;
    host->track_look = &tracks->look;
    host->close_tracks = close_tracks;
    for (uint32_t i = 0; i < host->instance_count; i++) {
        char *directory = host->instances[i]->directory;
        (void)!os_directory_each(directory, sweep, directory, NULL);
    }
    return PPN_OK;
}
