// SPDX-License-Identifier: ISC
#pragma once

/* Takes increments of a VM's disk for named sinks, whether the VM runs or not. An increment is a
 * local qcow2 file (vm_track_file.h) that brings a sink from one point to the next. A point is the
 * disk and the pack at one instant, with a random id. QEMU never writes to a sink, so no sink can
 * slow the guest.
 *
 *   queued --> clean up --> has the bitmap of the sink's point? --no--> UNKNOWN_POINT
 *     ^                       | yes, or a new start                        (ask for DIFFERENCES)
 *     |                       +-- nothing changed --> UNCHANGED
 *     |                       v
 *     +-- a command or a    [sums] --> [freeze] --> new bitmap and job, at once --> TAKEN
 *         start goes first
 *
 * Invariants:
 * - A bitmap is named after a sink and a point, and has every change since that point. There is no
 *   other state. A sink has two: of the point that it named last, and of the increment on its way.
 * - Nothing is confirmed. The sink's next request names the point that it has, so an increment or
 *   its receipt may be lost at any moment.
 * - A sink has at most one increment here. Its next request deletes it.
 * - A round leaves VM_TRACK_RESERVE times the room at which paused guests go on (vm_start.h).
 * - No round runs while a task keeps the VM from starting (vm_hold.h), or it moves or grows.
 *   Requests wait, as long as their patience lasts.
 *
 *   what happens                           then
 *   the sink hangs, or is away for weeks   one file waits, and the bitmaps collect the rest
 *   ppn-node dies                          the next one ends the job and deletes all increments;
 *                                          the bitmaps of a running guest are still good
 *   QEMU is killed, or the power fails     UNKNOWN_POINT
 *   revert, move, takeover                 UNKNOWN_POINT
 *   snapshot, resize, move, start, stop    the round is given up, and begins again by itself
 *   the disk fills up                      NO_SPACE; the file is deleted, the bitmaps stay */

#include <stdbool.h>
#include <stdint.h>

#include "base/error.h"
#include "base/id.h"
#include "base/time.h"
#include "vm/qemu/vm_image.h"

struct vm_host;
struct vm_track_round;

enum {
    VM_TRACK_SINK_MAX = 63,         /* letters, digits, '-', '_' and '.' */
    VM_TRACK_SINKS_MAX = 16,        /* of one VM; a further one drops the bitmaps of the oldest */
    VM_TRACK_BLOCK_MIN = 64 * 1024, /* QEMU copies no less */
    VM_TRACK_BLOCK_MAX = 4096 * 1024,
    VM_TRACK_RESERVE = 2
};

enum vm_track_kind {
    VM_TRACK_CHANGES,     /* since `point` */
    VM_TRACK_DIFFERENCES, /* from the table `sums_path` */
    VM_TRACK_OVERLAY,     /* for a sink that has the base image and nothing else */
    VM_TRACK_FLAT         /* for a sink that has nothing */
};

enum vm_track_outcome {
    VM_TRACK_TAKEN,
    VM_TRACK_UNCHANGED,    /* the sink's point is the present state; there is no file */
    VM_TRACK_UNKNOWN_POINT /* only after CHANGES; the other fields are zero */
};

struct vm_increment {
    enum vm_track_outcome outcome;
    struct ppn_request_id point; /* that the sink has with it */
    /* It has all that the guest wrote before this time. */
    struct ppn_instant taken; /* of os_clock_boottime, which counts sleep; not of os_now */
    struct ppn_wall taken_wall;
    uint64_t disk_bytes; /* the virtual size, which may have grown */
    bool frozen;         /* the guest's file systems were frozen, or it was off */
    /* The files are not synced, and stay until the sink's next request or vm_track_discard. They
     * go with the VM's folder when that leaves. */
    char path[VM_PATH_MAX + 1]; /* it holds no range if only the pack has changed */
    uint64_t file_bytes;
    /* vm_pack.h, without console log and snapshots. "": it is as at the sink's point. */
    char pack_path[VM_PATH_MAX + 1];
};

/* Once, from the loop, never from inside vm_track_take. The round is invalid from then on. One of
 * the two is NULL. NOT_FOUND: the VM is gone or in the trash; NO_SPACE; else QEMU's words. */
typedef void vm_track_done_fn(void *context, const struct vm_increment *increment,
                              const struct ppn_failure *failure);

struct vm_track_request {
    struct ppn_request_id vm;
    const char *sink; /* copied */
    /* An increment has whole blocks of this size, with the base image's part of them; only OVERLAY
     * has blocks of VM_TRACK_BLOCK_MIN. A power of two; 0: VM_TRACK_BLOCK_MIN. */
    uint32_t block_bytes;
    enum vm_track_kind kind;
    struct ppn_request_id point;
    const char *sums_path; /* vm_sums.h; copied. The file stays the caller's, until `done`. */
    bool freeze;           /* the guest's file systems, if it has the agent */
    bool while_stopping;   /* it does not wait for a guest that was asked to shut down */
    struct ppn_duration patience; /* with other work on the VM, then TIMEOUT; 0: for ever */
    vm_track_done_fn *done;
    void *context;
};

/* The caller must not hold the VM, or the round waits for ever. NOT_FOUND; BUSY: this sink has a
 * round already; FULL: too many sinks; INVALID: the sink's name or the block size. */
enum ppn_error vm_track_take(struct vm_host *host, const struct vm_track_request *request,
                             struct vm_track_round **round, struct ppn_failure *failure) PPN_CHECK;
/* `done` does not follow. Before vm_host_close. NULL is allowed. */
void vm_track_cancel(struct vm_track_round *round);

/* Deletes the files of the sink's last increment, whether it has arrived or not. Quick. */
void vm_track_discard(struct vm_host *host, const struct ppn_request_id *vm, const char *sink);
/* The sink is gone, and has no round: deletes its files, and its bitmaps soon. Repeatable. */
void vm_track_forget(struct vm_host *host, const struct ppn_request_id *vm, const char *sink);

/* Once, after vm_moves_open and before the loop runs. vm_host_close ends it. */
enum ppn_error vm_tracks_open(struct vm_host *host, struct ppn_failure *failure) PPN_CHECK;
