// SPDX-License-Identifier: ISC
#include "services/backup/core/backup_forgery.h"

#include <stdlib.h>

#define MS(seconds) ((int64_t)(seconds) * 1000)

static int by_sequence(const void *left, const void *right)
{
    const struct backup_item *a = left, *b = right;
    return (a->sequence > b->sequence) - (a->sequence < b->sequence);
}

static int by_upload(const void *left, const void *right)
{
    const struct backup_item *a = left, *b = right;
    return a->uploaded_ms != b->uploaded_ms ? (a->uploaded_ms > b->uploaded_ms ? 1 : -1)
                                            : by_sequence(a, b);
}

static void mark(struct backup_item *item, enum backup_forgery forgery)
{
    if (item->forgery == BACKUP_FORGERY_NONE)
        item->forgery = forgery;
}

static bool has_true_date(const struct backup_item *item, int64_t now_ms)
{
    return item->uploaded_ms > 0 && item->uploaded_ms <= now_ms + MS(BACKUP_CLOCK_SLACK_S) &&
           item->uploaded_ms >= item->unix_ms - MS(BACKUP_CLOCK_SLACK_S) &&
           item->uploaded_ms <= item->unix_ms + MS(BACKUP_UPLOAD_MAX_S);
}

/* If two backups contradict each other, either may be the forged one, so both are suspects. */
static void check_sequence(struct backup_item *items, size_t count)
{
    struct backup_item *previous = NULL;
    int64_t latest_ms = 0, earliest_ms = BACKUP_TIME_MAX_MS;

    qsort(items, count, sizeof(*items), by_sequence);
    for (struct backup_item *item = items; item < items + count; item++) {
        if (item->forgery == BACKUP_FORGERY_DATE)
            continue;

        if (previous != NULL && previous->sequence == item->sequence)
            previous->forgery = item->forgery = BACKUP_FORGERY_SEQUENCE;
        if (item->unix_ms < latest_ms - MS(BACKUP_CLOCK_SLACK_S))
            mark(item, BACKUP_FORGERY_SEQUENCE);
        latest_ms = item->unix_ms > latest_ms ? item->unix_ms : latest_ms;
        previous = item;
    }

    for (size_t i = count; i-- > 0;) {
        if (items[i].forgery == BACKUP_FORGERY_DATE)
            continue;

        if (items[i].unix_ms > earliest_ms + MS(BACKUP_CLOCK_SLACK_S))
            mark(&items[i], BACKUP_FORGERY_SEQUENCE);
        earliest_ms = items[i].unix_ms < earliest_ms ? items[i].unix_ms : earliest_ms;
    }
}

/* The items of this function and the next are sorted by their upload times. */
static void check_rate(struct backup_item *items, size_t count)
{
    for (size_t last = BACKUP_FLOOD_COUNT; last < count; last++) {
        size_t first = last - BACKUP_FLOOD_COUNT;
        if (items[last].uploaded_ms - items[first].uploaded_ms < MS(BACKUP_HOUR_S))
            for (size_t i = first; i <= last; i++)
                mark(&items[i], BACKUP_FORGERY_FLOOD);
    }
}

static void mark_neighbours(struct backup_item *items, size_t count)
{
    const struct backup_item *suspect = NULL;

    for (size_t i = 0; i < count; i++) {
        if (items[i].forgery > BACKUP_FORGERY_NEAR)
            suspect = &items[i];
        else if (suspect != NULL &&
                 items[i].uploaded_ms - suspect->uploaded_ms <= MS(BACKUP_RECENT_S))
            mark(&items[i], BACKUP_FORGERY_NEAR);
    }

    suspect = NULL;
    for (size_t i = count; i-- > 0;) {
        if (items[i].forgery > BACKUP_FORGERY_NEAR) {
            suspect = &items[i];
        } else if (suspect != NULL) {
            mark(&items[i], BACKUP_FORGERY_NEAR);
            if (suspect->uploaded_ms - items[i].uploaded_ms > MS(BACKUP_RECENT_S))
                suspect = NULL;
        }
    }
}

/* Implements invariant 4 for items that are sorted by sequence number. Returns how many of them it
 * has saved from deletion. */
static size_t keep_last_interval(uint32_t every_s, struct backup_item *items, size_t count)
{
    int64_t kept_ms = INT64_MAX;
    size_t saved = 0;

    for (size_t i = count; i-- > 0;) {
        struct backup_item *item = &items[i];
        if (item->forget && kept_ms - item->unix_ms < MS(every_s)) {
            item->forget = false;
            saved++;
        } else if (!item->forget && item->forgery == BACKUP_FORGERY_NONE &&
                   item->unix_ms < kept_ms) {
            kept_ms = item->unix_ms;
        }
    }
    return saved;
}

size_t backup_retain_guarded(const struct backup_retention *retention, int64_t now_ms,
                             struct backup_item *items, size_t count)
{
    if (count == 0)
        return 0;

    for (size_t i = 0; i < count; i++)
        items[i].forgery =
            has_true_date(&items[i], now_ms) ? BACKUP_FORGERY_NONE : BACKUP_FORGERY_DATE;
    check_sequence(items, count);

    qsort(items, count, sizeof(*items), by_upload);
    check_rate(items, count);
    mark_neighbours(items, count);

    /* backup_retain never lets a damaged backup displace another one, so suspects are marked as
     * damaged. */
    for (size_t i = 0; i < count; i++)
        if (items[i].forgery != BACKUP_FORGERY_NONE)
            items[i].pinned = items[i].damaged = true;

    size_t forgotten = backup_retain(retention, items, count);
    return forgotten - keep_last_interval(retention->every_s, items, count);
}
