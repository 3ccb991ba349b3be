// SPDX-License-Identifier: ISC
#pragma once

/* The task of a move at its source: carries out what move/move_source.h asks for. */

#include "node/tasks/tasks.h"
#include "node/vms/copies/move_parts.h"
#include "wire/move.h"

/* Its context is the struct node_move_parts. */
extern const struct node_task_kind node_move_kind;

void node_move_out_status(const struct node_move_parts *parts, const struct ppn_node_id *from,
                          const struct wire_move *message);
