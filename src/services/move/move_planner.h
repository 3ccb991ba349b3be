// SPDX-License-Identifier: ISC
#pragma once

/* Answers questions about moves. As a source, this node plans and begins a move. As a target, it
 * says whether and how it could accept a VM. */

#include <sys/queue.h>

#include "services/move/move_link.h"

/* The caller embeds it, zeroed, and sets `flows`. */
struct node_move_planner {
    const struct node_flows *flows;
    LIST_HEAD(, node_move_question) questions;
};

/* Answers a PLAN, START, FIND or PROBE from `asker`, which may be this node. `done` is called once,
 * possibly from inside the call. */
void node_move_planner_ask(struct node_move_planner *planner, const struct ppn_node_id *asker,
                           const struct wire_move *message, node_move_answer_fn *done,
                           void *context);
/* Call it after node_tasks_close. Open questions fail. */
void node_move_planner_close(struct node_move_planner *planner);
