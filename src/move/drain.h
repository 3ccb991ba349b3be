// SPDX-License-Identifier: ISC
#pragma once

/* The task that empties a machine. It runs on the node that was asked, because that node signs the
 * permission for each move. One VM moves at a time, so each plan sees what the earlier ones took.
 *
 *   step "cordon"   the machine takes no new VMs
 *   step "move"     once for each VM; the id of its move is on the disk before the move begins
 *
 *   what fails                     what follows
 *   a move is refused, or fails    the VM stays, with the cause; the next one is tried
 *   this daemon                    it asks for the same move again, and gets the same task
 *   the machine does not answer    it waits a minute, or without limit for a move that has begun
 *   it or the machine restarts     a target that still seems dead gets a minute
 *   a cancellation                 the present move is cancelled; the machine stays cordoned */

#include "node/tasks/tasks.h"

/* The context of this kind of task is the struct node_flows. */
extern const struct node_task_kind node_drain_kind;

/* `may_restart` and `may_rent` say which VMs may be restarted, or go to a rented machine. Each is
 * true for all VMs, or an array of ids. This takes ownership of both. */
struct node_task_step node_drain_first_step(const struct ppn_node_id *node, json_t *may_restart,
                                            json_t *may_rent);
