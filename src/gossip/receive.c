// SPDX-License-Identifier: ISC
#include "lib/base/assert.h"
#include "gossip/internal.h"

/* One packet from one member. The decoder has checked that counts and enums are in range. The rest
 * is checked here. */

/* Another member signed a newer LIFE item. It refutes the reports about the older one. */
static void life_took_effect(struct gossip *g, struct ppn_instant now, uint16_t index,
                             enum gossip_standing standing, bool anew)
{
    struct gossip_slot *slot = &g->slots[index];
    bool was_lost = gossip_is_lost(slot);
    gossip_suspicion_refuted(g, now, index, was_lost, anew);
    if (standing == GOSSIP_STANDING_LEFT) {
        gossip_state_set(g, now, index, GOSSIP_LEFT, GOSSIP_CAUSE_NONE, GOSSIP_REASON_LIFE);
        return;
    }
    if (slot->state == GOSSIP_UNKNOWN && (slot->flags & SLOT_LOST_AT_PEER) != 0)
        return;
    gossip_member_returned(g, now, index, GOSSIP_REASON_LIFE);
    if (was_lost)
        gossip_detector_retry_lost(g, now);
}

/* Whether this proof of a copied key raised an alarm already. Members keep forwarding the item, and
 * each copy would cost a signature check and another alarm. */
static bool clone_known(const struct gossip *g, const struct gossip_item *item, uint16_t author)
{
    for (uint32_t i = 0; i < GOSSIP_CLONED_MAX; i++) {
        const struct gossip_cloned *cloned = &g->cloned[i];
        if (cloned->author == author && cloned->kind == item->kind &&
            cloned->epoch == item->epoch && cloned->sequence == item->sequence)
            return true;
    }
    return false;
}

static void clone_found(struct gossip *g, uint16_t from, const struct gossip_item *item,
                        uint16_t author, uint32_t known)
{
    const struct pool_record *old = pool_record(g->pool, known);
    if (item->epoch != old->epoch || item->sequence != old->sequence)
        return;
    if (ppn_slice_equal(item->bytes, ppn_slice(old->bytes, old->size)) ||
        clone_known(g, item, author))
        return;
    uint32_t record;
    if (!gossip_item_verify(g, from, item, author, &record))
        return;
    gossip_pool_record_release(g->pool, record);
    g->cloned[g->cloned_next++ % GOSSIP_CLONED_MAX] =
        (struct gossip_cloned){author, (uint8_t)item->kind, item->epoch, item->sequence};
    gossip_act(g, GOSSIP_DO_CLONE, author);
}

/* An item with this node's own signature. If it is newer than this node's own, the store was lost,
 * or another machine has the same key. In both cases this node goes on under a higher epoch. */
static void self_receive(struct gossip *g, struct ppn_instant now, uint16_t from,
                         const struct gossip_item *item)
{
    uint32_t known = *gossip_record_slot(&g->slots[g->self], item->kind);
    if (known != 0 &&
        !gossip_record_newer(item->epoch, item->sequence, pool_record(g->pool, known))) {
        clone_found(g, from, item, g->self, known);
        return;
    }
    if (item->epoch < g->epoch)
        return;
    uint32_t record;
    if (!gossip_item_verify(g, from, item, g->self, &record))
        return;
    gossip_pool_record_release(g->pool, record);
    /* Peers may know different epochs, so a lost store may be corrected more than once. */
    bool within = ppn_between(g->started_at, now).ns < ppn_ms(GOSSIP_RELEARN_MS).ns;
    if (!within || (g->epoch_learned && item->epoch == g->epoch))
        gossip_act(g, GOSSIP_DO_CLONE, g->self);
    g->epoch_learned = true;
    g->epoch = item->epoch == UINT32_MAX ? UINT32_MAX : item->epoch + 1;
    g->may_send = false;
    struct gossip_action *action = gossip_act(g, GOSSIP_DO_PERSIST_EPOCH, g->self);
    if (action != NULL)
        action->epoch = g->epoch;
}

/* A member sent its own item, but this node has a newer one. So the member lost its store. This
 * node sends the member's newest items back to it, at most once per received packet. */
static void send_own_items(struct gossip *g, uint16_t from, uint16_t author)
{
    if (from != author || g->given > 0 || g->tokens <= 0)
        return;
    gossip_sync_give(g, author, author, GOSSIP_WANT_LIFE | GOSSIP_WANT_PROFILE | GOSSIP_WANT_LOAD);
    gossip_sync_give_end(g, author);
}

static void member_item(struct gossip *g, struct ppn_instant now, uint16_t from, uint16_t author,
                        const struct gossip_item *item)
{
    uint32_t known = *gossip_record_slot(&g->slots[author], item->kind);
    if (known != 0 &&
        !gossip_record_newer(item->epoch, item->sequence, pool_record(g->pool, known))) {
        const struct pool_record *old = pool_record(g->pool, known);
        if (item->epoch == old->epoch && item->sequence == old->sequence)
            clone_found(g, from, item, author, known);
        else if (item->epoch < old->epoch || item->kind == GOSSIP_ITEM_LIFE)
            send_own_items(g, from, author);
        return;
    }
    /* A body may arrive before the LIFE item of its epoch. It is dropped: anti-entropy will bring
     * both. */
    if (item->kind != GOSSIP_ITEM_LIFE && item->epoch > gossip_epoch_of(g, author))
        return;
    uint32_t record;
    if (!gossip_item_verify(g, from, item, author, &record))
        return;
    bool anew = item->epoch > gossip_epoch_of(g, author);
    if (anew)
        g->slots[author].flags &= (uint8_t)~SLOT_INTRODUCED;
    gossip_record_set(g, author, item->kind, record);
    if (gossip_others_pass_on(g, item->kind, item->sequence))
        gossip_queue_add(g, now, author, item->kind, POOL_INDEX_NONE);
    if (item->kind != GOSSIP_ITEM_LOAD)
        gossip_record_persist(g, author, item->kind, record);
    if (item->kind == GOSSIP_ITEM_LIFE)
        life_took_effect(g, now, author, item->standing, anew);
    else
        gossip_body_changed(g, author, item->kind);
}

