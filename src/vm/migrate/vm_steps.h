// SPDX-License-Identifier: ISC
#pragma once

/* Steps that a departure and a merge share. */

#include "vm/host/state/vm_folder.h"
#include "vm/job/vm_block.h"
#include "vm/job/vm_control.h"

struct vm_transit vm_transit_of(const struct vm_script *script);
/* Changes the record; vm_step_written waits until it is on the disk. */
void vm_transit_set(struct vm_instance *instance, struct vm_transit transit);
bool vm_has_process(const struct vm_script *script);
/* Makes the current step wait, and returns true, if other work is using the disk. */
bool vm_move_waits(struct vm_script *script);

/* Waits until the VM is off, or its QEMU answers. */
void vm_step_settle(struct vm_script *script);
void vm_step_written(struct vm_script *script);
/* Sets script->scope->top to the layer into which the running guest writes. With an adapter, it sets
 * script->scope->below to that layer's backing layer in QEMU, or to 0. */
void vm_step_find_top(struct vm_script *script);
/* Returns the entry of query-blockstats for the node beneath the adapter, or NULL if there is none.
 * Its "parent" is the next node towards the file. */
const json_t *vm_beneath_adapter(const struct vm_script *script);
/* Freezes script->scope->layer by putting an overlay on top, after adding that overlay to the VM's
 * record. It can be repeated. */
void vm_step_add_overlay(struct vm_script *script);
/* QEMU may write to the lower layers only between these two steps (vm_thin_lift). */
void vm_step_lift_limit(struct vm_script *script);
void vm_step_restore_limit(struct vm_script *script);
/* Resumes a guest that is paused for a move or a merge, if the VM may run on this node. */
void vm_step_go_on(struct vm_script *script);
