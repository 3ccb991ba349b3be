// SPDX-License-Identifier: ISC
#include "lib/base/assert.h"
#include "gossip/internal.h"

/* Who observes whom. K/2 rings order all nodes by a keyed hash. On each ring, the live members next
 * to X on both sides observe X (after the monitoring topology of Rapid: Suresh et al., ATC 2018).
 * So two members always observe each other, and one ping tells both that the other one lives. All
 * nodes compute the same rings from the same members, so they need no messages for this.
 *
 * Lost members are skipped, and the next live member observes X instead. A live member keeps
 * pinging all lost members between itself and the next live one. So every lost member is still
 * pinged.
 *
 * Two views may differ for a moment. So a report is accepted when its reporter is near the subject
 * on a ring, not only when it is the next member. With K + 1 members or fewer, everybody observes
 * everybody. */

enum { ACCEPT_DEPTH = 3, WALK_MAX = 512 };

static uint32_t ring_members(const struct gossip *g)
{
    return g->states[GOSSIP_UNKNOWN] + g->states[GOSSIP_ALIVE] + g->states[GOSSIP_SUSPECT];
}

static bool everybody(const struct gossip *g)
{
    return ring_members(g) <= g->config.observers + 1;
}

static bool add_distinct(uint16_t *list, uint32_t *count, uint16_t index)
{
    for (uint32_t i = 0; i < *count; i++)
        if (list[i] == index)
            return false;
    PPN_ASSERT(*count < GOSSIP_TARGETS_MAX);
    list[(*count)++] = index;
    return true;
}

/* The next node on a ring: in one direction, or the other. */
static uint16_t ring_step(const struct gossip *g, uint32_t ring, bool back, uint32_t *position)
{
    uint32_t last = g->pool->live - 1;
    if (back)
        *position = *position == 0 ? last : *position - 1;
    else
        *position = *position == last ? 0 : *position + 1;
    return g->pool->orders[ring].nodes[*position];
}

uint32_t gossip_observers_of(const struct gossip *g, uint16_t subject,
                             uint16_t observers[static GOSSIP_TARGETS_MAX])
{
    uint32_t count = 0;
    if (everybody(g)) {
        for (uint32_t i = 0; i < g->pool->live; i++) {
            uint16_t index = g->pool->orders[POOL_BY_TAG].nodes[i];
            if (index != subject && gossip_in_ring(g, index))
                add_distinct(observers, &count, index);
        }
        return count;
    }
    for (uint32_t side = 0; side < g->config.observers; side++) {
        uint32_t position = g->pool->orders[side / 2].positions[subject];
        for (uint32_t step = 0; step < WALK_MAX; step++) {
            uint16_t index = ring_step(g, side / 2, side % 2 == 1, &position);
            if (index == subject)
                break;
            if (gossip_in_ring(g, index)) {
                add_distinct(observers, &count, index);
                break;
            }
        }
    }
    return count;
}

bool gossip_may_observe(const struct gossip *g, uint16_t observer, uint16_t subject)
{
    if (observer == subject)
        return false;
    if (ring_members(g) <= 2 * g->config.observers)
        return true;
    for (uint32_t side = 0; side < g->config.observers; side++) {
        uint32_t position = g->pool->orders[side / 2].positions[subject], passed = 0;
        for (uint32_t step = 0; step < WALK_MAX && passed < ACCEPT_DEPTH; step++) {
            uint16_t index = ring_step(g, side / 2, side % 2 == 1, &position);
            if (index == observer)
                return true;
            if (index == subject)
                break;
            passed += gossip_in_ring(g, index);
        }
    }
    return false;
}

static void target_keep(struct gossip *g, const struct gossip_target *old, uint32_t old_count,
                        uint16_t index)
{
    for (uint32_t i = 0; i < g->target_count; i++)
        if (g->targets[i].index == index)
            return;
    PPN_ASSERT(g->target_count < GOSSIP_TARGETS_MAX);
    struct gossip_target target = {.index = index, .pinged = {INT64_MIN / 2}};
    for (uint32_t i = 0; i < old_count; i++)
        if (old[i].index == index)
            target = old[i];
    g->targets[g->target_count++] = target;
}

