// SPDX-License-Identifier: ISC
#pragma once

/* What the task of a move tells people. */

#include "base/vm.h"
#include "move/move_state.h"

/* For a step from COPY to UNDO. */
void node_move_step_text(const struct move_source_record *record, const char *target,
                         char text[static PPN_REASON_MAX + 1]);
/* Of a move that succeeded. paused_ms 0: not known. NULL: out of memory. */
json_t *node_move_result(const struct node_move_state *stored, enum move_arrival arrival,
                         const char *vm, const char *target, uint32_t paused_ms);

struct node_task;

/* While the target is not alive: what the move waits for, and what a person can do. */
void node_move_note_silence(struct node_task *task, enum move_step step, const char *source,
                            const char *target);
/* How a move that has finished with record->failure has ended. `owner` is the node that has the VM
 * now, which a takeover may have changed; NULL: that is not known. */
struct ppn_failure node_move_failure(const struct move_source_record *record, const char *vm,
                                     const char *source, const char *owner);
