// SPDX-License-Identifier: ISC
#pragma once

/* Detects whether a machine is still on. VMs keep running without their daemon, so a takeover is
 * not safe just because ppn-node is silent: the machine's kernel must be silent too. */

#include "node/pool/pool.h"

struct node_life_probe;

/* The signs of life, weakest first. Their names in node_life_words go over the wire. */
enum node_life {
    NODE_LIFE_NONE,
    NODE_LIFE_UNSURE,  /* this node has just started, or has only just lost contact */
    NODE_LIFE_MACHINE, /* the machine answers, but not its daemon */
    NODE_LIFE_DAEMON,
    NODE_LIFE_KINDS
};
extern const char *const node_life_words[NODE_LIFE_KINDS];

/* Decides from gossip alone. Gossip does not cover a machine that is no longer a member, so the
 * result for such a machine is NONE. */
enum node_life node_life_heard(const struct node_pool *pool, const struct ppn_node_id *node);

/* Connects to the node's mesh address, and combines the result with gossip. `done` is called once,
 * from the loop, within NODE_LIFE_PROBE_MS, after the probe is freed. Returns NULL if memory runs
 * out. */
enum { NODE_LIFE_PROBE_MS = 1500 };
typedef void node_life_probe_fn(void *context, enum node_life life);
struct node_life_probe *node_life_probe(const struct node_pool *pool,
                                        const struct ppn_node_id *node, node_life_probe_fn *done,
                                        void *context);
/* NULL is allowed. */
void node_life_probe_cancel(struct node_life_probe *probe);

/* Returns OK for NONE, BUSY for UNSURE, and CONFLICT otherwise. `witness` is the node that saw the
 * sign of life. */
enum ppn_error node_life_check(enum node_life life, const char *node, const char *witness,
                               struct ppn_failure *failure) PPN_CHECK;
