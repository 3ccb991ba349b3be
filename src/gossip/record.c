// SPDX-License-Identifier: ISC
#include <string.h>

#include "lib/base/assert.h"
#include "gossip/internal.h"

/* Signed items of members. Each is verified once and then kept in the view. The number of an item
 * is (epoch, sequence). The epoch rises with every start and is on disk before anything is sent
 * under it, so no number is used twice. */

bool gossip_record_newer(uint32_t epoch, uint32_t sequence, const struct pool_record *than)
{
    return epoch > than->epoch || (epoch == than->epoch && sequence > than->sequence);
}

uint32_t gossip_sign_item(struct gossip *g, struct ppn_writer *item)
{
    uint8_t bytes[GOSSIP_TRANSCRIPT_PREFIX + GOSSIP_ITEM_SIZE_MAX];
    uint8_t signature[GOSSIP_SIGNATURE_SIZE];
    struct ppn_writer transcript = ppn_writer(bytes, sizeof(bytes));
    gossip_transcript(&transcript, &g->config.network, &g->config.self, ppn_written(item));
    g->config.crypto.sign(g->config.crypto.context, ppn_written(&transcript), signature);
    ppn_write(item, ppn_slice(signature, sizeof(signature)));
    PPN_ASSERT(!item->overflow);
    uint32_t record = gossip_pool_record_add(g->pool, g->self, ppn_written(item));
    g->out_of_memory = g->out_of_memory || record == 0;
    return record;
}

bool gossip_muted(const struct gossip *g, struct ppn_instant now, uint16_t index)
{
    for (uint32_t i = 0; i < GOSSIP_MUTED_MAX; i++)
        if (g->muted[i].index == index && ppn_before(now, g->muted[i].until))
            return true;
    return false;
}

/* Ignores this member for a moment. It made a bad signature or did not check one, and each bad
 * signature costs this node a verification. */
static void mute(struct gossip *g, uint16_t index)
{
    struct gossip_muted *entry = &g->muted[0];
    for (uint32_t i = 1; i < GOSSIP_MUTED_MAX; i++)
        if (ppn_before(g->muted[i].until, entry->until))
            entry = &g->muted[i];
    *entry = (struct gossip_muted){index, ppn_after(g->tokens_at, ppn_ms(GOSSIP_MUTE_MS))};
}

bool gossip_item_verify(struct gossip *g, uint16_t from, const struct gossip_item *item,
                        uint16_t author, uint32_t *record)
{
    *record = gossip_pool_record_find(g->pool, author, item->bytes);
    if (*record != 0) {
        gossip_pool_record_hold(g->pool, *record);
        return true;
    }
    uint8_t bytes[GOSSIP_TRANSCRIPT_PREFIX + GOSSIP_ITEM_SIZE_MAX];
    size_t size = item->bytes.size - GOSSIP_SIGNATURE_SIZE;
    struct ppn_writer transcript = ppn_writer(bytes, sizeof(bytes));
    gossip_transcript(&transcript, &g->config.network, &g->pool->nodes[author].id,
                      ppn_slice(item->bytes.data, size));
    g->counters.verified++;
    if (!g->config.crypto.verify(g->config.crypto.context, &g->pool->nodes[author].id,
                                 ppn_written(&transcript), item->bytes.data + size)) {
        g->counters.rejected++;
        if (from != g->self) {
            mute(g, from);
            gossip_act(g, GOSSIP_DO_FORGED, from);
        }
        return false;
    }
    *record = gossip_pool_record_add(g->pool, author, item->bytes);
    g->out_of_memory = g->out_of_memory || *record == 0;
    return *record != 0;
}

uint32_t *gossip_record_slot(struct gossip_slot *slot, enum gossip_item_kind kind)
{
    return kind == GOSSIP_ITEM_LIFE      ? &slot->life
           : kind == GOSSIP_ITEM_PROFILE ? &slot->profile
                                         : &slot->load;
}

void gossip_record_persist(struct gossip *g, uint16_t index, enum gossip_item_kind kind,
                           uint32_t record)
{
    struct gossip_action *action = gossip_act(g, GOSSIP_DO_PERSIST_ITEM, index);
    if (action == NULL)
        return;
    action->item_kind = kind;
    action->bytes =
        ppn_slice(pool_record(g->pool, record)->bytes, pool_record(g->pool, record)->size);
}

void gossip_record_set(struct gossip *g, uint16_t index, enum gossip_item_kind kind,
                       uint32_t record)
{
    uint32_t *at = gossip_record_slot(&g->slots[index], kind);
    gossip_digest_toggle(g, index);
    gossip_pool_record_release(g->pool, *at);
    *at = record;
    gossip_digest_toggle(g, index);
}

void gossip_body_changed(struct gossip *g, uint16_t index, enum gossip_item_kind kind)
{
    struct gossip_action *action = gossip_act(g, GOSSIP_DO_MEMBER, index);
    if (action != NULL)
        action->what = kind == GOSSIP_ITEM_PROFILE ? GOSSIP_CHANGED_PROFILE : GOSSIP_CHANGED_LOAD;
}

enum ppn_error gossip_item_restore(struct gossip *g, struct ppn_instant now, struct ppn_slice bytes)
{
    struct gossip_item item;
    enum ppn_error error = gossip_item_read(bytes, &item);
    if (error != PPN_OK)
        return error;
    if (item.kind != GOSSIP_ITEM_LIFE && item.kind != GOSSIP_ITEM_PROFILE)
        return PPN_ERROR_INVALID;
    uint16_t author = gossip_pool_node_find(g->pool, item.author);
    if (author == POOL_INDEX_NONE || !gossip_is_member(g, author))
        return PPN_OK; /* it was removed after the item was persisted */
    uint32_t record, known = *gossip_record_slot(&g->slots[author], item.kind);
    if (known != 0 && !gossip_record_newer(item.epoch, item.sequence, pool_record(g->pool, known)))
        return PPN_OK;
    if (!gossip_item_verify(g, g->self, &item, author, &record))
        return PPN_ERROR_SIGNATURE;
    /* This node's own old item only tells which epoch to exceed. */
    if (author == g->self) {
        g->epoch = item.epoch > g->epoch ? item.epoch : g->epoch;
        gossip_pool_record_release(g->pool, record);
        return PPN_OK;
    }
    gossip_record_set(g, author, item.kind, record);
    if (item.kind == GOSSIP_ITEM_LIFE && item.standing == GOSSIP_STANDING_LEFT)
        gossip_state_set(g, now, author, GOSSIP_LEFT, GOSSIP_CAUSE_NONE, GOSSIP_REASON_LIFE);
    return PPN_OK;
}
