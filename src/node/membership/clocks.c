// SPDX-License-Identifier: ISC
#include "node/membership/clocks.h"

#include <stdio.h>

/* Reported times are limited to this value, so that no difference overflows. */
#define LAST_MS (INT64_C(1) << 52)

/* The time on which more than half of the clocks agree. */
struct agreement {
    bool found;
    bool trusted; /* at least one of these clocks belongs to no member with a lease */
    int64_t zero_ms;
};

static bool apart(int64_t a_ms, int64_t b_ms)
{
    int64_t apart_ms = a_ms > b_ms ? a_ms - b_ms : b_ms - a_ms;
    return apart_ms > NODE_CLOCKS_APART_S * INT64_C(1000);
}

static struct node_clock reading(struct ppn_instant steady, struct ppn_wall wall)
{
    if (wall.unix_ms < 0 || wall.unix_ms > LAST_MS)
        wall.unix_ms = wall.unix_ms < 0 ? 0 : LAST_MS;
    return (struct node_clock){.zero_ms = wall.unix_ms - steady.ns / 1000000,
                               .until = ppn_after(steady, ppn_seconds(NODE_CLOCKS_KEEP_S))};
}

static bool is_plausible(const struct node_clock *clock, struct ppn_instant steady)
{
    return !ppn_due(clock->until, steady) &&
           clock->zero_ms + steady.ns / 1000000 >= NODE_CLOCKS_FIRST_MS;
}

static bool counts(const struct node_clock *clock, struct ppn_instant steady)
{
    return is_plausible(clock, steady) && clock->source != NODE_CLOCK_RESTORED;
}

static struct agreement agree(const struct node_clocks *clocks, struct ppn_instant steady)
{
    const struct node_clock *voters[NODE_CLOCKS_MAX + 2];
    struct agreement best = {0};
    uint32_t count = 0, most = 0, plausible = is_plausible(&clocks->own, steady);
    if (counts(&clocks->own, steady))
        voters[count++] = &clocks->own;
    if (counts(&clocks->before, steady))
        voters[count++] = &clocks->before;
    for (uint32_t i = 0; i < clocks->count; i++) {
        if (counts(&clocks->list[i], steady))
            voters[count++] = &clocks->list[i];
        plausible += is_plausible(&clocks->list[i], steady);
    }
    for (uint32_t i = 0; i < count; i++) {
        uint32_t same = 0;
        bool trusted = false, owners = false;
        for (uint32_t k = 0; k < count; k++) {
            if (apart(voters[i]->zero_ms, voters[k]->zero_ms))
                continue;
            same++;
            trusted |= !voters[k]->leased;
            owners |= voters[k]->trusted;
        }
        if (same > most) {
            most = same;
            /* A rented machine must not become a majority because the owner's RTC is dead. */
            bool found = 2 * same > count && (owners || 2 * same > plausible);
            best = (struct agreement){found, trusted, voters[i]->zero_ms};
        }
    }
    return best;
}

struct ppn_wall node_clocks_now(struct node_clocks *clocks, struct ppn_instant steady,
                                struct ppn_wall wall)
{
    struct node_clock own = reading(steady, wall);
    own.source = clocks->source;
    own.trusted = true;
    if (clocks->own.until.ns != 0 && apart(own.zero_ms, clocks->own.zero_ms)) {
        /* Keep the old reading as a vote, unless the majority already disagreed with it. */
        struct agreement was = agree(clocks, steady);
        if (!was.found || !apart(was.zero_ms, clocks->own.zero_ms)) {
            clocks->before = clocks->own;
            clocks->before.until = own.until;
        }
    }
    clocks->own = own;
    struct agreement now = agree(clocks, steady);
    if (now.found && now.trusted && apart(now.zero_ms, own.zero_ms))
        wall.unix_ms = now.zero_ms + steady.ns / 1000000;
    return wall;
}

struct node_clock *node_clocks_heard(struct node_clocks *clocks, const struct ppn_node_id *id,
                                     bool leased, struct ppn_instant steady, struct ppn_wall wall)
{
    uint32_t at = 0, oldest = 0;
    for (; at < clocks->count && !ppn_node_id_equal(&clocks->list[at].id, id); at++) {
        if (ppn_before(clocks->list[at].until, clocks->list[oldest].until))
            oldest = at;
    }
    if (at == NODE_CLOCKS_MAX)
        at = oldest;
    else if (at == clocks->count)
        clocks->count++;
    clocks->list[at] = reading(steady, wall);
    clocks->list[at].id = *id;
    clocks->list[at].leased = leased;
    return &clocks->list[at];
}

