// SPDX-License-Identifier: ISC
#pragma once

/* Signs the removal records of VMs (ownership/removal.h). node_vm_removal reads them. */

struct node_ownership;
struct node_vm;

/* Records that this VM was removed, or has left the trash again, unless the pool knows that. Call
 * it whenever a VM of any member changes. `removing` says that a VM of this node is on its way to
 * the trash. */
void node_removals_review(struct node_ownership *ownership, const struct node_vm *vm,
                          bool removing);
