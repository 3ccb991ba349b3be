// SPDX-License-Identifier: ISC
#pragma once

/* Decides whether a live move still gains on its guest. Pure.
 *
 * The guest changes its disk and memory while they are sent, so the move ends only if the backlog
 * shrinks. It has stalled when the backlog has reached no new low for a while. */

#include <stdbool.h>
#include <stdint.h>

#include "base/time.h"

enum {
    VM_THROTTLE_STEP_PERCENT = 30, /* more, each time that two passes have not gained enough */
    VM_THROTTLE_MAX_PERCENT = 90,
    VM_DOWNTIME_FIRST_MS = 50, /* QEMU switches when the rest takes this long to send */
    VM_DOWNTIME_MAX_MS = 600,
    VM_STALLED_PASSES = 3,
    VM_MEMORY_STALLED_S = 10, /* on a fast link, so many passes take less than a burst of work */
    VM_DISK_STALLED_S = 60
};

/* Starts as zeros. */
struct vm_backlog {
    bool measured;
    uint64_t low_bytes;
    struct ppn_instant low_at;
    uint32_t samples; /* since then */
};

/* Takes what is left to send of the disk, at any time. True: it has stalled. */
bool vm_disk_stalled(struct vm_backlog *backlog, struct ppn_instant now, uint64_t left_bytes);

/* From QEMU's query-migrate. */
struct vm_memory_report {
    uint64_t passes, sent_bytes;
    uint32_t throttle_percent;
};

/* Starts as zeros. */
struct vm_memory_progress {
    struct vm_memory_report before; /* at the beginning of the present pass */
    struct vm_backlog backlog;
};

/* Takes each report. True: it has stalled, although the guest is slowed down all the way. */
bool vm_memory_stalled(struct vm_memory_progress *progress, struct ppn_instant now,
                       const struct vm_memory_report *report);
/* The pause that QEMU may now aim at. It grows with the passes, so that few guests need much. */
uint32_t vm_downtime_ms(const struct vm_memory_progress *progress);
