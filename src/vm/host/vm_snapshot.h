// SPDX-License-Identifier: ISC
#pragma once

/* Takes, removes and reverts to snapshots of a held VM: by QMP while it runs, else by qemu-img.
 *
 * The list (vm_snapshots.h) says what is intended before the disk changes. Every operation first
 * compares the list with the disk and finishes what an earlier one left. So after a crash the caller
 * runs the same operation with the same id again, and it has its effect once.
 *
 *   take     TAKING in the list -> copy UEFI variables -> freeze -> snapshot -> thaw -> READY
 *   remove   REMOVING in the list -> delete in the disk -> out of the list
 *   revert   stop the guest -> take the present state -> "reverting" in the list -> apply, grow to
 *            the present size, put UEFI variables back -> done in the list
 *
 * Invariants: a READY snapshot is in the disk. No state of the disk is given up that is not in a
 * snapshot. No guest runs between "reverting" and done. Only a snapshot that was made between a
 * freeze and a thaw that both succeeded is called frozen.
 *
 *   what fails                   then
 *   the daemon, guest frozen     ppn-freeze thaws by itself; the next run thaws once more
 *   the daemon, any time         qemu-img ends with it; the next run goes on
 *   QEMU, qemu-img or the power  reference counts are repaired before anything else is done
 *   no space, take or remove     it fails, and the list says what is in the disk
 *   no space while reverting     it waits for room, with the guest off
 *   the snapshot does not apply  back to the state that was kept, and it fails */

#include "base/error.h"
#include "base/id.h"
#include "base/time.h"
#include "vm/host/vm_hold.h"

enum vm_snapshot_verb {
    VM_SNAPSHOT_TAKE,
    VM_SNAPSHOT_REMOVE,
    VM_SNAPSHOT_REVERT,
    /* A snapshot that people do not see, for a copy of the disk. Any operation with another id
     * removes it. */
    VM_SNAPSHOT_TAKE_TEMPORARY,
    VM_SNAPSHOT_TIDY /* only finishes what was left, and removes temporary snapshots */
};

struct vm_snapshot;

/* made: the snapshot that was taken, or that keeps the state before a revert; else NULL. */
typedef void vm_snapshot_done_fn(void *context, const struct vm_snapshot *made,
                                 const struct ppn_failure *failure);

struct vm_snapshot_request {
    enum vm_snapshot_verb verb;
    struct ppn_request_id id;         /* of the task; also of the snapshot that it makes */
    const char *name;                 /* TAKE, REMOVE, REVERT; copied */
    struct ppn_duration stop_timeout; /* REVERT: as for vm_hold_stop */
    /* May be NULL. A step is durable, and its work begins when this returns. */
    void (*on_step)(void *context, const char *step);
    vm_snapshot_done_fn *done; /* once, from the loop; the operation is freed then */
    void *context;
};

struct vm_snapshot_op;

/* It forbids launches (vm_hold_allow_start). The hold must outlive the operation. */
enum ppn_error vm_snapshot_begin(struct vm_hold *hold, const struct vm_snapshot_request *request,
                                 struct vm_snapshot_op **op, struct ppn_failure *failure) PPN_CHECK;
/* Asks it to end with CANCELLED. False: it has begun to change the disk, and goes on. */
bool vm_snapshot_cancel(struct vm_snapshot_op *op);
/* For the end of the daemon: as a crash, and `done` is not called. NULL is allowed. */
void vm_snapshot_abandon(struct vm_snapshot_op *op);
