// SPDX-License-Identifier: ISC
/* Queues the requests of all consumers, and decides which session with a QEMU runs next. */

#include "vm/increment/vm_increment.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "lib/base/assert.h"
#include "lib/base/log.h"
#include "lib/base/name.h"
#include "lib/base/step.h"
#include "lib/os/os_clock.h"
#include "vm/host/damage/vm_base_image.h"
#include "vm/host/instance/vm_instance.h"
#include "vm/host/space/vm_thin.h"
#include "vm/increment/vm_increment_session.h"
#include "vm/job/vm_img_bitmaps.h"

enum {
    POLL_MS = 100, /* the poll interval while a session runs */
    /* Only expensive sessions are limited, so short rounds never wait for long rounds of other
     * VMs. */
    WHOLE_DISKS_MAX = 2,
    OWN_QEMUS_MAX = 3,
    SMALL_IMAGE_BYTES = 1 << 30,
    TRIES_MAX = 3 /* attempts for one request, if QEMU exits or refuses */
};

struct stamp {
    int64_t inode, changed_s, changed_ns;
};

/* One consumer of one VM. Callers use its address as the handle of its round. */
struct vm_increment_round {
    struct vm_increment_round *next;
    struct vm_increments *increments;
    char name[VM_INCREMENT_CONSUMER_MAX + 1];
    char checksums_path[VM_PATH_MAX + 1];
    struct vm_increment_request request; /* `done` is NULL between requests; `vm` stays */
    uint64_t turn;
    struct ppn_instant free_at; /* since when other work has been blocking the request */
    struct ppn_instant asked_at;
    uint32_t tries;
    bool gone, forgotten; /* gone: its bitmaps must be removed; forgotten: they have been removed */
    /* While a VM is off, an unchanged stamp of its disk file proves that it is still at `point`. */
    struct stamp stamp;
    struct ppn_request_id point;
    uint64_t disk_bytes;
    char pack_fingerprint[VM_INCREMENT_PACK_FINGERPRINT];
};

struct job {
    struct job *next;
    struct vm_increments *increments;
    struct vm_increment_round *consumer; /* NULL if the job only cleans up, or was cancelled */
    bool takes;
    bool taken;         /* the consumer knows of its stream, and now waits for events */
    struct stamp stamp; /* the disk file's stamp before the job began */
    struct vm_session session;
};

struct vm_increments {
    struct vm_host *host;
    struct os_closure schedule;
    struct os_timer again;
    struct vm_increment_round *consumers;
    struct job *jobs; /* up to VM_INCREMENT_ROUNDS_MAX for each VM */
    uint64_t turns;
    struct vm_stream_pacer pacer;
};

static const struct ppn_failure gave_way = {.code = PPN_ERROR_CANCELLED,
                                            .text = "other work on the VM has priority"};
static const struct ppn_failure removed = {.code = PPN_ERROR_NOT_FOUND,
                                           .text = "the VM is no longer on this node"};

static void schedule_soon(struct vm_increments *increments)
{
    os_defer(increments->host->loop, &increments->schedule);
}

/* Whether other work on the VM has priority over a round. `consumer` may be NULL. */
static bool other_work_has_priority(const struct vm_instance *instance,
                                    const struct vm_increment_round *consumer)
{
    bool while_stopping = consumer && !consumer->gone && consumer->request.while_stopping;
    return !vm_disk_may(instance, while_stopping ? VM_USE_LAST_ROUND : VM_USE_ROUND) ||
           vm_thin_excludes_rounds(instance);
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
                         const char *consumer)
{
    static const char *const suffixes[] = {VM_INCREMENT_DISK, VM_INCREMENT_PACK, VM_INCREMENT_LIST};
    char directory[VM_PATH_MAX + 1], path[VM_PATH_MAX + 1];
    vm_host_directory(host, id, directory);
    for (size_t i = 0; i < sizeof(suffixes) / sizeof(suffixes[0]); i++)
        if (vm_session_path(directory, consumer, suffixes[i], path))
            (void)!os_file_remove(path, NULL);
}

