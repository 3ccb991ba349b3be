// SPDX-License-Identifier: ISC
#include "services/backup/core/backup_keep.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define PLAUSIBLE_MS INT64_C(1735689600000) /* 2025-01-01: no real backup is older */

static const char letters[BACKUP_PERIODS + 1] = "hdwmy";

static enum ppn_error refuse(struct ppn_failure *failure, const char *cause)
{
    return ppn_fail(failure, PPN_ERROR_INVALID,
                    "%s; write it like 7d,4w,12m (h hours, d days, w weeks, m months, y years), or "
                    "\"all\"",
                    cause);
}

enum ppn_error backup_keep_parse(const char *text, struct backup_keep *keep,
                                 struct ppn_failure *failure)
{
    struct backup_keep read = {0};
    for (bool more = strcmp(text, "all") != 0; more; text++) {
        uint32_t count = 0;
        while (*text >= '0' && *text <= '9' && count <= BACKUP_KEEP_MAX)
            count = count * 10 + (uint32_t)(*text++ - '0');
        if (count == 0 || count > BACKUP_KEEP_MAX)
            return refuse(failure, "the number of backups to keep must be from 1 to 999");
        const char *letter = *text != '\0' ? strchr(letters, *text++) : NULL;
        if (letter == NULL || (*text != ',' && *text != '\0'))
            return refuse(
                failure,
                "each number of backups to keep must be followed by one letter for its period");
        if (read.counts[letter - letters] != 0)
            return refuse(failure, "the same period appears twice in the backups to keep");
        read.counts[letter - letters] = count;
        more = *text == ',';
    }
    *keep = read;
    return PPN_OK;
}

void backup_keep_text(const struct backup_keep *keep, char text[static BACKUP_KEEP_TEXT])
{
    size_t size = 0;
    (void)snprintf(text, BACKUP_KEEP_TEXT, "all");
    for (size_t i = 0; i < BACKUP_PERIODS && size < BACKUP_KEEP_TEXT; i++)
        if (keep->counts[i] != 0)
            size += (size_t)snprintf(text + size, BACKUP_KEEP_TEXT - size, "%s%u%c",
                                     size > 0 ? "," : "", keep->counts[i], letters[i]);
}

static const uint32_t period_max_s[BACKUP_PERIODS] = {BACKUP_HOUR_S, BACKUP_DAY_S, BACKUP_WEEK_S,
                                                      31 * BACKUP_DAY_S, 366 * BACKUP_DAY_S};

static bool keeps_all(const struct backup_keep *keep)
{
    static const struct backup_keep all;
    return memcmp(keep, &all, sizeof(all)) == 0;
}

bool backup_keep_is_less(const struct backup_keep *before, const struct backup_keep *after)
{
    bool fewer = keeps_all(before);
    for (size_t i = 0; i < BACKUP_PERIODS; i++)
        fewer |= after->counts[i] < before->counts[i];
    return fewer && !keeps_all(after);
}

struct backup_keep backup_keep_union(const struct backup_keep *a, const struct backup_keep *b)
{
    struct backup_keep both = {0};
    for (size_t i = 0; i < BACKUP_PERIODS && !keeps_all(a) && !keeps_all(b); i++)
        both.counts[i] = a->counts[i] > b->counts[i] ? a->counts[i] : b->counts[i];
    return both;
}

bool backup_keep_covers_less(const struct backup_keep *keep, uint32_t every_before_s,
                             uint32_t every_after_s)
{
    bool less = false;
    for (size_t i = 0; i < BACKUP_PERIODS; i++)
        less |= every_before_s > period_max_s[i] &&
                (uint64_t)keep->counts[i] * every_before_s > BACKUP_RECENT_S;
    return less && every_after_s < every_before_s;
}

int64_t backup_local_s(backup_zone_fn *zone, int64_t unix_ms)
{
    return unix_ms / 1000 + (zone != NULL ? zone(unix_ms) : 0);
}

int64_t backup_step_ms(int64_t before_ms, int64_t after_ms)
{
    const int64_t day_ms = (int64_t)BACKUP_DAY_S * 1000, step_ms = after_ms - before_ms;
    return step_ms < 0 ? 0 : step_ms > day_ms ? day_ms : step_ms;
}

static bool is_leap(int64_t year)
{
    return year % 4 == 0 && (year % 100 != 0 || year % 400 == 0);
}

/* Months since the year 0. */
static int64_t month_of(int64_t day)
{
    static const uint8_t lengths[12] = {31, 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31};
    int64_t year = 1970, month = 0;
    for (; day >= 365 + is_leap(year); year++)
        day -= 365 + is_leap(year);
    for (; day >= lengths[month] + (month == 1 && is_leap(year)); month++)
        day -= lengths[month] + (month == 1 && is_leap(year));
    return year * 12 + month;
}

