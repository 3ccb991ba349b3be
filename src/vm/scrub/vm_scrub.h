// SPDX-License-Identifier: ISC
#pragma once

/* Scrubs the disks of this machine's VMs, and repairs them from their replicas
 * (docs/internals/scrub.md). vm/scrub/core/scrub_rules.h has the invariants. The states of a block:
 *
 *   HEALTHY --a read fails--> SUSPECT --examined--+--> HEALTHY
 *      |                                          +--> DAMAGED --the replica's data matches--> HEALTHY
 *      +--a scrub finds a difference--------------+--> LOST, UNDECIDED --accepted--> HEALTHY
 *
 * Recorded blocks are examined again at growing intervals, since the guest may overwrite them.
 *
 *   what happens                          then
 *   the guest writes during a repair      that block is not written
 *   ppn-node dies during a repair         the next one resumes the guest, and repairs again
 *   ppn-node dies during a scrub          it continues from the position in the damage record
 *   QEMU is killed, or the power fails    all checksums are invalid, and DAMAGED becomes LOST
 *   the replica's machine is offline      the scrub uses the table alone, and damage stays DAMAGED
 *   that machine lies                     LOST or UNDECIDED, but nothing is written
 *   a rewritten sector stays unreadable   the file system is made to allocate another one
 *   the table is corrupt or unusable      the entry or the table is computed again
 *   a snapshot, move, start or stop       the slice or the repair starts over afterwards */

#include "vm/host/damage/vm_damage.h"
#include "vm/scrub/table/scrub_table.h"

struct vm_host;
struct vm_scrub_waiter;

enum vm_scrub_scope {
    VM_SCRUB_RANGES, /* only the ranges in the damage record */
    VM_SCRUB_TABLE,  /* no data; it brings the source table up to date for vm_verifier.h */
    VM_SCRUB_DISK,   /* the current state of the disk, at full speed and also on battery */
    VM_SCRUB_ALL     /* a complete scrub, with the snapshots */
};

struct vm_scrub_report {
    uint64_t read_bytes;
    uint64_t repaired_bytes;
    struct scrub_ranges accepted;
    struct scrub_header table; /* after VM_SCRUB_TABLE; all zeros if that has failed */
};

struct vm_scrub_request {
    struct ppn_request_id vm;
    enum vm_scrub_scope scope;
    /* Accepts the loss of what cannot be repaired. Readable sectors stay as they are. Unreadable
     * ones get the replica's possibly older data if it is authentic, and otherwise zeros. */
    bool accept_damage;
    /* Called once from the loop; the waiter is then invalid. `report` is never NULL. If damage
     * remains, the failure is CORRUPT with PPN_CAUSE_DISK_DAMAGED, and names the ranges. */
    void (*done)(void *context, const struct vm_scrub_report *report,
                 const struct ppn_failure *failure);
    void *context;
};

/* The work waits for the same things as a replication round (vm/core/vm_disk_use.h), so the caller
 * must not keep the VM off or move it in the meantime. Fails with NOT_FOUND if there is no such
 * VM. */
enum ppn_error vm_scrub_begin(struct vm_host *host, const struct vm_scrub_request *request,
                              struct vm_scrub_waiter **waiter,
                              struct ppn_failure *failure) PPN_CHECK;
/* `done` is not called. NULL is allowed. */
void vm_scrub_cancel(struct vm_scrub_waiter *waiter);
/* Likewise, but a complete scrub also stops, unless somebody else is waiting for it. */
void vm_scrub_abandon(struct vm_scrub_waiter *waiter);
uint64_t vm_scrub_read_bytes(const struct vm_scrub_waiter *waiter);
/* Whether a request with `accept_damage` is waiting. */
bool vm_scrub_accepts(const struct vm_host *host, const struct ppn_request_id *id);
