// SPDX-License-Identifier: ISC
#pragma once

/* Runs the gossip core. It sends and receives its UDP packets on the mesh address, and keeps its
 * view in the store. */

#include "lib/base/error.h"
#include "gossip/gossip.h"

struct node_pool;
struct node_gossip;

enum { NODE_CLONES_MAX = 8 };

/* A change of a member that gossip reports; `what` as in gossip_action. */
struct node_change {
    struct ppn_node_id node;
    uint32_t what;
    enum gossip_state was, state;
    enum gossip_cause cause;
};

struct node_gossip_hooks {
    void *context;
    void (*changed)(void *context, const struct node_change *change);
    /* The machine woke from sleep: addresses and paths may have changed. */
    void (*resumed)(void *context);
    /* A packet was sent to a member, or came from it. The hook must not use gossip. */
    void (*packet)(void *context, const struct ppn_node_id *member, enum gossip_packet_kind kind,
                   bool sent);
};

struct node_gossip_config {
    struct node_pool *pool; /* pool->gossip points to the core while the mesh is up */
    struct node_gossip_hooks hooks;
};

/* NULL: out of memory. It sends and receives nothing before node_gossip_open. */
struct node_gossip *node_gossip_new(const struct node_gossip_config *config);
/* Call it when the mesh is up. It makes pool->gossip, adds the log's members and restores the
 * stored view. */
enum ppn_error node_gossip_open(struct node_gossip *gossip, struct ppn_failure *failure) PPN_CHECK;
/* Starts to gossip. Call it after profile and load are published and the members are added. */
void node_gossip_start(struct node_gossip *gossip);
/* Stops gossip; node_gossip_open can be called again. NULL is allowed. */
void node_gossip_shut(struct node_gossip *gossip);
/* Call it after the store is closed. NULL is allowed. */
void node_gossip_free(struct node_gossip *gossip);

/* Opens a new socket. Call it when the mesh interface was made again, because the old socket is
 * bound to the old interface. */
enum ppn_error node_gossip_rebind(struct node_gossip *gossip,
                                  struct ppn_failure *failure) PPN_CHECK;

/* Announces this node's new profile or load; `plane` says which. */
void node_gossip_publish(struct node_gossip *gossip, enum gossip_plane plane,
                         struct ppn_slice body);
/* Does nothing while there is no mesh. */
void node_gossip_members(struct node_gossip *gossip, const struct ppn_node_id *nodes,
                         uint32_t count, bool added);
/* Tells the members that this node leaves. The datagrams are sent before it returns. */
void node_gossip_leave(struct node_gossip *gossip);
/* Lists the members whose key was used by two machines since the start. This node can be one of
 * them. */
uint32_t node_gossip_clones(const struct node_gossip *gossip,
                            struct ppn_node_id nodes[static NODE_CLONES_MAX]);
