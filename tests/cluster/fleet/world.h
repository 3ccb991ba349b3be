// SPDX-License-Identifier: ISC
#pragma once

/* A few fleet cores in one process and in virtual time. The network loses, repeats and delays
 * messages, and can be partitioned. When a daemon dies, its disk loses what was not synced. The
 * hypervisor takes time and can fail, and its VMs go on when the daemon dies. After every step the
 * world checks that no request has two VMs, and that no core has said anything wrong. */

#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

#include "lib/base/random.h"
#include "pool/fleet/fleet.h"

enum { WORLD_NODES_MAX = 5, WORLD_REQUESTS_MAX = 8, WORLD_NEWS_MAX = 64 };

/* Chances are per million. */
struct world_faults {
    uint32_t loss, repeat;
    uint32_t delay_max_ms; /* of a message */
    uint32_t sync_max_ms;  /* of a row */
    uint32_t sync_fails;   /* a full disk */
    uint32_t fit_refuses;
    uint32_t prepare_fails, launch_fails;
    uint32_t work_max_ms;
    uint32_t ranks_dead; /* a candidate list that names nodes out of reach */
};

struct world;

struct world *world_new(uint32_t nodes, uint64_t seed, const struct world_faults *faults);
void world_free(struct world *world);
void world_set_faults(struct world *world, const struct world_faults *faults);
/* One line per message, row, piece of work and news; NULL: none. */
void world_trace(struct world *world, FILE *trace);
/* A hash of all that the cores have said. */
uint64_t world_hash(const struct world *world);
int64_t world_now_ms(const struct world *world);

/* The first violation, or NULL. */
const char *world_problem(const struct world *world);

/* Runs until that time; false once something is wrong. */
bool world_run(struct world *world, int64_t until_ms);

void world_kill(struct world *world, uint32_t node); /* only the daemon; its VMs go on */
void world_start(struct world *world, uint32_t node);
bool world_up(const struct world *world, uint32_t node);
void world_cut(struct world *world, uint32_t a, uint32_t b, bool cut);
/* Whether `node` heard of `of` at that time or later. */
bool world_heard(const struct world *world, uint32_t node, uint32_t of, int64_t since_ms);
/* All nodes learn that the node is no member any more, and it never starts again. */
void world_revoke(struct world *world, uint32_t node);
/* Sets how node ranks candidates: NULL: at random. `order` lists node numbers, -1 ends. */
void world_rank(struct world *world, const int *order);
/* Next answers of that node's hypervisor: fails once. */
void world_fail_next(struct world *world, uint32_t node, bool fit, bool prepare, bool launch);

/* Submits request number r (its id is made at first use) at a node. */
enum ppn_error world_submit(struct world *world, uint32_t node, uint32_t r, bool fresh);
enum ppn_error world_give_up(struct world *world, uint32_t node, uint32_t r);
/* Removes the running machine of r, wherever it is; false: there is none on a live node. */
bool world_remove(struct world *world, uint32_t r);

bool world_said(const struct world *world, uint32_t node, uint32_t r, enum fleet_news news);
int world_machine_node(const struct world *world, uint32_t r); /* -1: none */

/* What must be true at the end, when all faults are over and there was time enough. */
bool world_check_end(struct world *world);
