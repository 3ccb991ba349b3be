// SPDX-License-Identifier: ISC
#include "pool/admission/peer_penalty.h"

#include "lib/base/assert.h"

void admission_peer_penalty_init(struct admission_peer_penalties *penalties)
{
    *penalties = (struct admission_peer_penalties){0};
}

/* Whether an entry that was refused with `error` is its sender's fault. True for INVALID,
 * SIGNATURE, UNAUTHORIZED and NOT_FOUND (the entry names something that its ancestors do not hold).
 * False for VERSION and TOO_BIG, because a newer program may send such entries; for BUSY, FULL and
 * NO_MEMORY, because this node lacks room; and for CONFLICT. */
static bool admission_peer_is_at_fault(enum ppn_error error)
{
    return error == PPN_ERROR_INVALID || error == PPN_ERROR_SIGNATURE ||
           error == PPN_ERROR_UNAUTHORIZED || error == PPN_ERROR_NOT_FOUND;
}

static bool forgiven(const struct admission_peer_penalty *penalty, struct ppn_instant now)
{
    return ppn_due(ppn_after(penalty->muted_until, ppn_seconds(ADMISSION_FORGIVEN_S)), now);
}

/* The index of the node, or `count` when it is not in the table. */
static uint32_t find(const struct admission_peer_penalties *penalties,
                     const struct ppn_node_id *node)
{
    uint32_t at = 0;
    while (at < penalties->count && !ppn_node_id_equal(&penalties->items[at].node, node))
        at++;
    return at;
}

/* Room for one more node: a new item, or the one whose penalty ends first. */
static struct admission_peer_penalty *place(struct admission_peer_penalties *penalties)
{
    struct admission_peer_penalty *first = &penalties->items[0];
    if (penalties->count < ADMISSION_PENALTIES_MAX)
        return &penalties->items[penalties->count++];
    for (uint32_t i = 1; i < penalties->count; i++) {
        if (ppn_before(penalties->items[i].muted_until, first->muted_until))
            first = &penalties->items[i];
    }
    return first;
}

bool admission_peer_penalty_refused(struct admission_peer_penalties *penalties,
                                    struct ppn_instant now, const struct ppn_node_id *node,
                                    enum ppn_error error)
{
    if (!admission_peer_is_at_fault(error))
        return false;
    uint32_t at = find(penalties, node);
    struct admission_peer_penalty *penalty = &penalties->items[at];
    if (at == penalties->count) {
        penalty = place(penalties);
        *penalty = (struct admission_peer_penalty){.node = *node};
    } else if (!ppn_due(penalty->muted_until, now)) {
        return false; /* it was sent before the mute began */
    } else if (forgiven(penalty, now)) {
        penalty->mute_s = 0;
    }
    uint32_t twice = 2 * penalty->mute_s;
    penalty->mute_s = twice < ADMISSION_MUTE_MIN_S   ? ADMISSION_MUTE_MIN_S
                      : twice > ADMISSION_MUTE_MAX_S ? ADMISSION_MUTE_MAX_S
                                                     : twice;
    penalty->muted_until = ppn_after(now, ppn_seconds(penalty->mute_s));
    PPN_ASSERT(penalties->count <= ADMISSION_PENALTIES_MAX);
    return true;
}

struct ppn_duration admission_peer_penalty_muted(const struct admission_peer_penalties *penalties,
                                                 struct ppn_instant now,
                                                 const struct ppn_node_id *node)
{
    uint32_t at = find(penalties, node);
    if (at == penalties->count || ppn_due(penalties->items[at].muted_until, now))
        return ppn_ns(0);
    return ppn_between(now, penalties->items[at].muted_until);
}
