// SPDX-License-Identifier: ISC
#pragma once

/* Handles the VMs that move to this node. It is the shell around services/move/core/move_target.h. */

#include "node/pool/flows.h"
#include "services/move/core/move_codec.h"
#include "services/move/move_stall.h"

struct node_move_ins;

/* Resumes the stored incoming moves. */
enum ppn_error node_move_ins_open(const struct node_flows *flows, struct node_move_ins **ins,
                                  struct ppn_failure *failure) PPN_CHECK;
/* The files and the waiting QEMU of each move stay for the next start. NULL is allowed. */
void node_move_ins_close(struct node_move_ins *ins);

void node_move_ins_order(struct node_move_ins *ins, const struct ppn_node_id *from,
                         const struct wire_move *message);
void node_move_ins_owners_changed(struct node_move_ins *ins);

void node_move_ins_report(const struct node_move_ins *ins, node_move_stall_fn *report_stall,
                          void *context);