static bool sweep(void *directory, const char *name)
{
    char path[OS_PATH_MAX];
    if (strncmp(name, VM_INCREMENT_PREFIX, strlen(VM_INCREMENT_PREFIX)) == 0 &&
        !os_path_join(path, sizeof(path), directory, name))
        (void)!os_file_remove(path, NULL);
    return true;
}

/* ---- consumers ---- */

static struct job *job_of(const struct vm_increments *increments, const struct ppn_request_id *id)
{
    struct job *job = increments->jobs;
    while (job && !ppn_request_id_equal(&job->session.scope.id, id))
        job = job->next;
    return job;
}

/* Returns the job that uses this consumer's files and bitmaps, even if it has been cancelled. */
static struct job *job_for(const struct vm_increment_round *consumer)
{
    struct job *job = consumer->increments->jobs;
    while (job && !(ppn_request_id_equal(&job->session.scope.id, &consumer->request.vm) &&
                    strcmp(job->session.consumer, consumer->name) == 0))
        job = job->next;
    return job;
}

static bool writes_table(const struct vm_session *session)
{
    return session->table.fills || vm_session_writes_table(session->consumer);
}

/* The source table has only one writer. A resync also waits while another resync fills the table,
 * because it then has little left to read. */
static bool waits_for_table(const struct vm_increment_round *consumer,
                            const struct vm_session *other)
{
    return writes_table(other) &&
           (vm_session_writes_table(consumer->name) ||
            (other->checksums && consumer->request.kind == VM_INCREMENT_DIFFERENCES));
}

static bool has_writer(const struct vm_increments *increments, const struct ppn_request_id *id)
{
    for (const struct job *job = increments->jobs; job; job = job->next)
        if (ppn_request_id_equal(&job->session.scope.id, id) && writes_table(&job->session))
            return true;
    return false;
}

/* Returns a slot for the consumer's session, or VM_INCREMENT_ROUNDS_MAX if it must wait. A session
 * may run in parallel with those that only read the disk of a running VM, which can take hours. */
static uint32_t free_slot(const struct vm_increment_round *consumer)
{
    uint32_t used = 0;
    for (const struct job *job = consumer->increments->jobs; job; job = job->next) {
        const struct vm_session *session = &job->session;
        if (!ppn_request_id_equal(&session->scope.id, &consumer->request.vm))
            continue;
        if (session->off || !(session->exported || session->checksums) || job == job_for(consumer))
            return VM_INCREMENT_ROUNDS_MAX;
        if (waits_for_table(consumer, session))
            return VM_INCREMENT_ROUNDS_MAX;
        used |= 1u << session->slot;
    }
    return (uint32_t)__builtin_ctz(~used);
}

static struct vm_increment_round *find_consumer(const struct vm_increments *increments,
                                                const struct ppn_request_id *id, const char *name)
{
    struct vm_increment_round *consumer = increments->consumers;
    while (consumer &&
           !(ppn_request_id_equal(&consumer->request.vm, id) && strcmp(consumer->name, name) == 0))
        consumer = consumer->next;
    return consumer;
}

static bool waits(const struct vm_increment_round *consumer)
{
    return consumer->request.done || (consumer->gone && !consumer->forgotten);
}

static void free_consumer(struct vm_increments *increments, struct vm_increment_round *consumer)
{
    struct vm_increment_round **link = &increments->consumers;
    while (*link != consumer)
        link = &(*link)->next;
    *link = consumer->next;
    for (struct job *job = increments->jobs; job; job = job->next)
        if (job->consumer == consumer)
            job->consumer = NULL;
    delete_files(increments->host, &consumer->request.vm, consumer->name);
    free(consumer);
}

/* Finds or adds a consumer. Returns NULL if too many wait for this VM, or memory is short. */
static struct vm_increment_round *get_consumer(struct vm_increments *increments,
                                               const struct ppn_request_id *id, const char *name)
{
    struct vm_increment_round *consumer = find_consumer(increments, id, name), *oldest = NULL;
    uint32_t count = 0;
    if (consumer)
        return consumer;
    for (struct vm_increment_round *other = increments->consumers; other; other = other->next) {
        if (!ppn_request_id_equal(&other->request.vm, id))
            continue;
        count++;
        if (!waits(other) && !job_for(other) && (!oldest || other->turn < oldest->turn))
            oldest = other;
    }
    if (count >= VM_INCREMENT_CONSUMERS_MAX && !oldest)
        return NULL;
    if (count >= VM_INCREMENT_CONSUMERS_MAX)
        free_consumer(increments, oldest);
    consumer = calloc(1, sizeof(*consumer));
    if (!consumer)
        return NULL;
    *consumer = (struct vm_increment_round){
        .next = increments->consumers, .increments = increments, .request.vm = *id};
    (void)ppn_text_copy(consumer->name, sizeof(consumer->name), name);
    increments->consumers = consumer;
    return consumer;
}

