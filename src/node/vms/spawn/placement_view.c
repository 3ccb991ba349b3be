// SPDX-License-Identifier: ISC
#include "node/vms/spawn/placement_view.h"

#include <stdlib.h>

#include "node/keys/keys.h"
#include "node/peers/peers.h"
#include "node/pool/labels.h"
#include "node/pool/pool.h"

static enum placement_state placement_state(enum gossip_state state)
{
    switch (state) {
    case GOSSIP_ALIVE:
        return PLACEMENT_STATE_ALIVE;
    case GOSSIP_SUSPECT:
        return PLACEMENT_STATE_SUSPECT;
    case GOSSIP_UNKNOWN:
    case GOSSIP_UNREACHABLE:
        return PLACEMENT_STATE_UNREACHABLE;
    case GOSSIP_DEAD:
        return PLACEMENT_STATE_DEAD;
    case GOSSIP_LEFT:
        return PLACEMENT_STATE_LEFT;
    }
    return PLACEMENT_STATE_UNREACHABLE;
}

struct facts {
    struct ppn_profile profile;
    struct ppn_load load;
};

_Static_assert(sizeof(struct placement_node) % _Alignof(struct facts) == 0,
               "facts follow the rows in one allocation");

struct placement_node *node_placement_view(const struct node_pool *pool,
                                           const struct node_peers *peers,
                                           const struct node_keys *keys, size_t *count)
{
    struct node_member member;
    uint32_t cursor = 0;
    size_t members = 0;
    *count = 0;
    while (node_member_next(pool, &cursor, &member))
        members++;
    char *memory = calloc(members + 1, sizeof(struct placement_node) + sizeof(struct facts));
    if (memory == NULL)
        return NULL;
    struct placement_node *rows = (void *)memory;
    struct facts *facts = (void *)(memory + (members + 1) * sizeof(struct placement_node));
    cursor = 0;
    while (*count < members && node_member_next(pool, &cursor, &member)) {
        struct placement_node *row = &rows[*count];
        struct facts *own = &facts[(*count)++];
        struct gossip_member seen;
        *row =
            (struct placement_node){.id = member.id, .name = member.name, .rights = member.rights};
        row->sealed = node_keys_sealed(keys, &member.id);
        /* This node uses its own gossiped, rounded values, so that all nodes compute the same
         * ranking. */
        if (ppn_node_id_equal(&member.id, &pool->identity.id)) {
            bool said = node_gossip_member(pool, &member.id, &seen) == PPN_OK &&
                        node_member_profile(&seen, &own->profile) &&
                        node_member_load(&seen, &own->load);
            if (!said) {
                own->profile = pool->profile;
                own->load = pool->load;
            }
            node_labels_of(pool, &member.id, &own->profile);
            row->profile = &own->profile;
            row->load = &own->load;
            row->state = PLACEMENT_STATE_ALIVE;
            continue;
        }
        row->state = PLACEMENT_STATE_UNREACHABLE;
        if (node_gossip_member(pool, &member.id, &seen) != PPN_OK)
            continue;
        row->state = node_peers_refused(peers, &member.id) ? PLACEMENT_STATE_UNREACHABLE
                                                           : placement_state(seen.state);
        row->path_degraded = seen.path_degraded;
        row->profile = node_member_profile(&seen, &own->profile) ? &own->profile : NULL;
        if (row->profile != NULL)
            node_labels_of(pool, &member.id, &own->profile);
        row->load = node_member_load(&seen, &own->load) ? &own->load : NULL;
    }
    return rows;
}
