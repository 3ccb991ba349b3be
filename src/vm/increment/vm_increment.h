// SPDX-License-Identifier: ISC
#pragma once

/* Takes increments of a VM's disk for named consumers (its replica, a backup repository), whether
 * the VM runs or not. An increment brings a consumer from one point to the next. A point is the
 * disk and the pack (vm_pack.h) at one instant, with a random id.
 *
 * QEMU exports the point, and keeps the blocks that the guest overwrites in the meantime in a
 * scratch file (image fleecing). ppn-stream sends the export as a stream (vm_stream.h). QEMU never
 * writes to a consumer, so no consumer can slow the guest down. One round:
 *
 *   queued --> clean up --> has a bitmap for the consumer's point? --no--> UNKNOWN_POINT
 *     ^                       | yes, or none is needed                     (ask for DIFFERENCES)
 *     |                       +-- nothing changed --> UNCHANGED
 *     |                       v
 *     +-- a command or a    [checksums] --> [freeze] --> new bitmap and job, at once --> TAKEN
 *         start goes first                                                                 |
 *                           DELIVERED or LOST <-- clean up <-- send; again after a CUT <---+
 *
 * Invariants:
 * - A dirty bitmap is named after a consumer and a point, and has every change since that point.
 *   There is no other state. A consumer has two bitmaps: one for the point that it last requested
 *   changes from, and one for the latest increment.
 * - Nothing is acknowledged. The consumer's next request names the point that it has, so an
 *   increment or its receipt may be lost at any moment.
 * - A consumer has at most one increment here. Its next request deletes it.
 * - The export ends before the job that saves the old blocks, so no stream mixes two points.
 * - Only the new data of a slice rests for busy guests (vm_increment_pace.h).
 * - A round stops when the disk space that its kind of work is allowed runs out (lib/model/disk.h).
 * - No round runs while a task keeps the VM from starting or updates it, or while the VM is moved
 *   or resized. Requests wait until their `timeout`.
 *
 *   what happens                            then
 *   a consumer hangs, or is away for weeks  LOST, and the bitmaps collect the changes
 *   ppn-node dies                           the next daemon ends the job and deletes all
 *                                           increments; the bitmaps of a running guest stay valid
 *   QEMU is killed, or the power fails      UNKNOWN_POINT
 *   revert, move, takeover                  UNKNOWN_POINT, but see vm_departure_track
 *   snapshot, resize, move, start, stop     the round starts over automatically; once TAKEN, it is
 *                                           LOST
 *   a block is unreadable or corrupt        LOST with the cause DISK_DAMAGED, and a repair begins
 *   the disk fills up                       NO_SPACE; the file is deleted, and the bitmaps stay */

#include <stdint.h>

#include "lib/base/error.h"
#include "lib/base/id.h"
#include "lib/base/time.h"
#include "lib/model/disk.h"
#include "vm/qemu/vm_image.h"

struct vm_host;
struct vm_increment_round;
struct vm_script;
struct vm_stream_result;

#define VM_INCREMENT_REPLICA "replica" /* the consumer that is the VM's replica */
#define VM_INCREMENT_SCRUB   "scrub"   /* the consumer that scrubs and repairs (vm/scrub) */

enum {
    VM_INCREMENT_CONSUMER_MAX = 63,  /* letters, digits, '-', '_' and '.' */
    VM_INCREMENT_CONSUMERS_MAX = 16, /* per VM; adding another drops the bitmaps of the oldest */
    /* simultaneous rounds of a running VM; a VM that is off has one */
    VM_INCREMENT_ROUNDS_MAX = 3,
    VM_INCREMENT_IDLE_S = 600,         /* a stream that nobody reads for this long is LOST */
    VM_INCREMENT_BLOCK_MIN = 64 * 1024 /* the smallest unit that QEMU copies or a resync marks */
};

enum vm_increment_kind {
    VM_INCREMENT_CHANGES,     /* the blocks written since `point` */
    VM_INCREMENT_DIFFERENCES, /* the blocks that differ from a table of checksums */
    VM_INCREMENT_OVERLAY,     /* for a consumer that has only the base image */
    VM_INCREMENT_FLAT         /* for a consumer that has nothing */
};

enum vm_increment_outcome {
    VM_INCREMENT_TAKEN,
    VM_INCREMENT_UNCHANGED,    /* the consumer's point is the current state; there is no stream */
    VM_INCREMENT_UNKNOWN_POINT /* only for CHANGES; the other fields are zero */
};

struct vm_increment {
    enum vm_increment_outcome outcome;
    struct ppn_request_id point; /* the consumer's point once it has applied the increment */
    /* The increment has everything that the guest wrote before this time. */
    struct ppn_instant taken; /* by os_clock_boottime, which counts sleep, not by os_now */
    struct ppn_wall taken_wall;
    uint64_t disk_bytes; /* the virtual size, which may have grown */
    bool frozen;         /* the guest's file systems were frozen, or it was off */
    /* The pack (vm_pack.h) without console log and snapshots, or "" if it has not changed. It is
     * not synced. It stays until the consumer's next request or vm_increment_discard, or until the
     * VM's folder leaves this machine. */
    char pack_path[VM_PATH_MAX + 1];
};

