// SPDX-License-Identifier: ISC
#pragma once

/* Takes, removes and reverts to snapshots of a held VM: by QMP while it runs, else by qemu-img.
 * vm_snapshot_plan.h has the steps, and what follows from each failure. After a crash the caller
 * runs the same operation with the same id again. */

#include "lib/base/error.h"
#include "lib/base/id.h"
#include "lib/base/time.h"
#include "vm/disk/vm_snapshot_plan.h"
#include "vm/host/control/vm_hold.h"

/* `made` is the snapshot that was taken, or NULL. For a revert, it holds the state before the
 * revert. */
typedef void vm_snapshot_done_fn(void *context, const struct vm_snapshot *made,
                                 const struct ppn_failure *failure);

struct vm_snapshot_request {
    enum vm_snapshot_verb verb;
    struct ppn_request_id id; /* the id of the task, and of the snapshot that it creates */
    /* for TAKE, REMOVE and REVERT (NULL for a restore); it is copied */
    const char *name;
    struct ppn_duration stop_timeout; /* for REVERT; see vm_hold_stop */
    bool has_changes; /* a restore that has fetched VM_FETCHED_CHANGES, not a disk */
    /* Called when a step is reached. The next step begins when this returns. May be NULL. */
    void (*on_step)(void *context, const char *step);
    vm_snapshot_done_fn *done; /* called once from the loop; the operation is then freed */
    void *context;
};

struct vm_snapshot_op;

/* It forbids launches (vm_hold_allow_start). The hold must outlive the operation. */
enum ppn_error vm_snapshot_begin(struct vm_hold *hold, const struct vm_snapshot_request *request,
                                 struct vm_snapshot_op **op, struct ppn_failure *failure) PPN_CHECK;
/* Makes the operation end with CANCELLED, unless it has begun to change the disk. */
void vm_snapshot_cancel(struct vm_snapshot_op *op);
/* Stops at once, as a crash would, when the daemon ends. `done` is not called. NULL is allowed. */
void vm_snapshot_abandon(struct vm_snapshot_op *op);

/* Reads the snapshot list of a VM on this node. Fails with NOT_FOUND if there is no such VM, and
 * otherwise like vm_snapshots_read. */
enum ppn_error vm_host_snapshots(const struct vm_host *host, const struct ppn_request_id *id,
                                 struct vm_snapshots *list, struct ppn_failure *failure) PPN_CHECK;
/* The space that the VM's snapshots reserve, or else use, in addition to the size of its disk. */
uint64_t vm_host_snapshot_bytes(const struct vm_host *host, const struct ppn_request_id *id);
/* Checks whether the operation is possible now, so that it can be refused before a task begins. */
enum ppn_error vm_host_snapshot_check(const struct vm_host *host, const struct ppn_request_id *id,
                                      enum vm_snapshot_verb verb, const char *name,
                                      struct ppn_failure *failure) PPN_CHECK;
