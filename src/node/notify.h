// SPDX-License-Identifier: ISC
#pragma once

/* Passes news to the flows that need it, with one function for each kind of news. So a flow does
 * not need to know who uses its news. */

#include "base/id.h"
#include "node/membership/gossip.h"

struct node;

/* Hooks (node_gossip_hooks, node_log_hooks); context: struct node. */
void node_notify_gossip(void *context, const struct node_change *change);
void node_notify_resumed(void *context);
void node_notify_members(void *context, const struct ppn_node_id *added, uint32_t added_count,
                         const struct ppn_node_id *removed, uint32_t removed_count);
