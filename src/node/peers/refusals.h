// SPDX-License-Identifier: ISC
#pragma once

/* Tracks members that are alive but refuse TCP connections inside the mesh, because of their
 * firewall. No VM can be placed there. Gossip does not notice it, because the firewall treats
 * gossip packets as replies. peers.c reports how its connections end. It dials such a member again
 * until that works, so the alarm ends soon after the repair. Pure. */

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/id.h"
#include "lib/base/time.h"

enum {
    NODE_REFUSALS_MAX = 32,    /* members that are remembered; more are not */
    NODE_REFUSALS_CERTAIN = 2, /* in a row: one alone may be a machine that just stopped */
    NODE_REFUSALS_AGAIN_S = 10 /* after a refusal */
};

/* For people. Its argument is the port. */
#define NODE_REFUSED_TEXT                                                                          \
    "its firewall blocks incoming connections inside the mesh (TCP %d): no VM can be placed there"

struct node_refusals {
    uint32_t count;
    struct {
        struct ppn_node_id id;
        uint32_t times;
        struct ppn_instant last;
        bool asked; /* since the last refusal */
    } list[NODE_REFUSALS_MAX];
};

/* A connection to this member failed. */
void node_refusals_add(struct node_refusals *refusals, const struct ppn_node_id *id,
                       struct ppn_instant now);
/* A connection succeeded, or the member is not alive. */
void node_refusals_clear(struct node_refusals *refusals, const struct ppn_node_id *id);
/* Whether it is certain that this member refuses connections. */
bool node_refusals_certain(const struct node_refusals *refusals, const struct ppn_node_id *id);
/* A member to ask again now, once for each refusal; false: none. */
bool node_refusals_due(struct node_refusals *refusals, struct ppn_instant now,
                       struct ppn_node_id *id);
