// SPDX-License-Identifier: ISC
#pragma once

/* Moves of VMs between members (src/move/core/move.h has the protocol). The node that is asked signs the
 * grant; the VM's node makes the plan and runs the task. */

#include <jansson.h>

#include "move/core/move_plan.h"
#include "node/pool/flows.h"

struct node_link;
struct node_moves;
struct wire_peer_frame;

/* Registers the kind of task, and goes on with the VMs that were arriving. */
enum ppn_error node_moves_open(const struct node_flows *flows, struct node_moves **moves,
                               struct ppn_failure *failure) PPN_CHECK;
/* After node_tasks_close, before the flows close. Unanswered callers get CLOSED. NULL is allowed. */
void node_moves_close(struct node_moves *moves);

struct node_move_answer {
    struct ppn_node_id source;
    const struct move_plan *plan; /* NULL if the task existed already */
    json_t *task;                 /* borrowed, as node_task_json; NULL for a plan alone */
};

/* Called once, from the loop, never from inside the call; with an answer or with a failure. */
typedef void node_move_fn(void *context, const struct node_move_answer *answer,
                          const struct ppn_failure *failure);

/* Both ask in the name of this node, for a VM on any node. After an error `done` is not called. */

/* What the move would do, or why it cannot be done. It changes nothing. */
enum ppn_error node_move_plan(struct node_moves *moves, const struct move_wish *wish,
                              node_move_fn *done, void *context,
                              struct ppn_failure *failure) PPN_CHECK;
/* Plans, and begins the task `id` at the source. CONFLICT if that needs a restart which the wish
 * does not allow. The same id again gives the same task, until the VM has moved once more. */
enum ppn_error node_move_start(struct node_moves *moves, const struct move_wish *wish,
                               const struct ppn_request_id *id, node_move_fn *done, void *context,
                               struct ppn_failure *failure) PPN_CHECK;
/* Whether such a move leads from a machine of the owner to a rented one. */
bool node_move_rents(const struct node_pool *pool, const struct ppn_node_id *source,
                     const struct ppn_node_id *target);
/* No `done` with this context comes any more. A move that has begun goes on. */
void node_moves_forget(struct node_moves *moves, const void *context);

/* MOVE and MOVE_ASK frames. An error: the frame is malformed. */
enum ppn_error node_moves_frame(struct node_moves *moves, struct node_link *link,
                                const struct wire_peer_frame *frame) PPN_CHECK;
/* Ownership records changed. */
void node_moves_owners_changed(struct node_moves *moves);
