// SPDX-License-Identifier: ISC
#pragma once

/* Retention: which backups of one VM may be forgotten. Pure, and it does not know the present time.
 *
 * "7d" keeps the last backup of each of the last seven days that have one, so nothing expires while
 * no backups are made. restic's own --keep options count in the same way, but believe every date.
 * Here the order is that of the sequence numbers, and dates only sort backups into periods.
 *
 * Invariants: the newest backup, a pinned one, and all of the last BACKUP_RECENT_S before the newest
 * are kept. A backup with a doubted date is kept and fills no period, so it pushes no other one out.
 * Backups between those of the schedule do not shorten the time that the rule reaches back.
 *
 *   the clock                       then
 *   jumps, or the pool was off      backups from then on are doubted, until BACKUP_DOUBT_COUNT
 *                                   were made and BACKUP_DOUBT_DAYS have passed without a jump
 *   is wrong around a holiday       its dates may fit into the order, and invent a period. So a short
 *                                   period beside a gap is kept on top, up to twice the rule's count
 *   comes back                      dates that contradict the order stay doubted; those backups
 *                                   go when they are older than all that the rule keeps
 *   stays wrong for longer          its dates are believed: the jump counts as one period */

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/error.h"

enum backup_period {
    BACKUP_HOURS,
    BACKUP_DAYS,
    BACKUP_WEEKS, /* from Monday on */
    BACKUP_MONTHS,
    BACKUP_YEARS,
    BACKUP_PERIODS
};

enum {
    BACKUP_KEEP_MAX = 999, /* of each period */
    BACKUP_KEEP_TEXT = 32,
    BACKUP_DOUBT_COUNT = 7,
    BACKUP_DOUBT_DAYS = 7,
    BACKUP_HOUR_S = 3600,
    BACKUP_DAY_S = 24 * BACKUP_HOUR_S,
    BACKUP_WEEK_S = 7 * BACKUP_DAY_S,
    BACKUP_RECENT_S = 2 * BACKUP_DAY_S
};

/* The end of the year 9999. No time in this module is negative or later. */
#define BACKUP_TIME_MAX_MS INT64_C(253402300799000)

/* All zeros: everything is kept. */
struct backup_keep {
    uint32_t counts[BACKUP_PERIODS];
};

/* "7d,4w,12m", with h, d, w, m and y in any order; or "all". INVALID says what is wrong. */
enum ppn_error backup_keep_parse(const char *text, struct backup_keep *keep,
                                 struct ppn_failure *failure) PPN_CHECK;
void backup_keep_text(const struct backup_keep *keep, char text[static BACKUP_KEEP_TEXT]);

/* Whether some period has a lower count in `after`. */
bool backup_keep_is_less(const struct backup_keep *before, const struct backup_keep *after);
/* Keeps whatever one of the two keeps. */
struct backup_keep backup_keep_union(const struct backup_keep *a, const struct backup_keep *b);
/* Whether more frequent backups would use the counts up sooner: "24h" reaches back 24 days while a
 * backup is made each day. */
bool backup_keep_reaches_less(const struct backup_keep *keep, uint32_t every_before_s,
                              uint32_t every_after_s);

/* A time zone: how far local time is ahead of UTC at that moment. NULL is UTC. */
typedef int32_t backup_zone_fn(int64_t unix_ms);
/* Seconds since 1970 by the local clock. */
int64_t backup_local_s(backup_zone_fn *zone, int64_t unix_ms);

/* The time between two readings of a clock that may have jumped: from none to one day. */
int64_t backup_step_ms(int64_t before_ms, int64_t after_ms);

struct backup_retention {
    struct backup_keep keep;
    uint32_t every_s;     /* of the schedule: a much longer gap is a jump */
    backup_zone_fn *zone; /* days begin at local midnight */
};

/* A complete backup. */
struct backup_item {
    uint64_t sequence; /* rises with each backup of the VM */
    int64_t unix_ms;
    bool pinned;
    uint32_t index; /* the caller's */
    bool doubted;   /* out */
    bool recent;    /* out: it is kept for its age alone */
    bool forget;    /* out */
};

/* Sorts the items, oldest first, and sets `forget`. Returns how many have it. */
size_t backup_retain(const struct backup_retention *retention, struct backup_item *items,
                     size_t count);
