// SPDX-License-Identifier: ISC
#pragma once

/* Exchanges the admission log with other members. It pushes new entries to the members that it may
 * reach. It asks for the entries that this node missed because of a lost connection or a
 * restart. */

#include <stdint.h>

#include "lib/base/id.h"
#include "pool/wire/peer.h"

struct node_link;
struct node_log;
struct node_log_sync;
struct node_peers;
struct node_pool;
struct node_time;

struct node_log_sync_config {
    const struct node_pool *pool;
    struct node_peers *peers;
    struct node_time *time;
    struct node_log *log;
};

/* NULL: out of memory. */
struct node_log_sync *node_log_sync_open(const struct node_log_sync_config *config);
/* NULL is allowed. */
void node_log_sync_close(struct node_log_sync *sync);

/* Handles a LOG_* frame from a member. */
void node_log_sync_frame(struct node_log_sync *sync, struct node_link *link,
                         const struct wire_peer_frame *frame);
/* Compares logs and clocks with a member that has become reachable. */
void node_log_sync_meet(struct node_log_sync *sync, const struct ppn_node_id *peer);
/* Whether the member has yet to show that it has the last revocation of this log. */
bool node_log_sync_pending(struct node_log_sync *sync, const struct ppn_node_id *member);
/* Sends newly committed entries to other members (see node_log_hooks). */
void node_log_sync_push(struct node_log_sync *sync, uint32_t first, uint32_t end, bool made_here);
