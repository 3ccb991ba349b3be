// SPDX-License-Identifier: ISC
#include <string.h>

#include "gossip/internal.h"

/* This node's own items: LIFE, PROFILE and LOAD. Only the node itself can sign them. */

enum { LOAD_BURST = 3, LOAD_EVERY_MS = 5000, LOAD_COPIES = 3 };

void gossip_self_life(struct gossip *g, struct ppn_instant now, enum gossip_standing standing)
{
    uint8_t bytes[GOSSIP_LIFE_SIZE];
    struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
    if (g->incarnation < UINT32_MAX)
        g->incarnation++;
    g->last_reporter = POOL_INDEX_NONE;
    gossip_item_write(&writer, &(struct gossip_item){.kind = GOSSIP_ITEM_LIFE,
                                                     .author = g->pool->nodes[g->self].tag,
                                                     .epoch = g->epoch,
                                                     .sequence = g->incarnation,
                                                     .standing = standing});
    uint32_t record = gossip_sign_item(g, &writer);
    if (record == 0)
        return;
    gossip_record_set(g, g->self, GOSSIP_ITEM_LIFE, record);
    gossip_record_persist(g, g->self, GOSSIP_ITEM_LIFE, record);
    gossip_queue_add(g, now, g->self, GOSSIP_ITEM_LIFE, POOL_INDEX_NONE);
}

static void self_sign_body(struct gossip *g, struct ppn_instant now, enum gossip_item_kind kind)
{
    bool profile = kind == GOSSIP_ITEM_PROFILE;
    uint32_t *sequence = profile ? &g->profile_sequence : &g->load_sequence;
    uint8_t bytes[GOSSIP_ITEM_SIZE_MAX];
    struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
    if (*sequence < UINT32_MAX)
        ++*sequence;
    gossip_item_write(
        &writer,
        &(struct gossip_item){.kind = kind,
                              .author = g->pool->nodes[g->self].tag,
                              .epoch = g->epoch,
                              .sequence = *sequence,
                              .body = profile ? ppn_slice(g->body_profile, g->body_profile_size)
                                              : ppn_slice(g->body_load, g->body_load_size)});
    uint32_t record = gossip_sign_item(g, &writer);
    if (record == 0)
        return;
    gossip_record_set(g, g->self, kind, record);
    if (gossip_others_pass_on(g, kind, *sequence))
        gossip_queue_add(g, now, g->self, kind, POOL_INDEX_NONE);
    gossip_body_changed(g, g->self, kind);
}

/* Signs all own items again under the present epoch. */
void gossip_self_sign_all(struct gossip *g, struct ppn_instant now)
{
    g->incarnation = 0;
    g->profile_sequence = 0;
    g->load_sequence = 0;
    g->report_sequence = 0;
    gossip_self_life(g, now, GOSSIP_STANDING_ALIVE);
    if (g->body_profile_set)
        self_sign_body(g, now, GOSSIP_ITEM_PROFILE);
    if (g->body_load_set)
        self_sign_body(g, now, GOSSIP_ITEM_LOAD);
    g->load_pending = false;
}

/* The time between two LOAD items of one node. It grows with the number of members, so that the
 * loads of all of them fit into their share of the bandwidth. */
static struct ppn_duration load_interval(const struct gossip *g)
{
    int64_t size = GOSSIP_ENCODED_ITEM_OVERHEAD + GOSSIP_ITEM_HEADER_SIZE + g->body_load_size +
                   GOSSIP_SIGNATURE_SIZE;
    int64_t ms = (int64_t)g->members * size * LOAD_COPIES * 1000 / gossip_load_bytes_s(g);
    return ppn_ms(ms < LOAD_EVERY_MS ? LOAD_EVERY_MS : ms);
}

/* Limits the rate of LOAD items. The first few changes are sent at once, so that a new VM is
 * visible without delay. Later changes wait for load_interval. Large networks allow no such burst,
 * because the loads of many nodes may change at the same time. */
void gossip_self_tick(struct gossip *g, struct ppn_instant now)
{
    if (!g->load_pending || !g->may_send || !ppn_due(g->load_next, now))
        return;
    int64_t interval = load_interval(g).ns;
    int64_t burst = g->members <= GOSSIP_LOAD_DIRECT_MAX ? LOAD_BURST : 1;
    struct ppn_instant oldest = ppn_after(now, ppn_ns(-interval * burst));
    if (ppn_before(g->load_credit, oldest))
        g->load_credit = oldest;
    g->load_credit = ppn_after(g->load_credit, ppn_ns(interval));
    g->load_next = ppn_before(now, g->load_credit) ? g->load_credit : now;
    g->load_pending = false;
    self_sign_body(g, now, GOSSIP_ITEM_LOAD);
    gossip_load_tell(g);
}

enum ppn_error gossip_self_body(struct gossip *g, struct ppn_instant now, enum gossip_plane plane,
                                struct ppn_slice body)
{
    bool profile = plane == GOSSIP_PLANE_PROFILE;
    if (body.size > (profile ? (size_t)GOSSIP_PROFILE_BODY_MAX : (size_t)GOSSIP_LOAD_BODY_MAX))
        return PPN_ERROR_TOO_BIG;
    uint8_t *at = profile ? g->body_profile : g->body_load;
    uint16_t *size = profile ? &g->body_profile_size : &g->body_load_size;
    bool *set = profile ? &g->body_profile_set : &g->body_load_set;
    if (*set && ppn_slice_equal(body, ppn_slice(at, *size)))
        return PPN_OK;
    if (body.size > 0)
        memcpy(at, body.data, body.size);
    *size = (uint16_t)body.size;
    *set = true;
    if (!g->may_send)
        return PPN_OK;
    if (profile) {
        self_sign_body(g, now, GOSSIP_ITEM_PROFILE);
    } else {
        g->load_pending = true;
        gossip_self_tick(g, now);
    }
    return PPN_OK;
}

/* An observer reports that this node does not answer. A new incarnation refutes all such reports.
 * When there are more than two observers, this node waits for a second reporter. One report alone
 * has no effect, and a member that receives nothing reports everybody: without this rule everybody
 * would then flood a refutation. */
void gossip_self_refute(struct gossip *g, struct ppn_instant now, uint16_t reporter)
{
    bool second = g->last_reporter != POOL_INDEX_NONE && g->last_reporter != reporter &&
                  ppn_between(g->last_reported, now).ns < ppn_ms(GOSSIP_REPORT_TTL_MS).ns;
    g->last_reporter = reporter;
    g->last_reported = now;
    if (!second && gossip_observers_live(g, g->self) > 2)
        return;
    if (!g->may_send || g->left ||
        !ppn_due(ppn_after(g->refuted_at, ppn_ms(GOSSIP_REFUTE_EVERY_MS)), now))
        return;
    g->refuted_at = now;
    if (g->health < GOSSIP_HEALTH_MAX)
        g->health++;
    gossip_self_life(g, now, GOSSIP_STANDING_ALIVE);
}
