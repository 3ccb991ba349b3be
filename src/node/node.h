// SPDX-License-Identifier: ISC
#pragma once

/* ppn-node put together. Each folder beside this file is a part that knows only what stands below it
 * (docs/ARCHITECTURE.md, "The daemon"). Here the flows are made, tied together and ended: node.c with
 * open_membership.c, open_vms.c and notify.c knows all of them, and nobody else does. */

#include <stdbool.h>
#include <stdint.h>

#include "node/api/flows.h"
#include "wire/peer.h"

struct node_autostart;
struct node_change;
struct node_host_facts;
struct node_link;
struct node_serve;

struct node {
    struct node_pool pool;
    struct node_flows flows;
    struct node_host_facts *host_facts;
    struct node_autostart *autostart;
    struct node_serve *serve;
    bool lease_ended; /* while it ran; it is a member again when that is renewed */
    struct os_timer look_timer, exit_timer, port_timer, revoked_timer;
};

/* ---- node.c ---- */

/* Starts everything that can start; the rest follows by events. At a failure exit_code may say what
 * to end with. */
enum ppn_error node_start(struct node *node, struct ppn_failure *failure) PPN_CHECK;
void node_stop(struct node *node);

/* ---- notify.c: passes news to the flows that need it, so that no flow must know them ---- */

/* Hooks (node_gossip_hooks, node_log_hooks); context: struct node. */
void node_notify_gossip(void *context, const struct node_change *change);
void node_notify_resumed(void *context);
void node_notify_members(void *context, const struct ppn_node_id *added, uint32_t added_count,
                         const struct ppn_node_id *removed, uint32_t removed_count);

/* Frames that open something or belong to the connection, to the flow that owns their kind.
 * UNSUPPORTED: nobody knows the kind; another error: what the frame carries is malformed. */
enum ppn_error node_dispatch(void *context, struct node_link *link,
                             const struct wire_peer_frame *frame) PPN_CHECK;

/* ---- open_membership.c: the flows in node/membership, and who hears and answers them ---- */

/* What node.c makes of it; context: struct node. As in node_log_hooks and node_join_client_hooks. */
struct node_membership_hooks {
    void (*self)(void *context, bool member);
    void (*reached)(void *context, const struct ppn_node_id *id,
                    const struct ppn_endpoint *endpoints, uint32_t count);
    void (*joined)(void *context);
};

enum ppn_error node_open_membership(struct node *node, const struct node_membership_hooks *hooks,
                                    struct ppn_failure *failure) PPN_CHECK;
/* After worker and store are closed. */
void node_free_membership(struct node *node);

/* ---- open_vms.c: the flows in node/vms, and who hears and answers them ---- */

/* Brings the VMs of this node back, too. */
enum ppn_error node_open_vms(struct node *node, struct ppn_failure *failure) PPN_CHECK;
/* Leaves the VMs running. */
void node_close_vms(struct node *node);

/* ---- open_host_facts.c: opens host_facts.c and implements its hooks ---- */

/* Call it after node_open_vms. */
enum ppn_error node_open_host_facts(struct node *node, struct ppn_failure *failure) PPN_CHECK;