/* Called once from the loop, never from inside vm_increment_take; the round is then invalid. Either
 * the increment or the failure is NULL. NOT_FOUND means that the VM is gone or in the trash. The
 * other failures are NO_SPACE and QEMU's errors. */
typedef void vm_increment_done_fn(void *context, const struct vm_increment *increment,
                                  const struct ppn_failure *failure);

enum vm_stream_event {
    VM_INCREMENT_CUT,       /* the socket broke; pass a new one to vm_increment_send */
    VM_INCREMENT_DELIVERED, /* the reader has the whole stream, and `result` describes it */
    VM_INCREMENT_LOST       /* `failure` says why; BUSY if other work on the VM had priority */
};
/* Called from the loop after TAKEN, until the stream is DELIVERED or LOST, or is discarded. The
 * pack outlives a delivery. */
typedef void vm_increment_event_fn(void *context, enum vm_stream_event event,
                                   const struct vm_stream_result *result,
                                   const struct ppn_failure *failure);

struct vm_increment_request {
    struct ppn_request_id vm;
    const char *consumer; /* the string is copied */
    /* An increment consists of whole blocks of this size, including data from the base image. It is
     * a power of two from VM_STREAM_ALIGNMENT to VM_STREAM_DATA_MAX; 0 means the smallest. */
    uint32_t block_bytes;
    enum vm_increment_kind kind;
    struct ppn_request_id point;
    const char *checksums_path;  /* a table (vm_checksums.h); keep the file until `done` */
    bool freeze;                 /* freeze the guest's file systems, if it has the guest agent */
    bool new_point;              /* never answer UNCHANGED, but take an empty increment */
    bool routine;                /* nobody waits for it, and the next round follows by itself */
    bool while_stopping;         /* do not wait for a guest that was asked to shut down */
    struct ppn_duration timeout; /* how long to wait for other work on the VM; 0 means forever */
    vm_increment_done_fn *done;
    void *context;

    /* Unless NULL, the round takes no increment, and runs these steps (vm_increment_session.h). */
    void (*const *visit)(struct vm_script *script);

    /* A visit needs none of the rest. */
    vm_increment_event_fn *on_event;
    /* With CHANGES or DIFFERENCES, a nonzero value means that the consumer has received slices up
     * to this offset, and has nothing above it. It gets the rest as with OVERLAY, or as with FLAT
     * if `flat` is set. */
    uint64_t filled_bytes;
    bool flat;
    struct ppn_duration slice; /* these two end a slice; see struct vm_stream_source */
    bool halves;
};

/* Queues a round. The caller must not hold the VM, or the round waits forever. Fails with NOT_FOUND
 * if there is no such VM, with BUSY if this consumer already has a round, with FULL if there are
 * too many consumers, and with INVALID for a bad name or block size. */
enum ppn_error vm_increment_take(struct vm_host *host, const struct vm_increment_request *request,
                                 struct vm_increment_round **round,
                                 struct ppn_failure *failure) PPN_CHECK;
/* Ends the round without calling `done`. Call it before vm_host_close. NULL is allowed. */
void vm_increment_cancel(struct vm_increment_round *round);

/* Sends the consumer's stream to a socket, which replaces any earlier one. The caller still owns
 * the socket. BUSY means that the stream no longer exists, so take a new increment. */
enum ppn_error vm_increment_send(struct vm_host *host, const struct ppn_request_id *vm,
                                 const char *consumer, int fd,
                                 struct ppn_failure *failure) PPN_CHECK;

bool vm_increment_is_visited(const struct vm_host *host, const struct ppn_request_id *vm);
/* Whether a round is under way for a backup. */
bool vm_increment_backs_up(const struct vm_host *host, const struct ppn_request_id *vm);

/* Ends the consumer's last increment, delivered or not, and deletes its files. It returns quickly. */
void vm_increment_discard(struct vm_host *host, const struct ppn_request_id *vm,
                          const char *consumer);
/* Deletes the files of a consumer that is gone and has no round, and soon also its bitmaps. */
void vm_increment_forget(struct vm_host *host, const struct ppn_request_id *vm,
                         const char *consumer);

/* Call it once, after vm_moves_open and before the loop runs. vm_host_close undoes it. */
enum ppn_error vm_increments_open(struct vm_host *host, struct ppn_failure *failure) PPN_CHECK;

/* Returns the kind of work (lib/model/disk.h) that applies to a round for the VM's replica, and to the
 * checksum table that the round needs. */
enum ppn_work vm_increment_replica_work(const struct vm_host *host, const struct ppn_request_id *vm,
                                        bool resync);
/* Whether this machine is so full that it refuses a round for a replica if the VM has any changes. */
bool vm_increment_lacks_space(const struct vm_host *host);
