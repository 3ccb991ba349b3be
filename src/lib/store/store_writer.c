// SPDX-License-Identifier: ISC
#include "lib/store/store_writer.h"

#include <errno.h>
#include <pthread.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <time.h>
#include <unistd.h>

#include "lib/base/assert.h"
#include "lib/os/os_file.h"
#include "lib/os/os_worker.h"
#include "lib/store/store_reserve.h"

enum {
    GROUP_MAX = 64,          /* batches in one transaction */
    REFILL_S = 5, /* how often an idle writer checks the reserve */
    STACK_SIZE = 256 * 1024, /* LMDB needs a few KiB */
    ROOM_BYTES = 1024 * 1024 /* the disk is full if less than this would stay free */
};

struct list {
    struct store_job *first, *last;
};

struct store_writer {
    struct store_writer_config config;
    pthread_mutex_t mutex;
    pthread_cond_t wanted;   /* signals a new job, or `stopping` */
    pthread_cond_t progress; /* jobs were finished */
    struct list waiting, finished;
    uint64_t queued_bytes, syncs;
    bool stopping, started;
    /* Writer thread only. */
    bool broken;  /* the disk had an error: no further write is tried */
    pthread_t thread;
    int event_fd;
    struct os_io io;
    struct os_closure wake;
};

static void push(struct list *list, struct store_job *job)
{
    job->next = NULL;
    if (list->last)
        list->last->next = job;
    else
        list->first = job;
    list->last = job;
}

static struct store_job *pop(struct list *list)
{
    struct store_job *job = list->first;
    if (!job)
        return NULL;
    list->first = job->next;
    if (!list->first)
        list->last = NULL;
    job->next = NULL;
    return job;
}

static bool disk_is_full(const struct store_writer *writer, size_t bytes)
{
    struct os_space space;
    return os_file_space(writer->config.directory, &space, NULL) == PPN_OK &&
           space.free_bytes < bytes * 2 + ROOM_BYTES;
}

/* On a full disk a write can be short, and LMDB reports that as EIO. It is safe to report NO_SPACE
 * instead, because no acknowledged data depends on the pages of a failed transaction. */
static enum ppn_error write_batches(struct store_writer *writer, bool view,
                                    const struct store_batch *const *batches, uint32_t count,
                                    size_t bytes)
{
    enum ppn_error error =
        store_env_commit(view ? writer->config.view : writer->config.durable, batches, count);
    return error == PPN_ERROR_IO && disk_is_full(writer, bytes) ? PPN_ERROR_NO_SPACE : error;
}

/* Frees a part of the reserve, but only for a durable write on a full disk. The view can wait, and
 * the reserve does not help when LMDB's map is full. */
static bool give_room(struct store_writer *writer, bool view, size_t bytes)
{
    return !view && disk_is_full(writer, bytes) && store_reserve_give(writer->config.directory);
}

static enum ppn_error commit(struct store_writer *writer, struct store_job *const *jobs,
                             uint32_t count)
{
    const struct store_batch *batches[GROUP_MAX];
    size_t bytes = 0, operations = 0;
    bool view = jobs[0]->view;
    for (uint32_t i = 0; i < count; i++) {
        batches[i] = &jobs[i]->batch;
        bytes += jobs[i]->batch.size;
        operations += jobs[i]->batch.count;
    }
    if (writer->broken)
        return PPN_ERROR_IO;
    if (operations == 0)
        return PPN_OK;
    enum ppn_error error = write_batches(writer, view, batches, count, bytes);
    while (error == PPN_ERROR_NO_SPACE && give_room(writer, view, bytes))
        error = write_batches(writer, view, batches, count, bytes);
    if (error == PPN_OK)
        store_reserve_fill(writer->config.directory);
    /* Damage that a write finds is fatal, like a disk error. */
    if (error == PPN_ERROR_CORRUPT)
        error = PPN_ERROR_IO;
    writer->broken |= error == PPN_ERROR_IO && !view;
    return error;
}

/* A rebuild never takes the reserve. Its errors leave the store as it was, so they are not reported
 * as the fatal IO, unless later commits could be lost. */
static enum ppn_error rebuild(struct store_writer *writer)
{
    struct store_env *env = writer->config.durable;
    char directory[OS_PATH_MAX];
    if (writer->broken)
        return PPN_ERROR_IO;
    if (disk_is_full(writer, store_env_bytes(env)))
        return PPN_ERROR_NO_SPACE;

    enum ppn_error error =
        os_path_join(directory, sizeof(directory), writer->config.directory, "durable");
    if (error == PPN_OK)
        error = store_env_rebuild(env, directory, &writer->broken);
    return error == PPN_ERROR_IO && !writer->broken ? PPN_ERROR_CORRUPT : error;
}

static void commit_group(struct store_writer *writer, struct store_job *const *jobs, uint32_t count)
{
    if (jobs[0]->rebuilds) {
        jobs[0]->error = rebuild(writer);
        return;
    }

    enum ppn_error error = commit(writer, jobs, count);
    bool alone = count > 1 && (error == PPN_ERROR_NO_SPACE || error == PPN_ERROR_NO_MEMORY);
    for (uint32_t i = 0; i < count; i++)
        if (jobs[i]->error == PPN_OK)
            jobs[i]->error = alone ? commit(writer, &jobs[i], 1) : error;
}

static bool may_share_commit(const struct store_job *one, const struct store_job *other)
{
    return one->view == other->view && !one->rebuilds && !other->rebuilds;
}

/* Takes jobs of one environment from the front. */
static uint32_t take_group(struct store_writer *writer, struct store_job **jobs)
{
    uint32_t count = 0;
    while (count < GROUP_MAX && writer->waiting.first &&
           (count == 0 || may_share_commit(writer->waiting.first, jobs[0])))
        jobs[count++] = pop(&writer->waiting);
    return count;
}

