// SPDX-License-Identifier: ISC
#pragma once

/* Finds out whose clock is wrong. A machine with an empty clock battery starts in 1970 or 2036, and
 * gets the right time minutes later. Leases depend on the clock, so until then it would drop
 * members, or keep members whose lease has ended.
 *
 * Each clock is stored as its offset from this machine's steady clock (CLOCK_BOOTTIME). The offset
 * changes only when somebody sets the clock. Clocks are right when more than half of them agree.
 * The offset that this machine's clock had before it was last set has a vote, too. So even with two
 * machines it is clear whose clock jumped.
 *
 * A clock that only goes on from a saved time does not vote, since its machine cannot know how long
 * it was off. Members that are not trusted must still outnumber it. node_clocks_target decides when
 * this machine's clock is set:
 *
 *   the clocks                                then
 *   most agree, one of them trusted           the others are set to that time
 *   two differ, and one is restored           that one is set
 *   two differ, and NTP has set one           the other is set
 *   two differ otherwise, or all are restored none is set, and the problem clock-off stays
 *   only rented members disagree              none is set
 *
 * Invariants: a clock that NTP has set is never moved. Each move makes the leading group larger,
 * so machines do not chase each other.
 *
 * All functions are pure; time.c reads the clocks. */

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/id.h"
#include "lib/base/time.h"

enum {
    NODE_CLOCKS_MAX = 64,      /* clocks of members; the oldest reading is replaced */
    NODE_CLOCKS_OFF_MAX = 4,   /* wrong clocks that are reported at one time */
    NODE_CLOCKS_APART_S = 60,  /* clocks that differ by more do not agree */
    NODE_CLOCKS_KEEP_S = 3600, /* older readings are ignored */
    NODE_CLOCKS_AHEAD_TEXT = 40
};

/* 2025-01-01: a clock that shows an earlier time is wrong whatever others say. */
#define NODE_CLOCKS_FIRST_MS INT64_C(1735689600000)

/* Where a clock has its time from. The numbers are sent. */
enum node_clock_source {
    NODE_CLOCK_RTC, /* or its member does not say */
    NODE_CLOCK_NTP,
    NODE_CLOCK_RESTORED /* from a file, because the RTC had lost its time */
};

struct node_clock {
    struct ppn_node_id id;
    bool leased;              /* it has a lease, so it may lie: see node_clocks_now */
    bool trusted;             /* it is no rented machine, and may operate */
    enum node_clock_source source;
    int64_t zero_ms;          /* milliseconds since 1970 at the steady clock's zero */
    struct ppn_instant until; /* it counts until then; zero: never read */
};

/* Initialise it with zero. */
struct node_clocks {
    struct node_clock own, before; /* this machine's clock now, and before it was last set */
    enum node_clock_source source; /* of this machine's next readings; the caller sets it */
    uint32_t count;
    struct node_clock list[NODE_CLOCKS_MAX];
};

/* A clock that is wrong. */
struct node_clock_off {
    struct ppn_node_id id; /* of a member */
    bool own;              /* it is this machine's clock instead */
    bool certain; /* a majority disagrees with it; false: it only differs from the local clock */
    int64_t ahead_ms; /* ahead of the majority, or else of the local clock; negative: behind */
};

/* Records a reading of this machine's clock, and returns the time to use for leases. That is
 * `wall`, unless more than half of the clocks agree on another time. This majority must include a
 * member without a lease, or this machine's clock before it was set. So no member can extend its
 * own lease by lying. */
struct ppn_wall node_clocks_now(struct node_clocks *clocks, struct ppn_instant steady,
                                struct ppn_wall wall);

/* Records that a member's clock showed `wall` when this machine's steady clock showed `steady`.
 * The caller may set `trusted` and `source` in the result. */
struct node_clock *node_clocks_heard(struct node_clocks *clocks, const struct ppn_node_id *id,
                                     bool leased, struct ppn_instant steady, struct ppn_wall wall);

/* Whether this machine's clock should be set, and to which `zero_ms`. A restored clock is set even
 * if it is right, so that its RTC is. */
bool node_clocks_target(const struct node_clocks *clocks, struct ppn_instant steady,
                        int64_t *zero_ms);

/* How far a time that this member has from its node_clocks_now is ahead of this machine's clock.
 * 0: its clock was never read. An old reading counts, since the member may be dead by now. */
int64_t node_clocks_lead_ms(const struct node_clocks *clocks, struct ppn_instant steady,
                            const struct ppn_node_id *id);

/* Clocks that are wrong, this machine's first; returns how many. */
uint32_t node_clocks_off(const struct node_clocks *clocks, struct ppn_instant steady,
                         struct node_clock_off off[static NODE_CLOCKS_OFF_MAX]);

/* "10 years ahead of", "2 minutes behind". */
void node_clocks_ahead_text(int64_t ahead_ms, char text[static NODE_CLOCKS_AHEAD_TEXT]);
