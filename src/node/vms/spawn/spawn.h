// SPDX-License-Identifier: ISC
#pragma once

/* Runs the fleet core, which handles requests for VMs. It stores the rows of the core and
 * carries its messages. spawn_origin.h does the work on the node where a person asked, and
 * spawn_target.h on the node that is to run the VM. Both answer with events. */

#include "lib/base/error.h"
#include "pool/fleet/fleet.h"

struct image_shares;
struct node_peers;
struct node_pool;
struct node_spawn;
struct wire_peer_frame;

/* Called from the loop. They must not step the core; they queue events with node_spawn_event. */
struct node_spawn_hooks {
    void *context;
    /* NEWS, NEED_CANDIDATES, NEED_MEMBERS. */
    void (*origin)(void *context, const struct fleet_action *action);
    /* CHECK_FIT, PREPARE, LAUNCH, RELEASE. */
    void (*target)(void *context, const struct fleet_action *action);
};

struct node_spawn_config {
    struct node_pool *pool;
    struct node_peers *peers;
    struct image_shares *shares;
    struct node_spawn_hooks hooks;
};

/* Also restores the requests and reservations of earlier starts. */
enum ppn_error node_spawn_open(const struct node_spawn_config *config, struct node_spawn **spawn,
                               struct ppn_failure *failure) PPN_CHECK;
void node_spawn_close(struct node_spawn *spawn);

const struct fleet *node_spawn_core(const struct node_spawn *spawn);
/* Copies the event and gives it to the core before the loop sleeps. */
void node_spawn_event(struct node_spawn *spawn, const struct fleet_event *event);
/* Gives the event the code, the reason and the advice of the failure, whose text it borrows. */
void node_spawn_explain(struct fleet_event *event, const struct ppn_failure *failure);
/* Gives it to the core now; not while an action is being carried out. */
enum ppn_error node_spawn_step(struct node_spawn *spawn, struct fleet_event *event) PPN_CHECK;

/* FLEET frame of a member. An error: it is malformed. */
enum ppn_error node_spawn_frame(struct node_spawn *spawn, const struct ppn_node_id *from,
                                const struct wire_peer_frame *frame) PPN_CHECK;
/* A member's state changed, or it is not a member any more. */
void node_spawn_member(struct node_spawn *spawn, const struct ppn_node_id *id,
                       enum fleet_node_state state);