/* Moves shrink the reserve too, and the space to refill it can appear at any time. */
static void await_job(struct store_writer *writer)
{
    struct timespec until;
    (void)clock_gettime(CLOCK_MONOTONIC, &until);
    until.tv_sec += REFILL_S;

    int result = pthread_cond_clockwait(&writer->wanted, &writer->mutex, CLOCK_MONOTONIC, &until);
    if (result != ETIMEDOUT || writer->broken)
        return;

    pthread_mutex_unlock(&writer->mutex);
    store_reserve_fill(writer->config.directory);
    pthread_mutex_lock(&writer->mutex);
}

static void *run(void *context)
{
    struct store_writer *writer = context;
    struct store_job *jobs[GROUP_MAX];
    pthread_mutex_lock(&writer->mutex);
    for (;;) {
        while (!writer->waiting.first && !writer->stopping)
            await_job(writer);
        uint32_t count = take_group(writer, jobs);
        if (count == 0)
            break;
        pthread_mutex_unlock(&writer->mutex);
        commit_group(writer, jobs, count);
        pthread_mutex_lock(&writer->mutex);
        writer->syncs++;
        for (uint32_t i = 0; i < count; i++) {
            writer->queued_bytes -= jobs[i]->batch.size;
            jobs[i]->finished = true;
            if (!jobs[i]->waited)
                push(&writer->finished, jobs[i]);
        }
        pthread_cond_broadcast(&writer->progress);
        uint64_t one = 1;
        ssize_t written = write(writer->event_fd, &one, sizeof one);
        PPN_ASSERT(written == sizeof one);
    }
    pthread_mutex_unlock(&writer->mutex);
    return NULL;
}

static void report_all(struct store_writer *writer)
{
    for (;;) {
        pthread_mutex_lock(&writer->mutex);
        struct store_job *job = pop(&writer->finished);
        pthread_mutex_unlock(&writer->mutex);
        if (!job)
            return;
        writer->config.report(writer->config.context, job);
    }
}

static void on_finished(void *context, unsigned ready)
{
    (void)ready;
    struct store_writer *writer = context;
    uint64_t count;
    if (read(writer->event_fd, &count, sizeof count) == (ssize_t)sizeof count)
        report_all(writer);
}

static void wake(void *context)
{
    struct store_writer *writer = context;
    pthread_mutex_lock(&writer->mutex);
    pthread_cond_signal(&writer->wanted);
    pthread_mutex_unlock(&writer->mutex);
}

static bool start(struct store_writer *writer)
{
    writer->started = os_thread_start(&writer->thread, STACK_SIZE, run, writer);
    return writer->started;
}

enum ppn_error store_writer_open(const struct store_writer_config *config,
                                 struct store_writer **out, struct ppn_failure *failure)
{
    PPN_ASSERT(config->report != NULL);
    *out = NULL;
    struct store_writer *writer = calloc(1, sizeof *writer);
    int event_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    if (!writer || event_fd < 0) {
        free(writer);
        if (event_fd >= 0)
            close(event_fd);
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "no memory for the store");
    }
    writer->config = *config;
    writer->event_fd = event_fd;
    pthread_mutex_init(&writer->mutex, NULL);
    pthread_cond_init(&writer->wanted, NULL);
    pthread_cond_init(&writer->progress, NULL);
    os_io_init(&writer->io, config->loop, event_fd, on_finished, writer);
    os_io_want(&writer->io, OS_READABLE);
    os_closure_init(&writer->wake, wake, writer);
    if (!start(writer)) {
        store_writer_close(writer);
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "cannot start the store's thread");
    }
    *out = writer;
    return PPN_OK;
}

void store_writer_close(struct store_writer *writer)
{
    if (!writer)
        return;
    pthread_mutex_lock(&writer->mutex);
    writer->stopping = true;
    pthread_cond_signal(&writer->wanted);
    pthread_mutex_unlock(&writer->mutex);
    if (writer->started)
        pthread_join(writer->thread, NULL);
    report_all(writer);
    PPN_ASSERT(!writer->waiting.first && writer->queued_bytes == 0);
    os_defer_cancel(writer->config.loop, &writer->wake);
    os_io_stop(&writer->io);
    close(writer->event_fd);
    pthread_cond_destroy(&writer->progress);
    pthread_cond_destroy(&writer->wanted);
    pthread_mutex_destroy(&writer->mutex);
    free(writer);
}

/* The thread is woken from the loop, so that the jobs of one callback share a commit. */
void store_writer_submit(struct store_writer *writer, struct store_job *job)
{
    pthread_mutex_lock(&writer->mutex);
    PPN_ASSERT(!writer->stopping);
    push(&writer->waiting, job);
    writer->queued_bytes += job->batch.size;
    pthread_mutex_unlock(&writer->mutex);
    os_defer(writer->config.loop, &writer->wake);
}

void store_writer_wait(struct store_writer *writer, struct store_job *job)
{
    job->waited = true;
    store_writer_submit(writer, job);
    wake(writer);
    pthread_mutex_lock(&writer->mutex);
    while (!job->finished)
        pthread_cond_wait(&writer->progress, &writer->mutex);
    pthread_mutex_unlock(&writer->mutex);
}

struct store_writer_stats store_writer_stats(struct store_writer *writer)
{
    pthread_mutex_lock(&writer->mutex);
    struct store_writer_stats stats = {writer->queued_bytes, writer->syncs};
    pthread_mutex_unlock(&writer->mutex);
    return stats;
}
