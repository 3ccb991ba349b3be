// SPDX-License-Identifier: ISC
#pragma once

/* The machines for which `ppn takeover` is worth offering: they are gone, and a VM of theirs has a
 * copy on a machine that lives. */

#include "node/pool/flows.h"

enum { NODE_ORPHANS_MAX = 4 };

struct node_orphans {
    struct ppn_node_id node;
    char first[PPN_NAME_MAX + 1]; /* the name of one of its VMs */
    uint32_t count;
};

/* Whether this machine has a copy of a VM whose machine is revoked. Others learn it from its load. */
bool node_takeover_holds_orphan(const struct node_flows *flows, struct node_orphans *first);

/* Returns how many machines; further ones are left out. */
uint32_t node_takeover_orphans(const struct node_flows *flows,
                               struct node_orphans orphans[static NODE_ORPHANS_MAX]);
