// SPDX-License-Identifier: ISC
#pragma once

/* The task of a move at its source: carries out what move/move_source.h asks for. */

#include "node/tasks/tasks.h"
#include "node/vms/copies/move_parts.h"
#include "wire/move.h"

/* Its context is the struct node_move_parts. */
extern const struct node_task_kind node_move_kind;

/* As node_task_begin, for a wish whose plan and grant were checked. */
enum ppn_error node_move_out_begin(const struct node_move_parts *parts,
                                   const struct ppn_vm_grant *grant, const struct move_wish *wish,
                                   const struct move_plan *plan, const char *vm_name,
                                   node_task_fn *begun, void *context,
                                   struct ppn_failure *failure) PPN_CHECK;

void node_move_out_status(const struct node_move_parts *parts, const struct ppn_node_id *from,
                          const struct wire_move *message);
