// SPDX-License-Identifier: ISC
#pragma once

/* Scrubs the disks of this machine's VMs, and repairs them from their replicas. */

#include "base/time.h"
#include "vm/host/vm_damage.h"

struct vm_host;
struct vm_scrub_waiter;

enum vm_scrub_scope {
    VM_SCRUB_RANGES, /* only the ranges in the damage record */
    VM_SCRUB_DISK,   /* the current state of the disk, at full speed and also on battery */
    VM_SCRUB_ALL     /* a complete scrub, with the snapshots */
};

struct vm_scrub_report {
    uint64_t read_bytes;
    uint64_t repaired_bytes;
    struct scrub_ranges accepted;
};

struct vm_scrub_request {
    struct ppn_request_id vm;
    enum vm_scrub_scope scope;
    /* Gives up what cannot be repaired. Readable sectors stay as they are. Unreadable ones get the
     * replica's possibly older data if it is authentic, and otherwise zeros. */
    bool accept_damage;
    /* Called once from the loop; the waiter is then invalid. `report` is never NULL. If damage
     * remains, the failure is CORRUPT with PPN_CAUSE_DISK_DAMAGED, and names the ranges. */
    void (*done)(void *context, const struct vm_scrub_report *report,
                 const struct ppn_failure *failure);
    void *context;
};

/* The work waits for whatever a round waits for (vm/core/vm_disk_use.h), so the caller must not
 * keep the VM off or move it meanwhile. NOT_FOUND: no such VM. */
enum ppn_error vm_scrub_begin(struct vm_host *host, const struct vm_scrub_request *request,
                              struct vm_scrub_waiter **waiter,
                              struct ppn_failure *failure) PPN_CHECK;
/* `done` is not called. NULL is allowed. */
void vm_scrub_cancel(struct vm_scrub_waiter *waiter);
