// SPDX-License-Identifier: ISC
#pragma once

/* Keeps one feed for each VM of this node that has or wants a replica. */

#include "replica/feed.h"

/* The feed of a removed VM stays until its holders have answered. */
enum { NODE_FEEDS_MAX = 8 * PPN_VMS_MAX };

struct node_feeds {
    const struct node_flows *flows;
    struct node_feed *first;
    uint32_t count;
    bool touched;
    struct node_sync_shared sync;
    struct os_timer tick;
};

/* *feeds must be zeroed, and must not move afterwards. */
void node_feeds_open(struct node_feeds *feeds, const struct node_flows *flows);
void node_feeds_close(struct node_feeds *feeds);

struct node_feed *node_feeds_find(const struct node_feeds *feeds, const struct ppn_request_id *vm);
/* Finds the feed and updates it from its VM. Returns NULL also if it has nothing more to do. */
struct node_feed *node_feeds_current(struct node_feeds *feeds, const struct ppn_request_id *vm);
/* Schedules a review of all VMs and members. */
void node_feeds_touch(struct node_feeds *feeds);
/* Does that review at once. It may free feeds. */
void node_feeds_look(struct node_feeds *feeds);
void node_feeds_removed(struct node_feeds *feeds, const struct ppn_request_id *vm);
void node_feeds_state(struct node_feeds *feeds, const struct ppn_node_id *from,
                      const struct wire_replica *message);
