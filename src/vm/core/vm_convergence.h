// SPDX-License-Identifier: ISC
#pragma once

/* Decides whether a live move converges. Pure.
 *
 * The guest changes its disk and memory while they are sent, so the move ends only if the backlog
 * shrinks. It has stalled when the backlog has reached no new low for a while. */

#include <stdint.h>

#include "lib/base/time.h"

enum {
    VM_THROTTLE_STEP_PERCENT = 30, /* added whenever two passes have not made enough progress */
    VM_THROTTLE_MAX_PERCENT = 90,
    VM_DOWNTIME_FIRST_MS = 50, /* QEMU switches when the rest takes this long to send */
    VM_DOWNTIME_MAX_MS = 600,
    VM_STALLED_PASSES = 3,
    VM_MEMORY_STALLED_S = 10, /* on a fast link, a short burst of work spans many passes */
    VM_DISK_STALLED_S = 60
};

/* Initialize it with zeros. */
struct vm_backlog {
    bool measured;
    uint64_t low_bytes;
    struct ppn_instant low_at;
    uint32_t samples; /* the number of samples since low_at */
};

/* Notes how much of the disk is left to send. Returns whether the transfer has stalled. */
bool vm_disk_stalled(struct vm_backlog *backlog, struct ppn_instant now, uint64_t left_bytes);

/* From QEMU's query-migrate. */
struct vm_memory_report {
    uint64_t passes, sent_bytes;
    uint32_t throttle_percent;
};

/* Initialize it with zeros. */
struct vm_memory_progress {
    struct vm_memory_report before; /* the report at the beginning of the current pass */
    struct vm_backlog backlog;
};

/* Notes a report. Returns whether the transfer has stalled although the throttle is at its
 * maximum. */
bool vm_memory_stalled(struct vm_memory_progress *progress, struct ppn_instant now,
                       const struct vm_memory_report *report);
/* QEMU's downtime-limit. It starts low and grows with the passes, so most guests pause briefly. */
uint32_t vm_downtime_ms(const struct vm_memory_progress *progress);
