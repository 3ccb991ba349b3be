// SPDX-License-Identifier: ISC
#pragma once

/* Replicates the shared settings by anti-entropy. A member sends a summary of its records. The
 * other member replies with its newer records and its own summary, and gets the records that it is
 * missing in return. A node does this with all members after a local change, with each member that
 * comes alive, and periodically with one member. */

#include "lib/base/error.h"
#include "lib/base/id.h"

struct node_peers;
struct node_pool;
struct node_shared;
struct node_shared_sync;
struct wire_peer_frame;

/* Returns NULL if memory runs out. */
struct node_shared_sync *node_shared_sync_open(const struct node_pool *pool,
                                               struct node_peers *peers,
                                               struct node_shared *shared);
/* NULL is allowed. */
void node_shared_sync_close(struct node_shared_sync *sync);

/* Compares records with a member that has just come alive. */
void node_shared_sync_meet(struct node_shared_sync *sync, const struct ppn_node_id *member);
/* Call this when the members or their permissions have changed. */
void node_shared_sync_members(struct node_shared_sync *sync);
enum ppn_error node_shared_sync_frame(struct node_shared_sync *sync, const struct ppn_node_id *from,
                                      const struct wire_peer_frame *frame) PPN_CHECK;
