// SPDX-License-Identifier: ISC
#include "services/move/move_stall.h"

void node_move_stall_fail(struct node_move_stall *stall, const struct ppn_node_id *node,
                          const struct ppn_failure *failure, struct ppn_instant now)
{
    ppn_streak_fail_at(&stall->streak, now);
    stall->node = *node;
    stall->failure = *failure;
}

void node_move_stall_report(const struct node_move_stall *stall, const char *vm,
                            node_move_stall_fn *report, void *context)
{
    if (ppn_streak_exceeds(&stall->streak, ppn_seconds(NODE_MOVE_STALL_S)))
        report(context, vm, stall);
}