/* The `done` callback may change any list, so do not continue a list walk after this call. */
static void answer(struct vm_increment_round *consumer, const struct vm_increment *increment,
                   const struct ppn_failure *failure)
{
    struct vm_increment_request request = consumer->request;
    consumer->request.done = NULL;
    schedule_soon(consumer->increments);
    request.done(request.context, increment, failure);
}

static void free_job(struct vm_increments *increments, struct job *job)
{
    struct job **link = &increments->jobs;
    while (*link != job)
        link = &(*link)->next;
    *link = job->next;
    vm_session_close(&job->session);
    free(job);
}

/* The guestless QEMU changes the disk file's stamp, but nothing that the guest sees. */
static void note_stamps(const struct job *job, struct stamp stamp, bool has_point)
{
    for (struct vm_increment_round *consumer = job->increments->consumers; consumer;
         consumer = consumer->next)
        if (same_stamp(consumer->stamp, job->stamp))
            consumer->stamp = stamp;
    if (!has_point)
        return;
    job->consumer->stamp = stamp;
    job->consumer->point = job->session.increment.point;
    job->consumer->disk_bytes = job->session.increment.disk_bytes;
    memcpy(job->consumer->pack_fingerprint, job->session.pack_fingerprint,
           VM_INCREMENT_PACK_FINGERPRINT);
}

static void release(const struct job *job, struct vm_instance *instance)
{
    /* After one more attempt to clean up, commands no longer wait for a QEMU that hangs. */
    if (!job->session.consumer[0] || (job->takes && !job->session.tidy))
        instance->tidied = !job->takes;
    instance->tracking = false;
    for (const struct job *other = job->increments->jobs; other; other = other->next)
        instance->tracking |=
            other != job && ppn_request_id_equal(&other->session.scope.id, &job->session.scope.id);
    if (instance->host->tell_hold)
        instance->host->tell_hold(instance);
    vm_instance_continue(instance);
}

/* Whether to repeat a failed round. A QEMU that is ending answers with all kinds of errors. */
static bool tries_again(const struct job *job, enum ppn_error error)
{
    const struct vm_instance *instance =
        vm_instance_find_live(job->increments->host, &job->session.scope.id);
    if (!instance || error == PPN_ERROR_CANCELLED ||
        other_work_has_priority(instance, job->consumer))
        return true;

    /* A new QEMU's monitor can go silent (see vm_qmp.c). Without a guest, it is simply replaced. */
    bool silent = error == PPN_ERROR_TIMEOUT && job->session.off && !job->taken;
    return (error == PPN_ERROR_CLOSED || error == PPN_ERROR_REFUSED || silent ||
            !job->session.tidy) &&
           ++job->consumer->tries < TRIES_MAX;
}

static void on_exported(void *context)
{
    struct job *job = context;
    struct vm_increment increment = job->session.increment;
    job->taken = true;
    if (job->consumer)
        answer(job->consumer, &increment, NULL);
}

static void on_cut(void *context)
{
    const struct vm_increment_round *consumer = ((struct job *)context)->consumer;
    if (consumer)
        consumer->request.on_event(consumer->request.context, VM_INCREMENT_CUT, NULL, NULL);
}

