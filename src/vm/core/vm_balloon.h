// SPDX-License-Identifier: ISC
#pragma once

/* Finds out whether one guest can shrink to its minimum, and keeps it within its share. Pure.
 * vm_shares.h divides a machine's memory, and docs/internals/balloon.md has the failure table.
 *
 *   UNTESTED --shrinks when asked--> READY <--> IN_USE    by the guest's statistics
 *      |  ^                            |
 *      |  +--10 min-- REFUSED <--------+ asked, and the memory has not returned after 60 s
 *      +<-----------> NO_DRIVER <------+ its statistics have stopped
 *
 * Every boot begins with a request for the minimum, which is withdrawn once the guest has met it or
 * has run out of time. That rehearses the start after a failover, and there is no cache to lose yet.
 *
 * Invariants:
 * 1. A running guest's share falls only after the host has seen QEMU's memory within the new share.
 * 2. A guest whose QEMU is seen above its share is `exceeded`, and stays so until its share rises
 *    or its process ends.
 * 3. The guest's reports never lower a share. They can show that it is starved, which lets
 *    vm_shares.h raise its share with memory that is free. */

#include <stdint.h>

#include "lib/base/time.h"

struct vm;

enum {
    VM_BALLOON_STATS_S = 5,    /* between the driver's reports */
    VM_BALLOON_SILENCE_S = 30, /* without them, after which the driver counts as gone */
    VM_BALLOON_BOOT_S = 120,   /* the same before the first one */
    VM_BALLOON_SHRINK_S = 60,
    VM_BALLOON_RETRY_S = 600,
    VM_BALLOON_STARVED_REPORTS = 12, /* in a row, after which the VM's status says so */
    VM_BALLOON_BUSY_REPORTS =
        3 /* in a row, because a report may be older than the balloon's size */
};

/* The state of one process. It starts as zeros. The times count only while the guest is seen to
 * run, so that a pause or a slow daemon is not held against it. */
struct vm_balloon {
    uint64_t used_bytes; /* QEMU's memory without its overhead, as the host sees it */
    uint64_t peak_bytes;
    uint64_t needed_bytes; /* by its programs, as the guest last reported */
    int64_t stats_stamp;
    int64_t silent_ms, state_ms;
    struct ppn_instant reported_at, reclaimed_at;
    struct ppn_instant growing_until; /* it was starved, and may need another step */
    uint32_t busy_reports;
    uint32_t starved_reports; /* in a row, since its share last rose */
    bool asking;              /* for its minimum */
    bool reclaiming;          /* and that becomes its share */
    bool booting;             /* it has not shrunk since its launch */
    bool has_driver;          /* which sends statistics */
    bool proven;              /* it shrank when it was last asked */
    bool relaunching;         /* its QEMU is told to exit, and must be started again */
};

/* What QEMU says. Only the guest vouches for it. */
struct vm_balloon_report {
    uint64_t actual_bytes;    /* its size without the balloon */
    uint64_t available_bytes; /* the part of it that is free or cache */
    int64_t stats_stamp;      /* changes with each report of the driver; 0: none yet */
};

/* The VM's core calls these three. */
void vm_balloon_launch(struct vm *vm);
void vm_balloon_process_ended(struct vm *vm);
void vm_balloon_reconfigure(struct vm *vm, uint64_t old_min_bytes);

/* `resident_bytes` is QEMU's private memory, including any in swap. Call it before each report. */
void vm_balloon_measure(struct vm *vm, uint64_t resident_bytes);
void vm_balloon_hear(struct vm *vm, struct ppn_instant now, const struct vm_balloon_report *report);

/* Asks the guest for its minimum, and makes that its share once the memory has returned. */
void vm_balloon_reclaim(struct vm *vm, struct ppn_instant now);
/* Raises the share, and ends a pause for memory. */
void vm_balloon_grant(struct vm *vm, uint64_t share_bytes);

/* Whether a shrunk guest has too little memory available. Windows then pages to its disk, because
 * its driver ignores deflate-on-oom, and so it never exceeds its share. */
bool vm_balloon_is_starved(const struct vm *vm);
bool vm_balloon_would_starve_at_minimum(const struct vm *vm);

/* Whether it has been starved for so long that its machine evidently has no memory for it. */
static inline bool vm_balloon_stays_starved(const struct vm_balloon *balloon)
{
    return balloon->starved_reports >= VM_BALLOON_STARVED_REPORTS;
}

/* The size of the guest, and how much of it the guest may use now. */
uint64_t vm_balloon_size_bytes(const struct vm *vm);
uint64_t vm_balloon_share_bytes(const struct vm *vm);
/* The size that QEMU should request from the guest. */
uint64_t vm_balloon_target_bytes(const struct vm *vm);
