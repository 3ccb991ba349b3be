// SPDX-License-Identifier: ISC
#pragma once

/* Decides the steps of taking, removing and reverting to a snapshot. Pure. The shell
 * (vm/host/operations/vm_snapshot.h) asks for the next action, does it, and reports the result.
 *
 * The list of snapshots records each intended change before the disk is changed. Every operation
 * first compares the list with the disk, and completes any unfinished work. After a crash, the same
 * operation can therefore run again with the same id, and takes effect only once.
 *
 *   take     record TAKING and save the firmware state -> freeze -> create -> thaw -> record READY
 *   remove   record REMOVING -> delete -> remove the entry
 *   revert   stop the guest -> take a snapshot of the current state -> record "reverting" -> apply
 *            -> grow to the current size -> restore the firmware state and record "reverted"
 *   restore  a revert without a name, which applies a disk from a backup instead of a snapshot
 *
 * Invariants: A READY snapshot exists in the disk. The disk's state is never discarded unless a
 * snapshot contains it. The guest does not run while the list says "reverting". A snapshot is
 * marked as frozen only if it was created between a successful freeze and a successful thaw.
 *
 *   failure                          result
 *   the daemon dies                  qemu-img ends with it, and the next run continues
 *   ... while the guest is frozen    ppn-freeze thaws it, and the next run thaws it again
 *   ... while the guest is paused    the next run resumes it (only encrypted guests are paused)
 *   QEMU, qemu-img or the power      the refcounts are repaired, and the work continues offline
 *   no space to take or remove       the operation fails, and the list matches the disk
 *   no space while reverting         the operation waits for space, with the guest off
 *   no space while restoring         the saved state is applied, and the operation fails
 *   the snapshot is too large        the saved state is applied, and the operation fails
 *   the snapshot cannot be applied   the saved state is applied, and the operation fails
 *   applying the saved state fails   the result is CORRUPT, and the guest must stay off */

#include "vm/disk/vm_snapshots.h"

enum vm_snapshot_verb {
    VM_SNAPSHOT_TAKE,
    VM_SNAPSHOT_REMOVE, /* succeeds if no snapshot has that name */
    VM_SNAPSHOT_REVERT, /* with an empty name, it restores the disk in VM_FETCHED_FOLDER */
    /* A hidden snapshot for reading the disk while the guest runs. Any other verb removes it,
     * unless it is in use. */
    VM_SNAPSHOT_TAKE_TEMPORARY,
    VM_SNAPSHOT_TIDY /* only completes unfinished work, and removes temporary snapshots */
};

enum vm_snapshot_action {
    VM_SNAPSHOT_DO_END,     /* finish with `outcome` */
    VM_SNAPSHOT_DO_STOP,    /* stop the guest, and ask again when it is off; no result */
    VM_SNAPSHOT_DO_WAIT,    /* wait a few seconds for space or the lock; no result */
    VM_SNAPSHOT_DO_WRITE,   /* copy the files that `firmware` selects, and then write `list` */
    VM_SNAPSHOT_DO_QUERY,   /* query the disk, and call vm_snapshot_plan_queried */
    VM_SNAPSHOT_DO_REPAIR,  /* qemu-img check -r all */
    VM_SNAPSHOT_DO_RECOVER, /* resume a guest that an earlier run left frozen or paused */
    VM_SNAPSHOT_DO_FREEZE,  /* THAW follows even if the guest could not be frozen */
    VM_SNAPSHOT_DO_THAW,    /* fails if the guest did not stay frozen throughout */
    VM_SNAPSHOT_DO_CREATE,  /* this and the next two act on `subject` */
    VM_SNAPSHOT_DO_DELETE,
    VM_SNAPSHOT_DO_APPLY,
    VM_SNAPSHOT_DO_GROW,         /* grow the disk to the VM's current size */
    VM_SNAPSHOT_DO_APPLY_FETCHED /* works even if the disk is only partly written */
};

enum vm_snapshot_firmware {
    VM_SNAPSHOT_FIRMWARE_KEEP,
    VM_SNAPSHOT_FIRMWARE_SAVE,
    VM_SNAPSHOT_FIRMWARE_RESTORE,
    VM_SNAPSHOT_FIRMWARE_FETCHED
};

/* The VM's state when the next action is requested. The guest is never starting or stopping at that
 * time. */
struct vm_snapshot_facts {
    bool runs;
    bool paused;
    bool has_space;          /* the machine's disk is not nearly full */
    uint64_t needed_bytes;   /* the free space that `has_space` requires */
    uint64_t file_bytes;     /* the virtual size that disk.qcow2 should have */
    struct vm_snapshot here; /* the time and the VM, for a new snapshot */
};

struct vm_snapshot_plan {
    enum vm_snapshot_verb verb;
    struct ppn_request_id id;
    char name[PPN_NAME_MAX + 1];
    bool cancelled; /* set by the shell; ignored once the disk has begun to change */

    struct vm_snapshots list;
    struct vm_snapshot subject;
    enum vm_snapshot_firmware firmware; /* what to do with the firmware state of `subject` */
    const char *step;                   /* the step that the last result reached, or NULL */
    struct ppn_failure outcome;

    /* The rest is private. */
    enum vm_snapshot_action action;
    const char *step_written; /* the step to report once the list is written */
    /* `dirty`: the list must be written. `committed`: the disk was changed */
    bool dirty, committed;
    bool known, repaired; /* the disk was queried, or repaired, since the last interruption */
    bool may_be_frozen, freezing, created, applied, grown, undoing, waits, given_up;
    uint32_t interruptions;
    uint64_t disk_bytes;
};

/* Checks whether the request is possible with this list. If not, *failure explains why to the
 * user. */
enum ppn_error vm_snapshot_check(struct vm_snapshots *list, enum vm_snapshot_verb verb,
                                 const char *name, const struct vm_snapshot_facts *facts,
                                 struct ppn_failure *failure) PPN_CHECK;

/* The caller must zero the plan, and set verb, id, name and list. */
void vm_snapshot_plan_begin(struct vm_snapshot_plan *plan);
enum vm_snapshot_action vm_snapshot_plan_next(struct vm_snapshot_plan *plan,
                                              const struct vm_snapshot_facts *facts);
/* Reports the result of the last action. CLOSED means that its process ended partway through, and
 * BUSY that it did not start. */
void vm_snapshot_plan_done(struct vm_snapshot_plan *plan, const struct ppn_failure *failure);
/* Reports a successful QUERY. `image` is QEMU's image information, and may be malformed. */
void vm_snapshot_plan_queried(struct vm_snapshot_plan *plan, const struct json_t *image);
/* Returns the final result, whose code is PPN_OK on success. CORRUPT means that the disk may be
 * partly reverted, so it must not boot. */
struct ppn_failure vm_snapshot_plan_outcome(const struct vm_snapshot_plan *plan);