static void item_receive(struct gossip *g, struct ppn_instant now, uint16_t from,
                         struct ppn_slice bytes)
{
    struct gossip_item item;
    if (gossip_item_read(bytes, &item) != PPN_OK) {
        g->counters.rejected++;
        return;
    }
    uint16_t author = gossip_pool_node_find(g->pool, item.author);
    if (author == POOL_INDEX_NONE || !gossip_is_member(g, author) || gossip_muted(g, now, from))
        return;
    if (item.kind == GOSSIP_ITEM_REPORT)
        gossip_report_receive(g, now, from, &item);
    else if (author == g->self)
        self_receive(g, now, from, &item);
    else
        member_item(g, now, from, author, &item);
}

/* A ping is answered even when the bandwidth is used up, because a node that does not answer is
 * declared dead. But then each member gets answers only as often as an honest probe needs them. So
 * nobody can make this node flood the network. */
static void answer(struct gossip *g, struct ppn_instant now, uint16_t to, uint32_t probe)
{
    uint16_t tick = (uint16_t)gossip_coarse(g, now);
    if (g->tokens <= 0 && (uint16_t)(tick - g->slots[to].answered) < GOSSIP_ANSWER_TICKS)
        return;
    g->slots[to].answered = tick;
    struct gossip_packet *packet = gossip_packet_begin(g, GOSSIP_ACK);
    if (packet == NULL)
        return;
    packet->probe = probe;
    gossip_packet_introduce(g, to, packet);
    g->slots[to].flags |= SLOT_INTRODUCED;
    gossip_packet_fill(g, packet, to);
    gossip_packet_send(g, to, packet);
}

static void check_receive(struct gossip *g, struct ppn_instant now, uint16_t from,
                          const struct gossip_packet *packet)
{
    uint16_t subject = gossip_pool_node_find(g->pool, packet->of.check.subject);
    if (subject == POOL_INDEX_NONE || !gossip_is_member(g, subject) || subject == g->self ||
        g->slots[subject].state == GOSSIP_LEFT)
        return;
    struct gossip_requester requester = {from, packet->probe};
    gossip_probe_start(g, now, subject, GOSSIP_PROBE_CHECK, &requester);
}

static bool well_formed(const struct gossip_packet *packet)
{
    if (packet->kind <= 0 || packet->kind >= GOSSIP_PACKET_KIND_END ||
        packet->item_count > GOSSIP_ITEMS_MAX || packet->health > GOSSIP_HEALTH_MAX)
        return false;
    if (packet->kind == GOSSIP_WANT)
        return packet->of.want.count <= GOSSIP_WANTS_MAX;
    if (packet->kind != GOSSIP_RANGE)
        return true;
    if (packet->of.range.count > GOSSIP_ROWS_MAX || packet->of.range.first > packet->of.range.last)
        return false;
    for (uint32_t i = 0; i < packet->of.range.count; i++) {
        const struct gossip_row *row = &packet->of.range.rows[i];
        if (row->tag < packet->of.range.first || row->tag > packet->of.range.last ||
            (i > 0 && row->tag <= row[-1].tag) || row->standing >= GOSSIP_ROW_STANDING_END)
            return false;
    }
    return true;
}

void gossip_receive(struct gossip *g, struct ppn_instant now, uint16_t from,
                    const struct gossip_packet *packet)
{
    if (!well_formed(packet) || !g->may_send || g->left) {
        g->counters.rejected++;
        return;
    }
    g->counters.packets_received++;
    gossip_heard(g, now, from);
    /* Items come first: an ACK may carry a refutation, which must count before the answer does. */
    for (uint32_t i = 0; i < packet->item_count && g->may_send; i++)
        item_receive(g, now, from, packet->items[i]);
    if (!g->may_send)
        return;
    bool lost = gossip_is_lost(&g->slots[from]);
    if (g->slots[from].life == 0 && (packet->kind == GOSSIP_PING || packet->kind == GOSSIP_ACK))
        gossip_sync_ask_own_items(g, from);
    switch (packet->kind) {
    case GOSSIP_PING:
        gossip_detector_pinged(g, now, from, packet->probe);
        answer(g, now, from, packet->probe);
        break;
    case GOSSIP_ACK:
        gossip_detector_acked(g, now, from, packet->probe);
        break;
    case GOSSIP_CHECK:
        check_receive(g, now, from, packet);
        break;
    case GOSSIP_CHECKED:
        gossip_detector_checked(g, now, from, packet);
        break;
    case GOSSIP_DIGEST:
    case GOSSIP_RANGE:
    case GOSSIP_WANT:
        gossip_sync_receive(g, now, from, packet);
        break;
    case GOSSIP_NEWS:
    case GOSSIP_PACKET_KIND_END:
    default:
        break;
    }
    /* A packet came from a lost member. A probe shows whether the other direction works too. */
    if (lost && gossip_is_lost(&g->slots[from]))
        gossip_probe_start(g, now, from, GOSSIP_PROBE_LOST, NULL);
    gossip_sync_consider(g, now, from, packet);
}
