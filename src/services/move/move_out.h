// SPDX-License-Identifier: ISC
#pragma once

/* The task of a move at its source. It is the shell around services/move/core/move_source.h. */

#include "node/pool/flows.h"
#include "node/tasks/tasks.h"
#include "services/move/core/move_codec.h"
#include "services/move/move_stall.h"

/* The context of this kind of task is the struct node_flows. */
extern const struct node_task_kind node_move_kind;

void node_move_out_status(const struct node_flows *flows, const struct ppn_node_id *from,
                          const struct wire_move *message);

void node_move_outs_report(const struct node_flows *flows, node_move_stall_fn *report,
                           void *context);
