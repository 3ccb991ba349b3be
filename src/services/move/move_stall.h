// SPDX-License-Identifier: ISC
#pragma once

/* Tracks a step of a move or a drain that is retried without limit, because giving up could lose
 * the VM. After NODE_MOVE_STALL_S, the machine that retries reports the problem `move-stuck`. */

#include "lib/base/error.h"
#include "lib/base/id.h"
#include "lib/base/retry.h"

enum { NODE_MOVE_STALL_S = 120 };

/* Zero it at the start, and whenever the step succeeds. */
struct node_move_stall {
    struct ppn_streak streak;
    struct ppn_node_id node; /* the machine at fault */
    struct ppn_failure failure;
};

void node_move_stall_fail(struct node_move_stall *stall, const struct ppn_node_id *node,
                          const struct ppn_failure *failure, struct ppn_instant now);

typedef void node_move_stall_fn(void *context, const char *vm, const struct node_move_stall *stall);

/* Calls `report` if the step has been failing for long enough. */
void node_move_stall_report(const struct node_move_stall *stall, const char *vm,
                            node_move_stall_fn *report, void *context);
