// SPDX-License-Identifier: ISC
#pragma once

/* Whether a VM fits another node: as the source sees it, and as the target knows it. */

#include "node/vms/copies/move_parts.h"
#include "vm/move/vm_departure.h"
#include "wire/move.h"

enum { NODE_MOVE_CANDIDATES_MAX = 8 };

struct node_move_candidate {
    struct ppn_node_id id;
    bool rented;
};

/* At the source: sets the sizes in *vm. */
void node_move_measure(const struct node_move_parts *parts, const struct vm_departure *departure,
                       const struct ppn_demand *demand, struct wire_move_vm *vm);

/* At the source: the best nodes first, or only `target` unless it is zero. NO_CANDIDATE says why
 * there is none. */
enum ppn_error
node_move_rank(const struct node_move_parts *parts, const struct vm_record *record,
               const struct wire_move_vm *vm, const struct ppn_node_id *target,
               struct node_move_candidate candidates[static NODE_MOVE_CANDIDATES_MAX],
               uint32_t *count, struct ppn_failure *failure) PPN_CHECK;

/* At the target: reads the record, and checks the VM against the numbers of this moment. */
enum ppn_error node_move_fit(const struct node_move_parts *parts, const struct wire_move_vm *vm,
                             struct vm_record *record, struct ppn_failure *failure) PPN_CHECK;

/* At the target: whether the VM's base image has to come first. */
bool node_move_lacks_image(const struct node_move_parts *parts, const struct vm_record *record);