static void on_done(void *context, const struct ppn_failure *failure)
{
    struct job *job = context;
    struct vm_increments *increments = job->increments;
    struct vm_increment_round *consumer = job->consumer;
    const struct vm_session *session = &job->session;
    struct vm_increment increment = session->increment;
    struct vm_stream_result sent = session->sent;
    struct vm_instance *instance = vm_instance_find(increments->host, &session->scope.id);
    struct ppn_failure why = failure ? *failure : (struct ppn_failure){0};
    bool takes = job->takes, taken = job->taken,
         again = consumer && failure && tries_again(job, why.code);
    if (why.code == PPN_ERROR_NOT_FOUND) /* NOT_FOUND would wrongly mean that the VM is gone */
        why.code = PPN_ERROR_IO;
    if (session->off && !session->modifies)
        note_stamps(job, stamp_of(instance),
                    takes && consumer && !failure && !session->request.visit &&
                        increment.outcome != VM_INCREMENT_UNKNOWN_POINT);
    if (takes && (failure || !consumer))
        delete_files(increments->host, &session->scope.id, session->consumer);
    else if (taken)
        (void)!os_file_remove(session->scratch_path, NULL);
    if (taken && again) /* only the consumer can begin another round */
        (void)ppn_fail(&why, PPN_ERROR_BUSY, "%s", gave_way.text);
    if (instance && !takes && failure && !again && why.code != PPN_ERROR_CLOSED)
        ppn_log(PPN_LOG_WARN, "vm-bitmaps", "vm=%s %s", instance->vm.record.config.name, why.text);
    if (instance)
        release(job, instance);
    free_job(increments, job);
    schedule_soon(increments);
    if (!consumer || (again && !taken))
        return;
    if (taken)
        consumer->request.on_event(consumer->request.context,
                                   failure ? VM_INCREMENT_LOST : VM_INCREMENT_DELIVERED,
                                   failure ? NULL : &sent, failure ? &why : NULL);
    else if (takes)
        answer(consumer, failure ? NULL : &increment, failure ? &why : NULL);
    else
        consumer->forgotten = consumer->gone;
}

/* Starts a session. With a NULL consumer, the session only cleans up. */
static void begin(struct vm_increments *increments, struct vm_instance *instance,
                  struct vm_increment_round *consumer)
{
    struct job *job = calloc(1, sizeof(*job));
    os_timer_after(&increments->again, ppn_ms(POLL_MS));
    if (!job)
        return;
    struct vm_session *session = &job->session;
    session->slot = consumer ? free_slot(consumer) : 0;
    session->beside_writer = has_writer(increments, &instance->vm.record.id);
    session->pacer = &increments->pacer;
    session->on_exported = on_exported;
    session->on_cut = on_cut;
    job->next = increments->jobs;
    job->increments = increments;
    job->consumer = consumer;
    job->takes = consumer && consumer->request.done;
    job->stamp = stamp_of(instance);
    if (consumer)
        memcpy(session->consumer, consumer->name, sizeof(session->consumer));
    if (job->takes) {
        session->request = consumer->request;
        session->request.consumer = session->request.checksums_path = NULL;
        memcpy(session->checksums_path, consumer->checksums_path, sizeof(session->checksums_path));
        if (session->request.kind != VM_INCREMENT_CHANGES)
            session->request.point = (struct ppn_request_id){0};
    }
    increments->jobs = job;
    instance->tracking = true;
    vm_session_begin(session, instance, job->takes, on_done, job);
}

static void watch_jobs(struct vm_increments *increments)
{
    uint64_t promised = 0;
    for (const struct job *job = increments->jobs; job; job = job->next)
        promised += job->session.promised_bytes;
    for (struct job *job = increments->jobs; job; job = job->next) {
        struct vm_session *session = &job->session;
        const struct vm_instance *instance =
            vm_instance_find_live(increments->host, &session->scope.id);
        session->others_bytes = promised - session->promised_bytes;
        if ((job->takes || session->off) &&
            (!instance || other_work_has_priority(instance, job->consumer)))
            vm_session_stop(session, &gave_way);
        vm_session_watch(session);
        os_timer_after(&increments->again, ppn_ms(POLL_MS));
    }
}

/* ---- scheduling ---- */

static bool reads_all(const struct vm_increment_request *request)
{
    return request->kind != VM_INCREMENT_CHANGES || request->filled_bytes > 0;
}

