// SPDX-License-Identifier: ISC
#include <string.h>

#include "daemon/node.h"
#include "node/keys/keys.h"
#include "node/mesh/mesh.h"
#include "pool/keys/keys_core.h"
#include "services/devices/api/page.h"
#include "services/events/events.h"

/* Returns false for the address of a router that the member is behind, because the hosts around
 * that router are not on our LAN. */
static bool is_own_address(const struct node *node, const struct ppn_node_id *member,
                           const uint8_t address[static 16])
{
    static struct ppn_profile profile;
    if (!node_profile_by_id(&node->pool, member, &profile))
        return false;
    for (uint32_t i = 0; i < profile.candidate_count; i++) {
        const struct ppn_candidate *candidate = &profile.candidates[i];
        if (candidate->kind != PPN_ENDPOINT_OBSERVED &&
            memcmp(candidate->endpoint.address, address, sizeof(candidate->endpoint.address)) == 0)
            return true;
    }
    return false;
}

static void observation_of(void *context, const struct ppn_node_id *member,
                           struct keys_observation *observation)
{
    const struct node *node = context;
    const struct path_candidate *path = node_mesh_proven_path(node->flows.mesh, member);
    if (path == NULL ||
        (path->class != PATH_LAN && path->class != PATH_PUBLIC && path->class != PATH_PUNCHED))
        return;
    memcpy(observation->address, path->endpoint.address, sizeof(observation->address));
    observation->on_link = node_mesh_on_link(node->flows.mesh, observation->address) &&
                           is_own_address(node, member, observation->address);
    observation->at = path->proven_at;
}

/* A quiet path's next ping may come later than KEYS_PENDING_S. */
static void observe(void *context, const struct ppn_node_id *member)
{
    const struct node *node = context;
    node_mesh_probe(node->flows.mesh, member);
}

static void on_changed(void *context)
{
    const struct node *node = context;
    node_page_devices(node->flows.page);
    node_tell_alarms(&node->pool);
}

static void on_sealing_changed(void *context, const struct ppn_node_id *member)
{
    const struct node *node = context;
    node_events_member(node->flows.events, member);
    node_tell_alarms(&node->pool);
}

enum ppn_error node_open_keys(struct node *node, struct ppn_failure *failure)
{
    struct node_keys_config config = {.pool = &node->pool,
                                      .peers = node->flows.peers,
                                      .context = node,
                                      .observation = observation_of,
                                      .observe = observe,
                                      .changed = on_changed,
                                      .sealing_changed = on_sealing_changed};
    return node_keys_open(&config, &node->flows.keys, failure);
}
