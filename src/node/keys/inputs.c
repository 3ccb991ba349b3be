// SPDX-License-Identifier: ISC

/* Tells the core who the members are, and on which network this machine is. */

#include <string.h>

#include "node/keys/keys_internal.h"
#include "node/peers/peers.h"
#include "node/pool/pool.h"
#include "node/pool/too_old.h"
#include "pool/admission/admission.h"

void node_keys_turn_soon(struct node_keys *keys)
{
    if (!keys->config.pool->stopping)
        os_defer(keys->config.pool->loop, &keys->turn);
}

static struct keys_member *add_member(const struct node_pool *pool, const struct ppn_node_id *id,
                                      struct keys_members *members)
{
    struct ppn_node_id ids[ADMISSION_IDENTITIES_MAX];
    uint32_t count = admission_identities(pool->log, id, ids);
    struct keys_member *member = &members->list[members->count++];
    *member = (struct keys_member){.id = *id, .first = ids[count - 1]};
    return member;
}

static void describe(const struct node_keys *keys, const struct node_member *from,
                     struct keys_member *member)
{
    static struct ppn_profile profile;
    const struct node_pool *pool = keys->config.pool;
    bool self = ppn_node_id_equal(&from->id, &pool->identity.id);
    member->has_profile = self || node_profile_by_id(pool, &from->id, &profile);
    member->rented = (from->rights & PPN_RIGHT_RENTED) != 0;
    member->operates = (from->rights & PPN_RIGHT_OPERATE) != 0;
    memcpy(member->tunnel.bytes,
           self ? pool->identity.wg_public : admission_member_by_id(pool->log, &from->id)->wg_key,
           KEYS_SIZE);
    member->too_old = node_member_is_too_old(pool, &from->id);
    member->reachable =
        self || (node_peers_up(keys->config.peers) && node_member_may_hear(pool, &from->id));
    if (!self)
        keys->config.observation(keys->config.context, &from->id, &member->observation);
}

static void tell_members(struct node_keys *keys)
{
    static struct keys_members members;
    const struct node_pool *pool = keys->config.pool;
    struct node_member member;
    if (pool->phase != NODE_MEMBER || !node_member_by_id(pool, &pool->identity.id, &member)) {
        keys_outside(keys->core,
                     admission_membership(pool->log, &pool->identity.id) == ADMISSION_REVOKED);
        return;
    }
    members.network = pool->network;
    members.count = 0;
    describe(keys, &member, add_member(pool, &member.id, &members));
    /* Known members come first, so that in a large pool no newcomer takes their slots. */
    const struct ppn_node_id *id;
    for (uint32_t cursor = 0; (id = keys_remembered(keys->core, &cursor)) != NULL;) {
        if (members.count < KEYS_MEMBERS_MAX && !ppn_node_id_equal(id, &pool->identity.id) &&
            node_member_by_id(pool, id, &member))
            describe(keys, &member, add_member(pool, id, &members));
    }
    for (uint32_t cursor = 0;
         members.count < KEYS_MEMBERS_MAX && node_member_next(pool, &cursor, &member);) {
        if (!keys_members_have(&members, &member.id))
            describe(keys, &member, add_member(pool, &member.id, &members));
    }
    for (uint32_t cursor = 0; (id = keys_remembered(keys->core, &cursor)) != NULL;) {
        if (members.count < KEYS_MEMBERS_MAX &&
            admission_membership(pool->log, id) == ADMISSION_EXPIRED)
            add_member(pool, id, &members)->lapsed = true;
    }
    keys_members(keys->core, &members, os_now(keys->config.pool->loop));
}

void node_keys_poll_router(struct node_keys *keys, bool slept)
{
    struct ppn_hash router;
    bool moved = node_router_poll(&keys->router, &keys->config.pool->network, &router);
    keys_network(keys->core, &router, moved || slept);
}

struct ppn_instant node_keys_refreshed(struct node_keys *keys)
{
    tell_members(keys);
    node_keys_poll_router(keys, false);
    node_keys_turn_soon(keys);
    return os_now(keys->config.pool->loop);
}

void node_keys_members(struct node_keys *keys)
{
    for (; keys != NULL && !keys->config.pool->stopping; keys = keys->sealing) {
        tell_members(keys);
        node_keys_turn_soon(keys);
    }
}

void node_keys_resumed(struct node_keys *keys)
{
    for (; keys != NULL; keys = keys->sealing) {
        if (keys_settings(keys->core) != NULL)
            node_keys_poll_router(keys, true);
        node_keys_turn_soon(keys);
    }
}

void node_keys_view(const struct node_keys *keys, struct keys_view *view)
{
    if (keys != NULL)
        keys_view(keys->core, os_now(keys->config.pool->loop), view);
    else
        memset(view, 0, sizeof(*view));
}
