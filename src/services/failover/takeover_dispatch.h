// SPDX-License-Identifier: ISC
#pragma once

/* Signs an order for each row of a plan that has no problem, and has the replica's machine begin
 * its task. Several orders are under way at a time, so that one write to that machine's disk stores
 * many tasks, and a machine that stalls costs its delay only once. */

#include <jansson.h>

#include "lib/base/id.h"

struct node_flows;
struct node_takeover_dispatch;

/* Adds "task" or "problem" to each such row, and "unconfirmed_task" if the answer was lost. Then it
 * frees the dispatch and calls `done`, from the loop. Returns NULL if memory runs out. */
struct node_takeover_dispatch *node_takeover_dispatch(const struct node_flows *flows,
                                                      const struct ppn_node_id *dead, json_t *rows,
                                                      void (*done)(void *context), void *context);
/* Sends no further orders, and does not call `done`. Tasks that have begun continue. NULL is
 * allowed. */
void node_takeover_dispatch_cancel(struct node_takeover_dispatch *dispatch);
