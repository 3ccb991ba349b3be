// SPDX-License-Identifier: ISC
#pragma once

/* Replicates the shared settings. A member sends a summary of its records; the other sends the
 * records that are higher, and then its own summary, which gets the same answer. That happens with
 * every member after an own change, with each that comes alive, and now and then with one. */

#include "base/error.h"
#include "base/id.h"

struct node_peers;
struct node_pool;
struct node_shared;
struct node_shared_sync;
struct wire_peer_frame;

/* NULL: out of memory. */
struct node_shared_sync *node_shared_sync_open(const struct node_pool *pool,
                                               struct node_peers *peers,
                                               struct node_shared *shared);
/* NULL is allowed. */
void node_shared_sync_close(struct node_shared_sync *sync);

/* This member has come alive. */
void node_shared_sync_meet(struct node_shared_sync *sync, const struct ppn_node_id *member);
/* Members or their rights changed. */
void node_shared_sync_members(struct node_shared_sync *sync);
enum ppn_error node_shared_sync_frame(struct node_shared_sync *sync, const struct ppn_node_id *from,
                                      const struct wire_peer_frame *frame) PPN_CHECK;
