// SPDX-License-Identifier: ISC
#include "services/upgrade/core/feed.h"

#include <string.h>

enum { TRIES = 3, TRIES_WITH_PART = 6, DOUBLINGS_MAX = 7 };

bool feed_is_newer(const struct feed_head *feed, const struct feed_head *than)
{
    if (feed->by.key_changes != than->by.key_changes)
        return feed->by.key_changes > than->by.key_changes;
    return feed->sequence > than->sequence;
}

enum feed_fault feed_evaluate(struct ppn_slice file, const struct feed_head *feed,
                              const struct feed_head *known, uint64_t now_unix_s)
{
    struct feed_signed unused;
    if (feed_is_newer(known, feed))
        return FEED_OLDER;
    /* A key that has been replaced must not announce a second successor. */
    if (known->sequence != 0 && feed_verify(file, &known->by.key, &unused) != PPN_OK)
        return FEED_FORGED;
    if (!feed_is_newer(feed, known) && !ppn_slice_equal(feed->by.text, known->by.text))
        return FEED_OLDER;
    if (feed->signed_unix_s > now_unix_s + FEED_DAY_S)
        return FEED_CLOCK;
    return feed->expires_unix_s <= now_unix_s ? FEED_EXPIRED : FEED_GOOD;
}

/* The fault may be this member's own, so after a few tries the other members get a turn. */
static bool gives_way(const struct feed_record *record)
{
    uint32_t tries = record->held == FEED_HELD_PART ? TRIES_WITH_PART : TRIES;
    return record->fault == FEED_NO_SPACE ||
           (record->fault != FEED_GOOD && record->failures % tries == 0);
}

bool feed_goes_before(const struct feed_record *a, const struct feed_record *b)
{
    if (gives_way(a) != gives_way(b))
        return gives_way(b);
    if (a->number != b->number)
        return (a->number < b->number) == gives_way(a);
    return memcmp(&a->member, &b->member, sizeof(a->member)) < 0;
}

int64_t feed_wait_s(const struct feed_duty *duty, bool urgent, uint64_t now_unix_s)
{
    const struct feed_record *last = &duty->last;
    bool failed = last->fault != FEED_GOOD;
    uint64_t period_s = failed && last->failures <= DOUBLINGS_MAX
                            ? ((uint64_t)FEED_PAUSE_S << last->failures) / 2 - FEED_PAUSE_S / 2
                            : FEED_DAY_S - FEED_PAUSE_S;
    /* A time in the future comes from a wrong clock, and must not postpone the checks. */
    bool due = now_unix_s >= last->unix_s + period_s || last->unix_s > now_unix_s + FEED_DAY_S;
    if (!duty->asked && !due && (failed || !duty->lacks_file || duty->rank > 0))
        return -1;
    return ((int64_t)duty->rank + !urgent) * FEED_PAUSE_S;
}