/* Whether more clocks agree with `leader` than not. NTP breaks a tie, if it has only one side. The
 * reading from before a step has no vote here, or it would undo what an administrator has set. */
static bool leads(const struct node_clocks *clocks, struct ppn_instant steady,
                  const struct node_clock *leader)
{
    int32_t margin = 0;
    bool ntp_against = false;
    for (uint32_t i = 0; i <= clocks->count; i++) {
        const struct node_clock *clock = i < clocks->count ? &clocks->list[i] : &clocks->own;
        bool against = apart(clock->zero_ms, leader->zero_ms);
        if (!counts(clock, steady))
            continue;
        margin += against ? -1 : 1;
        ntp_against |= against && clock->source == NODE_CLOCK_NTP;
    }
    return margin > 0 || (margin == 0 && leader->source == NODE_CLOCK_NTP && !ntp_against);
}

bool node_clocks_target(const struct node_clocks *clocks, struct ppn_instant steady,
                        int64_t *zero_ms)
{
    const struct node_clock *own = &clocks->own, *best = NULL;
    for (const struct node_clock *clock = clocks->list; clock < clocks->list + clocks->count;
         clock++) {
        if (clock->trusted && !clock->leased && counts(clock, steady) &&
            (best == NULL || clock->source == NODE_CLOCK_NTP) && leads(clocks, steady, clock))
            best = clock;
    }
    if (best == NULL || own->source == NODE_CLOCK_NTP)
        return false;
    *zero_ms = best->zero_ms;
    return own->source == NODE_CLOCK_RESTORED || apart(own->zero_ms, best->zero_ms);
}

int64_t node_clocks_lead_ms(const struct node_clocks *clocks, struct ppn_instant steady,
                            const struct ppn_node_id *id)
{
    struct agreement now = agree(clocks, steady);
    for (uint32_t i = 0; i < clocks->count; i++) {
        int64_t zero_ms = clocks->list[i].zero_ms;
        if (!ppn_node_id_equal(&clocks->list[i].id, id))
            continue;
        if (now.found && now.trusted && apart(now.zero_ms, zero_ms))
            zero_ms = now.zero_ms;
        return zero_ms - clocks->own.zero_ms;
    }
    return 0;
}

uint32_t node_clocks_off(const struct node_clocks *clocks, struct ppn_instant steady,
                         struct node_clock_off off[static NODE_CLOCKS_OFF_MAX])
{
    struct agreement now = agree(clocks, steady);
    int64_t right_ms = now.found ? now.zero_ms : clocks->own.zero_ms;
    uint32_t count = 0;
    if (apart(clocks->own.zero_ms, right_ms))
        off[count++] = (struct node_clock_off){
            .own = true, .certain = true, .ahead_ms = clocks->own.zero_ms - right_ms};
    for (uint32_t i = 0; i < clocks->count && count < NODE_CLOCKS_OFF_MAX; i++) {
        const struct node_clock *clock = &clocks->list[i];
        if (!ppn_due(clock->until, steady) && apart(clock->zero_ms, right_ms))
            off[count++] = (struct node_clock_off){
                .id = clock->id, .certain = now.found, .ahead_ms = clock->zero_ms - right_ms};
    }
    return count;
}

void node_clocks_ahead_text(int64_t ahead_ms, char text[static NODE_CLOCKS_AHEAD_TEXT])
{
    static const struct {
        const char *name;
        int64_t ms;
    } units[] = {{"years", INT64_C(31556952000)}, {"days", 86400000}, {"hours", 3600000}};
    int64_t apart_ms = ahead_ms < 0 ? -ahead_ms : ahead_ms, unit_ms = 60000;
    const char *name = "minutes";
    for (size_t i = 3; i-- > 0;) {
        if (apart_ms >= 2 * units[i].ms) {
            unit_ms = units[i].ms;
            name = units[i].name;
        }
    }
    int64_t number = (apart_ms + unit_ms / 2) / unit_ms;
    (void)snprintf(text, NODE_CLOCKS_AHEAD_TEXT, "%lld %s %s", (long long)number,
                   number == 1 ? "minute" : name, ahead_ms < 0 ? "behind" : "ahead of");
}
