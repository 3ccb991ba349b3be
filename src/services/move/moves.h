// SPDX-License-Identifier: ISC
#pragma once

/* Moves of VMs between members (src/services/move/core/move.h has the protocol). The node that gets the
 * request signs the grant; the VM's node makes the plan and runs the task. */

#include <jansson.h>

#include "node/pool/flows.h"
#include "services/move/core/move_plan.h"
#include "services/move/move_stall.h"

struct node_link;
struct node_moves;
struct wire_peer_frame;

/* Registers the move task, and resumes the moves that were arriving here. */
enum ppn_error node_moves_open(const struct node_flows *flows, struct node_moves **moves,
                               struct ppn_failure *failure) PPN_CHECK;
/* Call it after node_tasks_close, before the services close. Waiting callers get CLOSED. NULL is
 * allowed. */
void node_moves_close(struct node_moves *moves);

struct node_move_answer {
    struct ppn_node_id source;
    const struct move_plan *plan; /* NULL if the task existed already */
    json_t *task; /* borrowed; the result of node_task_json, or NULL for a dry run */
};

/* Called once, with either an answer or a failure. It is called from the loop, never from inside
 * the request. */
typedef void node_move_fn(void *context, const struct node_move_answer *answer,
                          const struct ppn_failure *failure);

/* The next two functions act with this node's permissions, for a VM on any node. After an error
 * `done` is not called. */

/* Reports what the move would do, or why it cannot be done. It changes nothing. */
enum ppn_error node_move_plan(struct node_moves *moves, const struct move_params *params,
                              node_move_fn *done, void *context,
                              struct ppn_failure *failure) PPN_CHECK;
/* Plans the move, and begins the task `id` at the source. Returns CONFLICT if the move needs a
 * restart that was not allowed. Repeating the call with the same id returns the same task, until
 * the VM has moved again. */
enum ppn_error node_move_start(struct node_moves *moves, const struct move_params *params,
                               const struct ppn_request_id *id, node_move_fn *done, void *context,
                               struct ppn_failure *failure) PPN_CHECK;
/* Whether a move between these two nodes goes from an unrented machine to a rented one. */
bool node_move_goes_to_rented(const struct node_pool *pool, const struct ppn_node_id *source,
                              const struct ppn_node_id *target);
/* Drops the callbacks with this context. A move that has begun continues. */
void node_moves_forget(struct node_moves *moves, const void *context);

/* Handles MOVE and MOVE_ASK frames. It returns an error if the frame is malformed. */
enum ppn_error node_moves_frame(struct node_moves *moves, struct node_link *link,
                                const struct wire_peer_frame *frame) PPN_CHECK;
/* Call it when ownership records have changed. */
void node_moves_owners_changed(struct node_moves *moves);
/* Calls `report` for each move from or to this node that is stuck. */
void node_moves_report(const struct node_moves *moves, node_move_stall_fn *report, void *context);
