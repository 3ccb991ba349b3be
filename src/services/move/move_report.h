// SPDX-License-Identifier: ISC
#pragma once

/* The texts that the task of a move shows to users. */

#include "lib/model/vm.h"
#include "services/move/move_state.h"

/* Describes a step from COPY to UNDO. */
void node_move_step_text(const struct move_source_record *record, const char *target,
                         char text[static PPN_REASON_MAX + 1]);
/* Returns the result of a successful move, or NULL if memory runs out. `paused_ms` is 0 if
 * unknown. */
json_t *node_move_result(const struct node_move_state *stored, enum move_arrival arrival,
                         const char *vm, const char *target, uint32_t paused_ms);

struct node_task;

/* While the target is not alive, adds a note on what the move is waiting for and what the user can
 * do. */
void node_move_note_silence(struct node_task *task, enum move_step step, const char *source,
                            const char *target);
/* Names the source in advice about the disk space of "the VM's machine". */
struct ppn_advice node_move_advice(struct ppn_advice advice, const char *source);
/* Builds the error message of a move that ended with record->failure. `owner` is the node that has
 * the VM now, which a takeover may have changed, or NULL if that is not known. */
struct ppn_failure node_move_failure(const struct move_source_record *record, const char *vm,
                                     const char *source, const char *owner);