/* One more kind of period, besides hours, days and the others: the schedule's own interval. */
#define INTERVALS BACKUP_PERIODS

/* Returns the number of the period that a time falls into. Later periods have higher numbers. */
static int64_t period_of(const struct backup_retention *retention, enum backup_period period,
                         int64_t unix_ms)
{
    enum { THURSDAY = 3 }; /* the first day of 1970 */
    int64_t local_s = backup_local_s(retention->zone, unix_ms);
    local_s = local_s > 0 ? local_s : 0;
    int64_t day = local_s / BACKUP_DAY_S;
    if (period == INTERVALS)
        return local_s / retention->every_s;
    if (period == BACKUP_HOURS)
        return local_s / BACKUP_HOUR_S;
    if (period == BACKUP_DAYS)
        return day;
    if (period == BACKUP_WEEKS)
        return (day + THURSDAY) / 7;
    return period == BACKUP_MONTHS ? month_of(day) : month_of(day) / 12;
}

/* ---- dates that may be wrong ---- */

static int compare(const void *left, const void *right)
{
    const struct backup_item *a = left, *b = right;
    if (a->sequence != b->sequence)
        return a->sequence < b->sequence ? -1 : 1;
    if (a->unix_ms != b->unix_ms)
        return a->unix_ms < b->unix_ms ? -1 : 1;
    return (a->index > b->index) - (a->index < b->index);
}

/* Whether the clock jumped between two backups. The sequence numbers account for backups that were
 * deleted in between. */
static bool jumps(const struct backup_retention *retention, const struct backup_item *before,
                  const struct backup_item *after)
{
    int64_t gap_s = (after->unix_ms - before->unix_ms) / 1000;
    uint64_t steps = after->sequence - before->sequence;
    return after->unix_ms < before->unix_ms ||
           (gap_s > 2 * (int64_t)BACKUP_DAY_S &&
            (uint64_t)gap_s / (steps > 0 ? steps : 1) > 2 * (uint64_t)retention->every_s);
}

/* Returns the first backup after the oldest recent clock jump, or `count` if there was none. */
static size_t first_after_jump(const struct backup_retention *retention,
                               const struct backup_item *items, size_t count)
{
    const struct backup_item *newest = &items[count - 1];
    size_t first = count;
    for (size_t i = count - 1; i > 0; i--) {
        if (newest->sequence - items[i].sequence >= BACKUP_DOUBT_COUNT &&
            newest->unix_ms - items[i].unix_ms >= (int64_t)BACKUP_DOUBT_DAYS * BACKUP_DAY_S * 1000)
            break;
        if (jumps(retention, &items[i - 1], &items[i]))
            first = i;
    }
    return first;
}

/* If two dates are in the wrong order, both are doubted, unless one of them is clearly the wrong
 * one. */
static void mark_doubted(const struct backup_retention *retention, struct backup_item *items,
                         size_t count)
{
    size_t first = first_after_jump(retention, items, count);
    int64_t newest_ms = items[count - 1].unix_ms, latest_ms = 0, earliest_ms = newest_ms;
    /* Dates after this limit are plainly wrong. A doubted newest date must not lower the limit. */
    int64_t limit_ms = newest_ms;
    for (size_t i = first - 1; i < count; i++)
        limit_ms = items[i].unix_ms > limit_ms ? items[i].unix_ms : limit_ms;
    for (size_t i = 0; i < count; i++) {
        items[i].doubted = i >= first || items[i].unix_ms < latest_ms;
        if (items[i].unix_ms > latest_ms && items[i].unix_ms <= limit_ms)
            latest_ms = items[i].unix_ms;
    }
    for (size_t i = count; i-- > 0;) {
        items[i].doubted |= items[i].unix_ms > earliest_ms;
        if (items[i].unix_ms < earliest_ms && items[i].unix_ms >= PLAUSIBLE_MS)
            earliest_ms = items[i].unix_ms;
    }
}

static uint64_t interval_s(const struct backup_retention *retention)
{
    return retention->every_s > 0 ? retention->every_s : 1;
}

/* Whether more time has passed between two backups than their sequence numbers can explain. */
static bool has_gap(const struct backup_retention *retention, const struct backup_item *before,
                    const struct backup_item *after)
{
    uint64_t every_s = interval_s(retention);
    int64_t slack_s = every_s > BACKUP_DAY_S ? (int64_t)every_s : BACKUP_DAY_S;
    int64_t beyond_s = (after->unix_ms - before->unix_ms) / 1000 - slack_s;
    return beyond_s > 0 && (uint64_t)(beyond_s - 1) / every_s >= after->sequence - before->sequence;
}

