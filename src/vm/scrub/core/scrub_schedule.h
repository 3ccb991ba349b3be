// SPDX-License-Identifier: ISC
#pragma once

/* Decides when a scrub is due, and how fast it may read. Pure. */

#include <stdint.h>

enum {
    SCRUB_EVERY_DAYS = 28,
    SCRUB_OVERDUE_DAYS = 7, /* measured from the start of a scrub that has not finished */
    SCRUB_SETTLE_S = 1800,  /* no scrub starts automatically this soon after a boot or an arrival */
    SCRUB_SLICE_MS = 2000,  /* a round of the replica may have to wait this long */
    /* while guests are busy, a scrub rests this many times as long as it reads */
    SCRUB_REST_FACTOR = 15,
    SCRUB_REST_MAX_S = 120,
    /* On a hard disk that it shares with a scrub, a busy guest gets few small requests through. */
    SCRUB_BUSY_BYTES_PER_S = 32 * 1024
};

struct scrub_times {
    int64_t now_unix_ms;
    int64_t scrubbed_unix_ms; /* 0 if no scrub has finished */
    int64_t present_ms;       /* how long this daemon has had the VM */
    bool lacks_checksums;
};

bool scrub_is_due(const struct scrub_times *times);
bool scrub_is_overdue(int64_t started_unix_ms, const struct scrub_times *times);

/* Whether to rest after a slice, during which the machine's guests moved `guest_bytes`. */
bool scrub_guests_are_busy(int64_t slice_ms, uint64_t guest_bytes);
