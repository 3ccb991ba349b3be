// SPDX-License-Identifier: ISC
#include <string.h>

#include "keys/keys_core.h"
#include "node/keys/keys.h"
#include "node/mesh/mesh.h"
#include "node/node.h"

static void sight_of(void *context, const struct ppn_node_id *member, struct keys_sight *sight)
{
    const struct node *node = context;
    const struct path_candidate *path = node_mesh_proven_path(node->flows.mesh, member);
    if (path == NULL ||
        (path->class != PATH_LAN && path->class != PATH_PUBLIC && path->class != PATH_PUNCHED))
        return;
    memcpy(sight->address, path->endpoint.address, sizeof(sight->address));
    sight->on_link = node_mesh_on_link(node->flows.mesh, sight->address);
    sight->at = path->proven_at;
}

static void on_changed(void *context)
{
    const struct node *node = context;
    node_tell_alarms(&node->pool);
}

enum ppn_error node_open_keys(struct node *node, struct ppn_failure *failure)
{
    struct node_keys_config config = {.pool = &node->pool,
                                      .peers = node->flows.peers,
                                      .context = node,
                                      .sight = sight_of,
                                      .changed = on_changed};
    return node_keys_open(&config, &node->flows.keys, failure);
}