/* Answers from file stamps for a VM that is off, because starting QEMU would write to its disk. */
static bool is_unchanged(const struct vm_increment_round *consumer,
                         const struct vm_instance *instance)
{
    char mark[VM_INCREMENT_PACK_FINGERPRINT];
    if (!consumer->request.done || reads_all(&consumer->request) || consumer->request.new_point ||
        instance->vm.process != VM_PROCESS_NONE ||
        !ppn_request_id_equal(&consumer->request.point, &consumer->point) ||
        !same_stamp(consumer->stamp, stamp_of(instance)))
        return false;
    vm_session_pack_fingerprint(instance, mark);
    return strcmp(mark, consumer->pack_fingerprint) == 0;
}

/* Verifies the base image before a round that sends data from it. Blocks that are larger than a
 * cluster have such data around each change, but that does not justify reading a large image. */
static enum ppn_error require_image(const struct vm_increment_round *consumer,
                                    const struct vm_instance *instance, struct ppn_failure *failure)
{
    const struct vm_increment_request *request = &consumer->request;
    const struct vm_record *record = &instance->vm.record;
    bool sends_all = request->kind == VM_INCREMENT_DIFFERENCES ||
                     request->kind == VM_INCREMENT_FLAT || (request->flat && reads_all(request));
    bool sends_some = request->block_bytes > VM_INCREMENT_BLOCK_MIN;
    if (!request->done || !(sends_all || sends_some) || is_unchanged(consumer, instance))
        return PPN_OK;

    bool verifies = sends_all || record->config.demand.image_bytes < SMALL_IMAGE_BYTES;
    enum ppn_error error = vm_base_image_require(
        instance->host, record, verifies ? consumer->asked_at : VM_IMAGE_KNOWN_DAMAGE, failure);
    if (error == PPN_ERROR_BUSY)
        os_timer_after(&consumer->increments->again, ppn_ms(POLL_MS));
    return error;
}

/* A reader can make its round last forever. So each consumer may always have one round that reads a
 * whole disk. Otherwise a machine that stores two replicas could block all first backups. */
static bool has_capacity(const struct vm_increment_round *consumer,
                         const struct vm_instance *instance)
{
    uint32_t full_count = 0, own = 0;
    bool has_full_round = false;
    for (const struct job *job = consumer->increments->jobs; job; job = job->next) {
        full_count += reads_all(&job->session.request);
        has_full_round |=
            reads_all(&job->session.request) && strcmp(job->session.consumer, consumer->name) == 0;
        own += job->session.off;
    }
    if (consumer->request.done && reads_all(&consumer->request) && has_full_round &&
        full_count >= WHOLE_DISKS_MAX)
        return false;
    return instance->vm.process != VM_PROCESS_NONE || own < OWN_QEMUS_MAX;
}

/* Returns the consumer that has waited longest, among those that can be served now. */
static struct vm_increment_round *next_consumer(const struct vm_increments *increments)
{
    struct vm_increment_round *first = NULL;
    for (struct vm_increment_round *consumer = increments->consumers; consumer;
         consumer = consumer->next) {
        const struct vm_instance *instance =
            vm_instance_find_live(increments->host, &consumer->request.vm);
        if (instance ? !waits(consumer) || free_slot(consumer) >= VM_INCREMENT_ROUNDS_MAX
                     : job_of(increments, &consumer->request.vm) != NULL)
            continue;
        if (!instance)
            return consumer;
        if ((!first || consumer->turn < first->turn) &&
            !other_work_has_priority(instance, consumer) &&
            (has_capacity(consumer, instance) || is_unchanged(consumer, instance)) &&
            require_image(consumer, instance, NULL) != PPN_ERROR_BUSY)
            first = consumer;
    }
    return first;
}

static void serve(struct vm_increment_round *consumer)
{
    struct vm_instance *instance =
        vm_instance_find_live(consumer->increments->host, &consumer->request.vm);
    struct vm_increment same = {.outcome = VM_INCREMENT_UNCHANGED,
                                .point = consumer->point,
                                .taken = os_clock_boottime(),
                                .taken_wall = os_clock_wall(),
                                .disk_bytes = consumer->disk_bytes,
                                .frozen = true};
    struct ppn_failure damaged;
    schedule_soon(consumer->increments);
    if (!instance && consumer->request.done)
        answer(consumer, NULL, &removed);
    else if (!instance)
        free_consumer(consumer->increments, consumer);
    else if (is_unchanged(consumer, instance))
        answer(consumer, &same, NULL);
    else if (require_image(consumer, instance, &damaged) != PPN_OK)
        answer(consumer, NULL, &damaged);
    else if (!consumer->request.done && !may_have_bitmaps(instance))
        consumer->forgotten = true;
    else
        begin(consumer->increments, instance, consumer);
}

