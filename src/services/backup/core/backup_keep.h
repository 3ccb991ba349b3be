// SPDX-License-Identifier: ISC
#pragma once

/* Retention decides which backups of one VM may be deleted ("forgotten", in restic's terms). It is
 * pure, and does not know the current time.
 *
 * "7d" keeps the last backup of each of the last seven days that have one, so nothing expires while
 * no backups are made. restic's own --keep options count in the same way, but trust every date.
 * Here the order is that of the sequence numbers, and dates only sort backups into periods.
 *
 * Invariants: the newest backup, all pinned backups, and all backups within BACKUP_RECENT_S of the
 * newest are kept. A backup whose date is *doubted* (see below) is kept but does not count for a
 * period, so it never displaces another. Extra backups between the scheduled ones do not shorten
 * the time span that the rule covers.
 *
 *   the clock                   then
 *   jumps, or the pool was off  backups from then on are doubted, until BACKUP_DOUBT_COUNT
 *                               were made and BACKUP_DOUBT_DAYS have passed without a jump
 *   is wrong around a holiday   its dates may fit into the order, and fake a period. So a short
 *                               period beside a gap is kept as an extra, up to twice the rule's
 *                               count
 *   is corrected                 dates that contradict the order stay doubted; those backups
 *                               are deleted once they are older than all that the rule keeps
 *   stays wrong for longer      its dates are accepted: the jump counts as one period */

#include <stddef.h>
#include <stdint.h>

#include "lib/base/error.h"

enum backup_period {
    BACKUP_HOURS,
    BACKUP_DAYS,
    BACKUP_WEEKS, /* a week begins on Monday */
    BACKUP_MONTHS,
    BACKUP_YEARS,
    BACKUP_PERIODS
};

enum {
    BACKUP_KEEP_MAX = 999, /* the highest count for one period */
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

/* How many periods of each kind keep a backup. With all counts zero, every backup is kept. */
struct backup_keep {
    uint32_t counts[BACKUP_PERIODS];
};

/* Reads "7d,4w,12m" (h, d, w, m and y, in any order) or "all". Otherwise it fails with INVALID, and
 * says what is wrong. */
enum ppn_error backup_keep_parse(const char *text, struct backup_keep *keep,
                                 struct ppn_failure *failure) PPN_CHECK;
void backup_keep_text(const struct backup_keep *keep, char text[static BACKUP_KEEP_TEXT]);

/* Whether some period has a lower count in `after`. */
bool backup_keep_is_less(const struct backup_keep *before, const struct backup_keep *after);
/* Returns a rule that keeps every backup which either of the two keeps. */
struct backup_keep backup_keep_union(const struct backup_keep *a, const struct backup_keep *b);
/* Whether the same rule would cover less time with more frequent backups. For example, "24h" covers
 * 24 days while a backup is made once a day. */
bool backup_keep_covers_less(const struct backup_keep *keep, uint32_t every_before_s,
                             uint32_t every_after_s);

/* A time zone: how far local time is ahead of UTC at that moment. NULL means UTC. */
typedef int32_t backup_zone_fn(int64_t unix_ms);
/* Seconds since 1970 by the local clock. */
int64_t backup_local_s(backup_zone_fn *zone, int64_t unix_ms);

/* The time between two clock readings, clamped to 0..1 day because the clock may have jumped. */
int64_t backup_step_ms(int64_t before_ms, int64_t after_ms);

struct backup_retention {
    struct backup_keep keep;
    uint32_t every_s;     /* the schedule's interval; a much longer gap is a clock jump */
    backup_zone_fn *zone; /* days begin at local midnight */
};

/* A complete backup. */
struct backup_item {
    uint64_t sequence; /* rises with each backup of the VM */
    int64_t unix_ms;
    int64_t uploaded_ms; /* this field and the next are only for backup_forgery.h */
    uint32_t forgery;
    bool pinned;    /* also an output: see `damaged` */
    uint32_t index; /* the caller's own index, which survives the sort */
    bool doubted;   /* output: its date may be wrong */
    bool recent;    /* output: it is kept only because it is recent */
    bool forget;    /* output: it may be deleted */
    /* A damaged backup must not displace an intact one, so the backups that would be kept without
     * it are pinned. */
    bool damaged;
};

/* Sorts the items, oldest first, and sets `forget`. Returns the number of items to forget. */
size_t backup_retain(const struct backup_retention *retention, struct backup_item *items,
                     size_t count);
