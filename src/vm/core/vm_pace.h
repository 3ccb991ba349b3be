// SPDX-License-Identifier: ISC
#pragma once

/* Paces background work that competes with guests for a machine's disk. The work reads in turns,
 * and rests after each turn during which guests were busy. A turn is a slice of a scrub, or a burst
 * of a stream. All jobs of one kind share a pacer, so that together they take no more of the disk's
 * time than one would. Pure. */

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/time.h"
#include "lib/model/vm.h"
#include "vm/core/vm_disk_totals.h"

struct vm_pace {
    int64_t rest_factor; /* a rest lasts this many times as long as its turn */
    int64_t rest_max_ms;
    int64_t period_max_ms; /* unless 0, a turn and its rest together last at most this long */
};

/* It starts as zeros. */
struct vm_pacer {
    struct ppn_instant rest_until;
};

/* Call it after a turn during which guests were busy. Returns how long the job must rest, which
 * includes what is left of the rests of other jobs. */
struct ppn_duration vm_pacer_rest(struct vm_pacer *pacer, const struct vm_pace *pace,
                                  struct ppn_instant began, struct ppn_instant now);

/* Tells a busy guest from an idle one by the time for which it waits for its disk. A guest on a
 * fast disk therefore rarely counts as busy. Short peaks, such as a journal's commit, do not
 * count, and nor do waits that a rest cannot shorten. It starts as zeros. */
struct vm_disk_wait {
    bool known;
    struct ppn_instant at;
    struct vm_disk_totals totals;
    struct ppn_duration excess;       /* how much longer it has waited than an idle guest may */
    struct ppn_instant limited_until; /* its I/O limits explain its waits until then */
};

/* What makes a guest wait however fast its machine's disk is. */
struct vm_disk_delays {
    struct ppn_io_limits limits;
    bool sync; /* writes and flushes wait for a synchronous replica, so only reads count */
};

enum {
    VM_WAIT_IDLE_PERCENT = 25, /* of the time */
    VM_WAIT_PEAK_MS = 250,     /* a guest with more excess than this is busy */
    /* limits the excess, so that a guest counts as idle again within 3 s */
    VM_WAIT_EXCESS_MAX_MS = 1000,
    /* A guest that uses this much of an I/O limit waits for the limit. Whole requests are counted
     * over short times, so a guest at its limit can measure this low. */
    VM_WAIT_LIMIT_PERCENT = 50,
    VM_WAIT_LIMITED_MAX_S = 10
};

void vm_disk_wait_note(struct vm_disk_wait *wait, struct vm_disk_totals totals,
                       const struct vm_disk_delays *delays, struct ppn_instant now);
bool vm_disk_wait_is_busy(const struct vm_disk_wait *wait, struct ppn_instant now);
