// SPDX-License-Identifier: ISC
#pragma once

/* Limits how fast a transfer may send, so that it does not delay other traffic. Pure.
 *
 * The idea is LEDBAT's (RFC 6817): the round-trip time above its minimum is queueing delay. A
 * window grows while that delay is below a target, and shrinks above it. The result is a limit for
 * the rate of an ordinary TCP connection, whose own congestion control stays in force.
 *
 * A sender that always fills the queue would forget the true minimum. So it pauses now and then, as
 * LEDBAT++ does. The minimum expires, because the path may have changed to a longer one. */

#include <stdint.h>

#include "lib/base/time.h"

enum {
    TRANSFER_PACE_TICK_MS = 20,          /* take a sample this often */
    TRANSFER_PACE_TARGET_MS = 40,        /* the delay that a transfer may cause */
    TRANSFER_PACE_WINDOW_MIN = 8 * 1024, /* in bytes; a transfer never stops completely */
    TRANSFER_PACE_DRAIN_EVERY_S = 20,
    TRANSFER_PACE_BASE_S = 60 /* a minimum counts for this long, and at most twice as long */
};

struct transfer_sample {
    struct ppn_instant now;
    struct ppn_duration round_trip; /* smoothed */
    uint64_t acked_bytes;           /* since the connection began */
};

/* Initialise it with zeros. */
struct transfer_pace {
    double window_bytes;
    bool found_limit;            /* slow start is over; the window grows in small steps */
    struct transfer_sample last; /* when the window was last adjusted */
    /* the shortest round trip in this period, and in the previous one */
    struct ppn_duration base[2];
    struct ppn_instant base_until, drain_at;
};

/* Returns the rate in bytes a second, never 0. */
uint64_t transfer_pace_step(struct transfer_pace *pace, const struct transfer_sample *sample);
