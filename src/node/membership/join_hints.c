// SPDX-License-Identifier: ISC
#include "node/membership/join_hints.h"

#include "node/pool/pool.h"
#include "pool/wire/join.h"

static void add_endpoint(struct wire_join_hint *hint, const struct ppn_endpoint *endpoint)
{
    if (hint->endpoint_count < PPN_ENDPOINTS_MAX)
        hint->endpoints[hint->endpoint_count++] = *endpoint;
}

enum ppn_error node_join_hints_write(const struct node_pool *pool,
                                     const struct node_join_hints *wanted,
                                     struct ppn_writer *writer, uint32_t *out)
{
    static struct wire_join_hint hints[WIRE_JOIN_HINTS_MAX];
    struct node_member member;
    uint32_t cursor = 0, count = 0;
    while (count < WIRE_JOIN_HINTS_MAX && node_member_next(pool, &cursor, &member)) {
        struct wire_join_hint *hint = &hints[count];
        struct gossip_member seen;
        struct ppn_profile profile;
        struct ppn_endpoint now;
        *hint = (struct wire_join_hint){.node = member.id};
        if (ppn_node_id_equal(&member.id, wanted->but))
            continue;
        if (wanted->endpoint(wanted->context, &member.id, &now))
            add_endpoint(hint, &now);
        if (node_gossip_member(pool, &member.id, &seen) == PPN_OK &&
            node_member_profile(&seen, &profile)) {
            for (uint32_t i = 0; i < profile.candidate_count; i++)
                add_endpoint(hint, &profile.candidates[i].endpoint);
        }
        count += hint->endpoint_count > 0;
    }
    *out = count;
    return wire_join_hints_encode(hints, count, writer);
}
