// SPDX-License-Identifier: ISC
#pragma once

/* Machines that have been revoked or replaced. Names live until the next change of the log. */

#include "node/pool/pool.h"

/* The name by which commands find this node, even if it is no longer a member. That is its
 * fingerprint if another machine has taken its name. */
const char *node_former_name(const struct node_pool *pool, const struct ppn_node_id *id,
                             char scratch[static PPN_FINGERPRINT_TEXT]);

/* The name of the other member that has replaced this node (ppn admit --replaces), or NULL. */
const char *node_successor_name(const struct node_pool *pool, const struct ppn_node_id *id);

/* The same for the last node that had this name. */
const char *node_successor_of_name(const struct node_pool *pool, const char *name);

/* Whether this member may be running. Shortly after this node's start, every member may. */
bool node_member_is_online(const struct node_pool *pool, const struct ppn_node_id *id);
