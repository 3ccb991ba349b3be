// SPDX-License-Identifier: ISC
#pragma once

/* Signs the removal records of VMs (pool/ownership/removal.h). node_vm_removal reads them. */

#include "lib/base/error.h"

struct node_ownership;
struct node_vm;
struct ppn_ownership_record;

/* Signs a record that has the form of a removal record, stores it, and sends it to the members. */
enum ppn_error node_removals_issue(struct node_ownership *ownership,
                                   struct ppn_ownership_record *record,
                                   struct ppn_failure *failure) PPN_CHECK;

/* Records that this VM was removed, or has left the trash again, unless the pool knows that. Call
 * it whenever a VM of any member changes. `removing` says that a VM of this node is on its way to
 * the trash. */
void node_removals_review(struct node_ownership *ownership, const struct node_vm *vm,
                          bool removing);