/* Finds a request that has timed out. Other work may take days, or never end if QEMU hangs. */
static struct vm_increment_round *timed_out_consumer(const struct vm_increments *increments)
{
    struct ppn_instant now = os_now(increments->host->loop);
    for (struct vm_increment_round *consumer = increments->consumers; consumer;
         consumer = consumer->next) {
        if (!consumer->request.done || consumer->request.timeout.ns == 0)
            continue;
        const struct vm_instance *instance =
            vm_instance_find_live(increments->host, &consumer->request.vm);
        const struct job *job = job_for(consumer);
        if (!instance || !other_work_has_priority(instance, consumer))
            consumer->free_at = now;
        else if ((!job || job->consumer != consumer) &&
                 ppn_due(ppn_after(consumer->free_at, consumer->request.timeout), now))
            return consumer;
    }
    return NULL;
}

static void schedule(void *context)
{
    struct vm_increments *increments = context;
    watch_jobs(increments);
    for (uint32_t i = 0; i < increments->host->instance_count; i++) {
        struct vm_instance *instance = increments->host->instances[i];
        if ((vm_disk_present(instance) & VM_USE(CLEANUP)) &&
            !job_of(increments, &instance->vm.record.id))
            begin(increments, instance, NULL);
    }
    struct vm_increment_round *impatient = timed_out_consumer(increments),
                              *consumer = next_consumer(increments);
    if (impatient)
        answer(impatient, NULL,
               PPN_ADVISED(PPN_ERROR_TIMEOUT, PPN_NEXT(LIST_TASKS),
                           "the VM is still being moved or changed, or it hangs; see {next}"));
    else if (consumer)
        serve(consumer);
    for (consumer = increments->consumers; consumer && !os_timer_armed(&increments->again);
         consumer = consumer->next)
        if (waits(consumer)) /* poll, because not all other work reports its end */
            os_timer_after(&increments->again, ppn_seconds(1));
}

enum ppn_error vm_increment_take(struct vm_host *host, const struct vm_increment_request *request,
                                 struct vm_increment_round **round, struct ppn_failure *failure)
{
    uint32_t least = request->visit ? VM_INCREMENT_BLOCK_MIN : VM_STREAM_ALIGNMENT;
    uint32_t block = request->block_bytes ? request->block_bytes : least;
    const char *checksums_path =
        request->kind == VM_INCREMENT_DIFFERENCES ? request->checksums_path : "";
    PPN_ASSERT(host->increments && request->done && checksums_path);
    PPN_ASSERT(request->visit || request->on_event);
    if (!vm_bitmap_consumer_valid(request->consumer) || strlen(checksums_path) > VM_PATH_MAX ||
        block < least || block > VM_STREAM_DATA_MAX || (block & (block - 1)) != 0 ||
        request->filled_bytes % block != 0)
        return ppn_fail(failure, PPN_ERROR_INVALID, "the request for an increment is not valid");
    if (!vm_instance_find_live(host, &request->vm))
        return ppn_fail(failure, removed.code, "%s", removed.text);
    struct vm_increment_round *consumer =
        get_consumer(host->increments, &request->vm, request->consumer);
    if (!consumer)
        return ppn_fail(failure, PPN_ERROR_FULL,
                        "too many backups of this VM are waiting; try again");
    if (consumer->request.done)
        return ppn_fail(failure, PPN_ERROR_BUSY,
                        "the VM's changes are already being collected; try again");
    vm_increment_discard(host, &request->vm, consumer->name);
    (void)ppn_text_copy(consumer->checksums_path, sizeof(consumer->checksums_path), checksums_path);
    consumer->request = *request;
    consumer->request.consumer = consumer->name;
    consumer->request.checksums_path = consumer->checksums_path;
    consumer->request.block_bytes = block;
    consumer->turn = ++host->increments->turns;
    consumer->asked_at = consumer->free_at = os_now(host->loop);
    consumer->tries = 0;
    consumer->gone = consumer->forgotten = false;
    schedule_soon(host->increments);
    *round = consumer;
    return PPN_OK;
}

