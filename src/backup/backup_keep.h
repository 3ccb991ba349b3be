// SPDX-License-Identifier: ISC
#pragma once

/* Retention: which backups of one VM may be forgotten. Pure, and it does not know the present time.
 *
 * "7d" keeps the last backup of each of the last seven days that have one, so nothing expires while
 * no backups are made. restic's own --keep options count in the same way, but believe every date.
 * Here the order is that of the sequence numbers, and dates only sort backups into periods.
 *
 * Invariants: the newest backup and a pinned one are kept. A backup with a doubted date is kept and
 * fills no period, so it pushes no other one out.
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
    BACKUP_WEEK_S = 7 * BACKUP_DAY_S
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

struct backup_retention {
    struct backup_keep keep;
    uint32_t every_s;     /* of the schedule: a much longer gap is a jump */
    int32_t utc_offset_s; /* days begin at local midnight */
};

/* A complete backup. */
struct backup_item {
    uint64_t sequence; /* rises with each backup of the VM */
    int64_t unix_ms;
    bool pinned;
    uint32_t index; /* the caller's */
    bool doubted;   /* out */
    bool forget;    /* out */
};

/* Sorts the items, oldest first, and sets `forget`. Returns how many have it. */
size_t backup_retain(const struct backup_retention *retention, struct backup_item *items,
                     size_t count);

/* The number of the period that has this time. Later periods have higher numbers. */
int64_t backup_period_of(enum backup_period period, int64_t unix_ms, int32_t utc_offset_s);
