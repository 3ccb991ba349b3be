// SPDX-License-Identifier: ISC
#pragma once

/* Three backoff schedules for failures with a cause outside this program, and the rule for when
 * such failures are reported. All functions are pure. */

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/time.h"

enum {
    PPN_RETRY_MIN_S = 30,
    PPN_RETRY_MAX_S = 3600,

    PPN_STEADY_S = 60, /* a child that ran this long resets its backoff */

    PPN_MEND_AT_ONCE = 6, /* repairs in a row without any delay */
    PPN_MEND_MIN_MS = 250,
    PPN_MEND_MAX_MS = 30000,
    PPN_MEND_QUIET_S = 60 /* this long without a repair resets the backoff */
};

/* Doubles `first` `times` times. The result is at most `most`. */
struct ppn_duration ppn_doubled(struct ppn_duration first, uint32_t times,
                                struct ppn_duration most);

/* How long to wait after something failed that may work later (a tool that took too long on a busy
 * machine): PPN_RETRY_MIN_S after the first failure, then twice as long each time, PPN_RETRY_MAX_S
 * at most. failures: in a row, at least 1. */
struct ppn_duration ppn_retry_after(uint32_t failures);

/* Counts the early exits of a child process that should always run. Initialise it with zero. */
struct ppn_restarts {
    uint32_t count;
};

/* Counts one exit of a child; `ran` is its run time. Returns the delay before the restart: `first`,
 * then twice as long each time, up to `most`. */
struct ppn_duration ppn_restart_after(struct ppn_restarts *restarts, struct ppn_duration ran,
                                      struct ppn_duration first, struct ppn_duration most);

/* Counts the repairs of a setting that other software changed. Initialise it with zero. */
struct ppn_mends {
    uint32_t count;
    struct ppn_instant last;
};

/* Counts a repair and returns the delay before it. The first repairs have no delay. If the other
 * program keeps undoing them, the delay grows, so that the two programs do not keep the machine
 * busy. */
struct ppn_duration ppn_mend_after(struct ppn_mends *mends, struct ppn_instant now);

/* The failures of a retry loop since it last succeeded. Set it to zero at the start, and after each
 * success. docs/internals/deadlines.md lists the loops and their bounds. */
struct ppn_streak {
    uint32_t count;
    int64_t first_ms, last_ms;
};

/* Counts a failed attempt, or a poll that found the loop still blocked. Any steady clock will do. */
void ppn_streak_fail(struct ppn_streak *streak, int64_t now_ms);
void ppn_streak_fail_at(struct ppn_streak *streak, struct ppn_instant now);

/* Whether the loop must be reported, because its failures span at least `bound`. Only another
 * failure can make this true, so a single one never does, however late the retry comes. */
bool ppn_streak_exceeds(const struct ppn_streak *streak, struct ppn_duration bound);
