// SPDX-License-Identifier: ISC
#pragma once

/* Lets only a few takeovers of a machine check or promote their replicas at a time. Hundreds at
 * once would run as many programs against one disk, exceed VM_ARRIVALS_MAX, and delay the most
 * important VM until all are done. The others wait without a time limit, in the order of
 * lib/model/priority.h. */

#include <sys/queue.h>

#include "lib/model/priority.h"
#include "node/tasks/tasks.h"

enum { NODE_TAKEOVER_TURNS = 8 };

/* A task embeds it in its work, zeroed. */
struct node_takeover_turn {
    TAILQ_ENTRY(node_takeover_turn) link;
    struct node_task *task; /* NULL until the first request */
    struct ppn_claim claim;
    void (*run)(void *work); /* set while the task waits */
    bool held;
};

/* Initialize it with TAILQ_INIT. */
TAILQ_HEAD(node_takeover_turns, node_takeover_turn);

/* Returns whether the task has its turn. If not, the task's timer calls `run` once it has, and the
 * task must not go to another step before that. */
bool node_takeover_turn_take(struct node_takeover_turns *turns, struct node_takeover_turn *turn,
                             struct node_task *task, struct ppn_claim claim,
                             void (*run)(void *work));
/* Passes the turn on, if the task has it. The task keeps its place for its next turn. */
void node_takeover_turn_end(struct node_takeover_turns *turns, struct node_takeover_turn *turn);
/* Call it when the task closes its work. */
void node_takeover_turn_close(struct node_takeover_turns *turns, struct node_takeover_turn *turn);
