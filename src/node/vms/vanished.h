// SPDX-License-Identifier: ISC
#pragma once

/* Remembers the VMs without a replica that have left their machine's list although no record says
 * why, as after a restore of that machine's files. services/replica/missing_vms.h covers the other VMs.
 *
 *   listed --- leaves the list ---> SUSPECTED --- records compared ---> VANISHED
 *
 * An entry ends when the VM is listed again, a record says that it was moved, removed or given up,
 * or a new VM takes its name, as a restored backup does.
 *
 * Only a machine that signs its own removal records is watched, because a VM can pass through the
 * trash unseen. The restored machine has forgotten the VM, so the others remind it. */

#include "node/vms/directory.h"

/* Call them right after node_directory_open, and right before node_directory_close. */
void node_vanished_open(struct node_directory *directory);
void node_vanished_close(struct node_directory *directory);

/* Returns the vanished VMs one by one, as they were last listed. Start with *cursor = 0. Returns
 * NULL at the end. A VM is valid until control returns to the loop. */
const struct node_vm *node_vanished_next(const struct node_directory *directory, uint32_t *cursor);

/* VM_VANISHED of a member, which names a VM that this node has lost. */
void node_vanished_frame(struct node_directory *directory, const struct ppn_node_id *from,
                         struct ppn_slice list);