void vm_increment_cancel(struct vm_increment_round *round)
{
    if (!round)
        return;
    struct job *job = job_for(round);
    round->request.done = NULL;
    if (job && job->takes && job->consumer == round) {
        job->consumer = NULL;
        /* its steps use the caller's memory, so no further step may run */
        if (job->session.request.visit)
            job->session.closing = false;
        vm_session_stop(&job->session, &gave_way);
    }
}

enum ppn_error vm_increment_send(struct vm_host *host, const struct ppn_request_id *vm,
                                 const char *name, int fd, struct ppn_failure *failure)
{
    const struct vm_increment_round *consumer = find_consumer(host->increments, vm, name);
    struct job *job = consumer ? job_for(consumer) : NULL;
    if (!job || !job->consumer || !job->session.exported)
        return ppn_fail(failure, PPN_ERROR_BUSY, "the VM's changes must be collected again");
    return vm_session_send(&job->session, fd, failure);
}

bool vm_increment_is_visited(const struct vm_host *host, const struct ppn_request_id *vm)
{
    const struct vm_increment_round *scrub =
        find_consumer(host->increments, vm, VM_INCREMENT_SCRUB);
    return scrub && job_for(scrub);
}

bool vm_increment_backs_up(const struct vm_host *host, const struct ppn_request_id *vm)
{
    for (const struct job *job = host->increments->jobs; job; job = job->next)
        if (job->takes && ppn_request_id_equal(&job->session.scope.id, vm) &&
            !job->session.request.visit && !vm_session_writes_table(job->session.consumer))
            return true;
    return false;
}

void vm_increment_discard(struct vm_host *host, const struct ppn_request_id *vm, const char *name)
{
    struct vm_increment_round *consumer = find_consumer(host->increments, vm, name);
    if (!consumer || consumer->request.done)
        return;
    vm_increment_cancel(consumer);
    delete_files(host, vm, name);
}

void vm_increment_forget(struct vm_host *host, const struct ppn_request_id *vm, const char *name)
{
    struct vm_increment_round *consumer =
        vm_instance_find_live(host, vm) && vm_bitmap_consumer_valid(name)
            ? get_consumer(host->increments, vm, name)
            : NULL;
    if (!consumer || consumer->gone || consumer->request.done)
        return;
    vm_increment_discard(host, vm, name);
    consumer->gone = true;
    consumer->stamp = (struct stamp){0};
    schedule_soon(host->increments);
}

static void close_increments(struct vm_host *host)
{
    struct vm_increments *increments = host->increments;
    while (increments->jobs) {
        struct vm_instance *instance = vm_instance_find(host, &increments->jobs->session.scope.id);
        if (instance)
            instance->tracking = false;
        vm_session_abandon(&increments->jobs->session);
        free_job(increments, increments->jobs);
    }
    while (increments->consumers)
        free_consumer(increments, increments->consumers);
    vm_stream_pacer_close(&increments->pacer);
    os_timer_stop(&increments->again);
    os_defer_cancel(host->loop, &increments->schedule);
    host->increments = NULL;
    host->increment_look = NULL;
    free(increments);
}

enum ppn_error vm_increments_open(struct vm_host *host, struct ppn_failure *failure)
{
    PPN_ASSERT(host->mover && !host->increments);
    struct vm_increments *increments = calloc(1, sizeof(*increments));
    if (!increments)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    increments->host = increments->pacer.host = host;
    os_closure_init(&increments->schedule, schedule, increments);
    os_timer_init(&increments->again, host->loop, schedule, increments);
    host->increments = increments;
    host->increment_look = &increments->schedule;
    host->close_increments = close_increments;
    for (uint32_t i = 0; i < host->instance_count; i++) {
        char *directory = host->instances[i]->directory;
        (void)!os_directory_each(directory, sweep, directory, NULL);
    }
    return PPN_OK;
}
