// SPDX-License-Identifier: ISC
#include "services/backup/restic/restic_batch.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/inotify.h>
#include <time.h>
#include <unistd.h>

#include "lib/os/os_clock.h"
#include "lib/os/os_file.h"

static bool read_snapshot_id(const char *lines, char id[static RESTIC_ID_TEXT])
{
    static const char key[] = "\"snapshot_id\":\"";
    const char *at = lines != NULL ? strstr(lines, key) : NULL;
    if (at == NULL)
        return false;
    at += strlen(key);
    (void)snprintf(id, RESTIC_ID_TEXT, "%.*s", (int)strspn(at, "0123456789abcdef"), at);
    return id[0] != '\0';
}

static void run_backup(struct restic_batch *batch)
{
    char tags[RESTIC_TAGS_TEXT], when[sizeof("2000-01-01 00:00:00")] = "";
    char parent[sizeof("--parent=") + RESTIC_ID_TEXT] = "--force";
    const char *compression = batch->compress ? "--compression=auto" : "--compression=off";
    time_t seconds = (time_t)(batch->snapshot.unix_ms / 1000);
    struct os_child_result result;
    struct tm parts;

    restic_snapshot_tags(&batch->snapshot, tags);
    if (gmtime_r(&seconds, &parts) != NULL)
        (void)strftime(when, sizeof(when), "%Y-%m-%d %H:%M:%S", &parts);
    if (batch->parent[0] != '\0')
        (void)snprintf(parent, sizeof(parent), "--parent=%s", batch->parent);
    const char *const arguments[] = {
        "backup",    "--json", "--quiet", "--host=ppn", "--ignore-inode",
        parent,      "--tag",  tags,      "--time",     when,
        compression, ".",      NULL};
    if (restic_child_run(&batch->job, &(struct restic_call){arguments, RESTIC_LONG, true, 0},
                         &result) != PPN_OK)
        return;

    if (!read_snapshot_id((const char *)result.out.data, batch->snapshot.id))
        (void)ppn_fail(&batch->job.failure, PPN_ERROR_IO, "restic did not report its snapshot");
    os_child_result_free(&result);
}

static void *run_thread(void *context)
{
    struct restic_batch *batch = context;
    struct ppn_instant began = os_clock_monotonic();

    run_backup(batch);
    batch->took = ppn_between(began, os_clock_monotonic());
    (void)eventfd_write(batch->ended, 1);
    return NULL;
}

static void path_of(const struct restic_batch *batch, uint32_t i,
                    char path[static RESTIC_PIECE_PATH])
{
    restic_piece_path(batch->numbers[i], &batch->pieces->checksums[batch->numbers[i]], path);
}

enum ppn_error restic_batch_start(struct restic_batch *batch, struct restic_job *job,
                                  const struct restic_pieces *pieces)
{
    char path[RESTIC_PIECE_PATH];

    batch->pieces = pieces;
    batch->job = *job;
    batch->closed = 0;
    batch->events = inotify_init1(IN_CLOEXEC | IN_NONBLOCK);
    for (uint32_t i = 0; batch->events >= 0 && i < batch->count; i++) {
        path_of(batch, i, path);
        batch->watches[i] = inotify_add_watch(batch->events, path, IN_CLOSE_NOWRITE | IN_ONESHOT);
    }

    batch->ended = eventfd(0, EFD_CLOEXEC);
    int error = batch->ended < 0 ? errno : pthread_create(&batch->thread, NULL, run_thread, batch);
    batch->runs = error == 0;
    if (batch->runs)
        return PPN_OK;

    os_close(&batch->events);
    os_close(&batch->ended);
    errno = error;
    return restic_local_failure(job, "start restic");
}

/* The process that closed the piece may not have been restic, so the piece is replaced with an
 * unreadable file instead of being truncated. restic then either still has the complete piece open,
 * or fails. It never stores a truncated piece. */
static void empty_piece(const struct restic_batch *batch, uint32_t i)
{
    static const char empty[] = "../../empty";
    char path[RESTIC_PIECE_PATH];

    path_of(batch, i, path);
    int fd = open(empty, O_WRONLY | O_CREAT | O_CLOEXEC, 0200);
    if (fd >= 0 && close(fd) == 0)
        (void)!rename(empty, path);
}

bool restic_batch_poll(struct restic_batch *batch, bool wait)
{
    struct pollfd both[] = {{batch->events, POLLIN, 0}, {batch->ended, POLLIN, 0}};
    struct inotify_event event; /* an event of a watched file carries no name */

    (void)poll(both, 2, wait ? -1 : 0);
    while (both[0].revents != 0 && read(batch->events, &event, sizeof(event)) > 0)
        for (uint32_t i = 0; (event.mask & IN_CLOSE_NOWRITE) != 0 && i < batch->count; i++)
            if (batch->watches[i] == event.wd) {
                empty_piece(batch, i);
                batch->closed++;
            }
    return both[1].revents != 0;
}

enum ppn_error restic_batch_finish(struct restic_batch *batch, struct restic_job *job)
{
    (void)pthread_join(batch->thread, NULL);
    os_close(&batch->events);
    os_close(&batch->ended);
    batch->runs = false;

    if (batch->job.failure.code != PPN_OK)
        job->failure = batch->job.failure;
    return batch->job.failure.code;
}
