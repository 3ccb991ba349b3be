// SPDX-License-Identifier: ISC
#pragma once

/* Finds the machines for which to suggest `ppn takeover`: they are gone, and one of their VMs (an
 * orphan) has a replica on a machine that is alive. */

#include "node/pool/flows.h"

enum { NODE_ORPHANS_MAX = 4 };

struct node_orphans {
    struct ppn_node_id node;
    char first[PPN_NAME_MAX + 1]; /* the name of one of its VMs */
    uint32_t count;
};

/* Whether this node stores a replica of a revoked machine's VM. The other members learn this from
 * the node's published load. */
bool node_takeover_holds_orphan(const struct node_flows *flows);

/* Returns the number of machines found. Those beyond NODE_ORPHANS_MAX are left out. */
uint32_t node_takeover_orphans(const struct node_flows *flows,
                               struct node_orphans orphans[static NODE_ORPHANS_MAX]);
