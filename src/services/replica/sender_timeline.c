// SPDX-License-Identifier: ISC
#include "services/replica/sender_timeline.h"

#include <stdlib.h>
#include <sys/stat.h>

#include "lib/base/log.h"
#include "lib/base/step.h"
#include "lib/os/os_child.h"
#include "lib/os/os_file.h"
#include "vm/disk/vm_layer.h"
#include "vm/disk/vm_timeline.h"
#include "vm/host/instance/vm_instance.h"
#include "vm/host/vm_host.h"

enum { REPORT_S = 30 };

/* A write can outlive its timeline, which then sets `owner` to NULL. */
struct timeline_write {
    struct node_sender_timeline *owner;
    char directory[VM_PATH_MAX + 1];
    uint64_t epoch, branch;
    struct node_timeline_guest guest;
    /* before the write, what to store; afterwards, what the file contains */
    struct replica_timeline timeline;
    bool replaced; /* another program has changed the file */
    struct ppn_failure failure;
};

static void note_failure(struct node_sender_timeline *timeline, const struct ppn_failure *failure)
{
    ppn_log(PPN_LOG_WARN, "timeline-failed", "text=\"%s\"", failure->text);
    ppn_streak_fail(&timeline->failures, node_replica_now_ms());
    timeline->error = failure->code;
}

/* A bad sector can block a read for seconds, so only the worker thread tries again. */
void node_sender_timeline_load(struct node_sender_timeline *timeline)
{
    char directory[VM_PATH_MAX + 1];
    struct ppn_failure failure;
    if (timeline->stored.epoch != 0 || timeline->failures.count > 0 ||
        vm_host_record(timeline->flows->host, &timeline->vm) == NULL)
        return;

    vm_host_directory(timeline->flows->host, &timeline->vm, directory);
    if (vm_timeline_read(directory, timeline->rounds->epoch, &timeline->stored, &failure) != PPN_OK)
        note_failure(timeline, &failure);
}

/* Whether another program has replaced the disk file, so that QEMU writes to a deleted one. */
static bool runs_on_deleted_disk(struct timeline_write *write)
{
    char path[OS_PATH_MAX];
    struct stat disk;
    if (write->guest.pid == 0 ||
        os_path_join(path, sizeof(path), write->directory, vm_layer(0).file) != PPN_OK ||
        lstat(path, &disk) != 0)
        return false;

    if (write->guest.inode == 0)
        write->guest.inode = disk.st_ino;
    return write->guest.inode != disk.st_ino;
}

/* Timeshift restores files while the daemon runs, and overwriting the restored timeline would hide
 * that. So a restored timeline is continued, on a new branch, because its last branch may already
 * have later generations. */
static void advance(void *context)
{
    struct timeline_write *write = context;
    struct replica_timeline found;
    struct ppn_failure failure = {0};

    /* These writes will be lost when QEMU ends, so their generations must not be stored either. */
    if (runs_on_deleted_disk(write)) {
        replica_timeline_advance(&write->timeline, write->branch);
        return;
    }

    if (vm_timeline_read(write->directory, write->epoch, &found, &failure) != PPN_OK) {
        write->failure = failure;
        return;
    }

    write->replaced = !replica_timeline_equal(&found, &write->timeline);
    write->timeline = found;
    if (write->replaced)
        write->branch = node_replica_seed() >> 1;

    replica_timeline_advance(&found, write->branch);
    if (vm_timeline_write(write->directory, &found, &write->failure) == PPN_OK)
        write->timeline = found;
}

static void on_written(void *context, bool cancelled)
{
    struct timeline_write *write = context;
    struct node_sender_timeline *timeline = write->owner;
    if (timeline == NULL) {
        free(write);
        return;
    }

    int64_t now_ms = node_replica_now_ms();
    if (write->failure.code != PPN_OK) {
        note_failure(timeline, &write->failure);
    } else if (!cancelled) {
        replica_timeline_stored(&timeline->pace, now_ms);
        timeline->failures = (struct ppn_streak){0};
    }

    timeline->stored = write->timeline;
    timeline->branch = write->branch;
    timeline->guest = write->guest;
    timeline->write = NULL;
    free(write);

    timeline->rounds->repeat_ms = timeline->rounds->heard_ms = now_ms;
    os_defer(timeline->flows->pool->loop, timeline->pump);
}

static struct node_timeline_guest current_guest(const struct node_sender_timeline *timeline)
{
    const struct vm_instance *instance = vm_instance_find(timeline->flows->host, &timeline->vm);
    uint64_t pid = instance != NULL && instance->process != NULL
                       ? (uint64_t)os_child_pid(instance->process)
                       : 0;

    return pid == timeline->guest.pid ? timeline->guest : (struct node_timeline_guest){.pid = pid};
}

void node_sender_timeline_taken(struct node_sender_timeline *timeline,
                                const struct replica_timeline_round *round)
{
    bool due = replica_timeline_is_due(&timeline->pace, round, node_replica_now_ms()) &&
               timeline->stored.epoch != 0;
    if ((!due && timeline->failures.count == 0) || timeline->write != NULL)
        return;

    struct timeline_write *write = calloc(1, sizeof(*write));
    if (write == NULL)
        return;

    write->owner = timeline;
    write->epoch = timeline->rounds->epoch;
    write->branch = timeline->branch != 0 ? timeline->branch : node_replica_seed() >> 1;
    write->timeline = timeline->stored;
    write->guest = current_guest(timeline);
    vm_host_directory(timeline->flows->host, &timeline->vm, write->directory);
    if (os_worker_submit(timeline->flows->host->writer, advance, on_written, write) == PPN_OK)
        timeline->write = write;
    else
        free(write);
}

bool node_sender_timeline_report(const struct node_sender_timeline *timeline, const char *vm,
                                 struct ppn_failure *failure)
{
    const char *name = timeline->flows->pool->name;
    if (!ppn_streak_exceeds(&timeline->failures, ppn_seconds(REPORT_S)))
        return false;

    struct ppn_advice advice = {.cause = PPN_CAUSE_COPY_UNCHECKED,
                                .next = timeline->error == PPN_ERROR_NO_SPACE
                                            ? PPN_STEP(SHOW_SPACE, name)
                                            : PPN_STEP(DAEMON_LOG, name),
                                .other = PPN_STEP(MOVE_AWAY, vm)};
    (void)ppn_fail_with(failure, timeline->error, advice,
                        "%s cannot update the file that detects a restored disk: %s", name,
                        ppn_error_text(timeline->error));
    return true;
}

void node_sender_timeline_close(struct node_sender_timeline *timeline)
{
    if (timeline->write != NULL)
        timeline->write->owner = NULL;
}