static void lost_keep(struct gossip *g, struct ppn_instant now, const struct gossip_lost *old,
                      uint32_t old_count, uint16_t index)
{
    for (uint32_t i = 0; i < g->lost_count; i++)
        if (g->lost[i].index == index)
            return;
    if (g->lost_count == GOSSIP_LOST_MAX)
        return;
    struct ppn_duration first =
        ppn_ms(GOSSIP_RETRY_LOST_MIN_MS / 2 + (int64_t)ppn_random_below(&g->random, 500));
    struct gossip_lost lost = {.index = index, .next = ppn_after(now, first)};
    for (uint32_t i = 0; i < old_count; i++)
        if (old[i].index == index)
            lost = old[i];
    g->lost[g->lost_count++] = lost;
}

static void refresh_walk(struct gossip *g, struct ppn_instant now, const struct gossip_target *old,
                         uint32_t old_count, const struct gossip_lost *old_lost,
                         uint32_t old_lost_count)
{
    for (uint32_t side = 0; side < g->config.observers; side++) {
        uint32_t position = g->pool->orders[side / 2].positions[g->self];
        for (uint32_t step = 0; step < WALK_MAX; step++) {
            uint16_t index = ring_step(g, side / 2, side % 2 == 1, &position);
            if (index == g->self)
                break;
            if (gossip_in_ring(g, index)) {
                target_keep(g, old, old_count, index);
                break;
            }
            if (gossip_is_member(g, index) && gossip_is_lost(&g->slots[index]))
                lost_keep(g, now, old_lost, old_lost_count, index);
        }
    }
}

static void refresh_everybody(struct gossip *g, struct ppn_instant now,
                              const struct gossip_target *old, uint32_t old_count,
                              const struct gossip_lost *old_lost, uint32_t old_lost_count)
{
    for (uint32_t i = 0; i < g->pool->live; i++) {
        uint16_t index = g->pool->orders[POOL_BY_TAG].nodes[i];
        if (index == g->self || !gossip_is_member(g, index))
            continue;
        if (gossip_in_ring(g, index))
            target_keep(g, old, old_count, index);
        else if (gossip_is_lost(&g->slots[index]))
            lost_keep(g, now, old_lost, old_lost_count, index);
    }
}

void gossip_rings_refresh(struct gossip *g, struct ppn_instant now)
{
    if (!g->rings_dirty || !g->started)
        return;
    g->rings_dirty = false;
    struct gossip_target old[GOSSIP_TARGETS_MAX];
    struct gossip_lost old_lost[GOSSIP_LOST_MAX];
    uint32_t old_count = g->target_count, old_lost_count = g->lost_count;
    for (uint32_t i = 0; i < old_count; i++)
        old[i] = g->targets[i];
    for (uint32_t i = 0; i < old_lost_count; i++)
        old_lost[i] = g->lost[i];
    g->target_count = 0;
    g->lost_count = 0;
    if (everybody(g))
        refresh_everybody(g, now, old, old_count, old_lost, old_lost_count);
    else
        refresh_walk(g, now, old, old_count, old_lost, old_lost_count);
    g->probe_next = now;
    g->lost_next = PPN_NEVER;
    for (uint32_t i = 0; i < g->lost_count; i++)
        g->lost_next = ppn_earlier(g->lost_next, g->lost[i].next);
}

uint16_t gossip_random_member(struct gossip *g, bool targets_too)
{
    const struct pool_order *order = &g->pool->orders[POOL_BY_TAG];
    for (uint32_t attempt = 0; attempt < 16 && g->pool->live > 1; attempt++) {
        uint16_t index = order->nodes[ppn_random_below(&g->random, g->pool->live)];
        if (index == g->self || !gossip_in_ring(g, index))
            continue;
        bool target = false;
        for (uint32_t i = 0; i < g->target_count && !targets_too; i++)
            target = target || g->targets[i].index == index;
        if (!target)
            return index;
    }
    return POOL_INDEX_NONE;
}

bool gossip_is_target(const struct gossip *g, uint16_t index)
{
    for (uint32_t i = 0; i < g->target_count; i++)
        if (g->targets[i].index == index)
            return true;
    return false;
}