/* The last backup of a period, with those of the periods before and after it. */
struct period {
    const struct backup_item *last, *before, *after; /* `after` may be NULL */
    uint64_t doubted; /* the doubted backups between `before` and `last` */
};

/* Wrong dates that fall into a pause between backups look valid, and may fake a whole period. */
static bool may_be_spurious(const struct backup_retention *retention, const struct period *period)
{
    uint64_t steps = period->last->sequence - period->before->sequence;
    uint64_t made = steps > period->doubted ? steps - period->doubted : 0;
    bool thin = made <= BACKUP_DOUBT_COUNT ||
                made <= (uint64_t)BACKUP_DOUBT_DAYS * BACKUP_DAY_S / interval_s(retention);
    return thin && (has_gap(retention, period->before, period->last) ||
                    (period->after != NULL && has_gap(retention, period->last, period->after)));
}

/* Keeps the last backup of each of the newest `left` periods. Returns the oldest backup that it
 * kept, or 0 if there were too few periods. */
static size_t keep_periods(const struct backup_retention *retention, enum backup_period kind,
                           uint32_t left, struct backup_item *items, size_t count)
{
    uint32_t spare = left;
    struct period period = {0};
    int64_t last = -1;
    for (size_t i = count; i-- > 0;) {
        period.doubted += items[i].doubted;
        if (items[i].doubted)
            continue;
        int64_t number = period_of(retention, kind, items[i].unix_ms);
        /* After a change to a zone further west a day may begin twice. It counts once. */
        if (number == last || (kind != BACKUP_HOURS && period.last != NULL && number > last))
            continue;
        period.before = &items[i];
        if (period.last != NULL && spare > 0 && may_be_spurious(retention, &period))
            spare--;
        else if (period.last != NULL && --left == 0)
            return (size_t)(period.last - items);
        period = (struct period){.last = &items[i], .after = period.last};
        last = number;
        items[i].forget = false;
    }
    return left == 1 && period.last != NULL ? (size_t)(period.last - items) : 0;
}

/* Ages are added up step by step from the newest backup, so that a clock jump does not make any
 * backup look old. */
static void keep_recent(struct backup_item *items, size_t count)
{
    int64_t age_ms = 0;
    for (size_t i = count - 1; i > 0; i--) {
        if (!items[i].doubted)
            age_ms += backup_step_ms(items[i - 1].unix_ms, items[i].unix_ms);
        if (age_ms >= (int64_t)BACKUP_RECENT_S * 1000)
            return;
        items[i - 1].recent = items[i - 1].forget;
        items[i - 1].forget = false;
    }
}

static size_t retain(const struct backup_retention *retention, struct backup_item *items,
                     size_t count)
{
    if (count == 0)
        return 0;
    qsort(items, count, sizeof(*items), compare);
    mark_doubted(retention, items, count);
    for (size_t i = 0; i < count; i++) {
        items[i].forget = i + 1 < count && !items[i].pinned;
        items[i].recent = false;
    }
    size_t oldest = count, forgotten = 0;
    for (enum backup_period period = 0; period < BACKUP_PERIODS; period++) {
        uint32_t wanted = retention->keep.counts[period];
        if (wanted == 0)
            continue;
        size_t reached = keep_periods(retention, period, wanted, items, count);
        oldest = reached < oldest ? reached : oldest;
        /* Also keep that many intervals. Otherwise seven manual backups would push out the seven
         * weeks that "7d" keeps under a weekly schedule. */
        if (retention->every_s > period_max_s[period])
            reached = keep_periods(retention, INTERVALS, wanted, items, count);
        oldest = reached < oldest ? reached : oldest;
    }
    for (size_t i = 0; i < count; i++) {
        /* A date after that of the newest backup may be correct, because the newest backup may be
         * the one with the wrong date. */
        bool later = items[i].unix_ms > items[count - 1].unix_ms;
        if (oldest == count || (items[i].doubted && (i >= oldest || later)))
            items[i].forget = false;
    }
    keep_recent(items, count);
    for (size_t i = 0; i < count; i++)
        forgotten += items[i].forget;
    return forgotten;
}

size_t backup_retain(const struct backup_retention *retention, struct backup_item *items,
                     size_t count)
{
    size_t intact = 0;

    for (size_t i = 0; i < count; i++) {
        struct backup_item item = items[i];
        if (!item.damaged) {
            items[i] = items[intact];
            items[intact++] = item;
        }
    }

    if (intact < count) {
        (void)retain(retention, items, intact);
        for (size_t i = 0; i < intact; i++)
            items[i].pinned = !items[i].forget;
    }
    return retain(retention, items, count);
}
