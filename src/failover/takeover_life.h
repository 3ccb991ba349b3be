// SPDX-License-Identifier: ISC
#pragma once

/* Signs that a machine is still on. VMs outlive their daemon, so a silent ppn-node is not enough
 * for a takeover: its kernel must be silent too. */

#include "node/pool/pool.h"

struct node_knock;

/* In rising order. The words are sent. */
enum node_life {
    NODE_LIFE_NONE,
    NODE_LIFE_UNSURE,  /* this node has just started, or has just lost it */
    NODE_LIFE_MACHINE, /* the machine answers, but not its daemon */
    NODE_LIFE_DAEMON,
    NODE_LIFE_KINDS
};
extern const char *const node_life_words[NODE_LIFE_KINDS];

/* By gossip. A machine that is no member any more cannot be heard, and gives NONE. */
enum node_life node_life_heard(const struct node_pool *pool, const struct ppn_node_id *node);

/* Connects to its mesh address, and combines the result with gossip. `done` comes once, from the
 * loop, within NODE_KNOCK_MS; the knock is freed before. NULL: out of memory. */
enum { NODE_KNOCK_MS = 1500 };
typedef void node_knock_fn(void *context, enum node_life life);
struct node_knock *node_knock(const struct node_pool *pool, const struct ppn_node_id *node,
                              node_knock_fn *done, void *context);
/* NULL is allowed. */
void node_knock_cancel(struct node_knock *knock);

/* OK for NONE, BUSY for UNSURE, else CONFLICT. `witness` is the node that saw the sign. */
enum ppn_error node_life_check(enum node_life life, const char *node, const char *witness,
                               struct ppn_failure *failure) PPN_CHECK;
