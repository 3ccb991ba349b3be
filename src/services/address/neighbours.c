// SPDX-License-Identifier: ISC
#include "services/address/neighbours.h"

#include <string.h>

#include "node/mesh/mesh.h"
#include "services/address/core/search.h"

/* The value under this key lists a node id and an address for each neighbour. */
static const char stored_key[] = "lan-neighbours";

_Static_assert(sizeof(struct address_neighbour) == PPN_ID_SIZE + 16, "it is stored as it is");

void address_neighbours_load(struct address_neighbours *neighbours, const struct node_pool *pool)
{
    size_t size = 0;
    enum ppn_error error =
        store_get_copy(pool->store, STORE_META, ppn_slice(stored_key, strlen(stored_key)),
                       neighbours->list, sizeof(neighbours->list), &size);
    neighbours->count = error == PPN_OK ? (uint32_t)(size / sizeof(*neighbours->list)) : 0;
}

static const struct address_neighbour *find(const struct address_neighbours *neighbours,
                                            const struct ppn_node_id *id)
{
    for (uint32_t i = 0; i < neighbours->count; i++) {
        if (ppn_node_id_equal(&neighbours->list[i].id, id))
            return &neighbours->list[i];
    }
    return NULL;
}

/* Returns the address at which the member last reached this machine, or NULL if the member was not
 * on the LAN. */
static const uint8_t *own_address_for(const struct address_neighbours *neighbours,
                                      const struct node_flows *flows, const struct ppn_node_id *id)
{
    const struct path_candidate *path = node_mesh_proven_path(flows->mesh, id);
    if (path != NULL &&
        (path->class >= PATH_RELAY || !node_mesh_on_link(flows->mesh, path->endpoint.address)))
        return NULL;

    const struct ppn_endpoint *own =
        path != NULL ? address_seen_as(&flows->pool->profile, path->observed.address) : NULL;
    if (own != NULL)
        return own->address;

    const struct address_neighbour *known = find(neighbours, id);
    return known != NULL ? known->own_address : NULL;
}

void address_neighbours_update(struct address_neighbours *neighbours,
                               const struct node_flows *flows)
{
    struct address_neighbours fresh = {.count = 0};
    struct node_member member;
    for (uint32_t cursor = 0;
         fresh.count < ADDRESS_NEIGHBOURS_MAX && node_member_next(flows->pool, &cursor, &member);) {
        const uint8_t *own = own_address_for(neighbours, flows, &member.id);
        if (own == NULL)
            continue;

        struct address_neighbour *next = &fresh.list[fresh.count++];
        next->id = member.id;
        memcpy(next->own_address, own, sizeof(next->own_address));
    }

    size_t size = fresh.count * sizeof(*fresh.list);
    if (fresh.count == neighbours->count && memcmp(fresh.list, neighbours->list, size) == 0)
        return;
    *neighbours = fresh;

    /* The list only improves advice, so a failed write is not repeated. */
    struct store_batch batch;
    store_batch_init(&batch);
    store_batch_put(&batch, STORE_META, ppn_slice(stored_key, strlen(stored_key)),
                    ppn_slice(fresh.list, size));
    store_commit(flows->pool->store, &batch, NULL, NULL);
}

bool address_neighbours_outdated(const struct address_neighbours *neighbours,
                                 const struct node_pool *pool, const struct ppn_node_id *member)
{
    const struct address_neighbour *known = find(neighbours, member);
    return known != NULL && address_seen_as(&pool->profile, known->own_address) == NULL;
}
