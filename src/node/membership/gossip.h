// SPDX-License-Identifier: ISC
#pragma once

/* Runs the gossip core. It sends and receives its UDP packets on the mesh address, and keeps its
 * view in the store. */

#include "base/error.h"
#include "gossip/gossip.h"

struct node_pool;
struct node_gossip;

enum { NODE_CLONES_MAX = 8 };

/* A member changed in gossip's eyes; `what` as in gossip_action. */
struct node_change {
    struct ppn_node_id node;
    uint32_t what;
    enum gossip_state was, state;
    enum gossip_cause cause;
};

struct node_gossip_hooks {
    void *context;
    void (*changed)(void *context, const struct node_change *change);
    /* The machine slept: addresses and paths may be others now. */
    void (*resumed)(void *context);
};

struct node_gossip_config {
    struct node_pool *pool; /* pool->gossip is its core while there is a mesh */
    struct node_gossip_hooks hooks;
};

/* NULL: out of memory. It takes no part before node_gossip_open. */
struct node_gossip *node_gossip_new(const struct node_gossip_config *config);
/* There is a mesh: makes pool->gossip, restores the persisted view and adds the log's members. */
enum ppn_error node_gossip_open(struct node_gossip *gossip, struct ppn_failure *failure) PPN_CHECK;
/* The bodies were published and the members added: take part. */
void node_gossip_start(struct node_gossip *gossip);
/* It may open again. NULL is allowed. */
void node_gossip_shut(struct node_gossip *gossip);
/* After the store is closed. NULL is allowed. */
void node_gossip_free(struct node_gossip *gossip);

/* The mesh interface was made anew: the socket belongs to the old one. */
enum ppn_error node_gossip_rebind(struct node_gossip *gossip,
                                  struct ppn_failure *failure) PPN_CHECK;

/* This node's body of a plane changed. */
void node_gossip_publish(struct node_gossip *gossip, enum gossip_plane plane,
                         struct ppn_slice body);
/* Does nothing while there is no mesh. */
void node_gossip_members(struct node_gossip *gossip, const struct ppn_node_id *nodes,
                         uint32_t count, bool added);
/* Says goodbye; the datagrams are out when it returns. */
void node_gossip_leave(struct node_gossip *gossip);
/* Members under whose keys two machines spoke since the start, this node perhaps among them. */
uint32_t node_gossip_clones(const struct node_gossip *gossip,
                            struct ppn_node_id nodes[static NODE_CLONES_MAX]);
