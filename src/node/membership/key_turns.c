// SPDX-License-Identifier: ISC
#include "node/membership/key_turns.h"

enum {
    ROUNDING_MS = 500 /* margin for comparing the two clocks; less than a second */
};

void node_key_turns_use(struct node_key_turns *turns, bool next, struct ppn_instant now,
                        struct ppn_wall wall)
{
    turns->next = next;
    turns->since = now;
    turns->slack = ppn_ms(wall.unix_ms % 1000);
    turns->until = ppn_after(now, ppn_seconds(NODE_KEY_TURN_S));
}

bool node_key_turns_named(struct node_key_turns *turns, bool named, struct ppn_instant now,
                          struct ppn_wall wall)
{
    bool news = named && !turns->named && !turns->next;
    turns->named = named;
    if (news)
        turns->until = ppn_after(now, ppn_ms(NODE_KEY_SWAP_MS + 1000 - wall.unix_ms % 1000));
    return news;
}

bool node_key_turns_met(const struct node_key_turns *turns, struct ppn_instant now,
                        const struct node_key_meeting *member)
{
    struct ppn_duration used = ppn_between(turns->since, now);
    if (member->shook_hands && member->age.ns < used.ns + turns->slack.ns + ppn_ms(ROUNDING_MS).ns)
        return true;
    return member->alive && used.ns > ppn_seconds(NODE_KEY_ALIVE_S).ns;
}

enum node_key_act node_key_turns_act(const struct node_key_turns *turns, struct ppn_instant now,
                                     bool device, bool met)
{
    if (!device)
        return turns->named ? NODE_KEY_LOOK : NODE_KEY_REST;
    if (!turns->named)
        return turns->next ? NODE_KEY_SWAP : NODE_KEY_REST;
    if (turns->next && met)
        return NODE_KEY_SETTLE;
    return ppn_due(turns->until, now) ? NODE_KEY_SWAP : NODE_KEY_LOOK;
}
