// SPDX-License-Identifier: ISC
#pragma once

/* Decides whether a stored state of a VM (a snapshot, recovery point or backup) fits the disks in
 * the VM's settings. Pure.
 *
 * Disks only grow, so an earlier state normally fits. A failover or a restored machine can lose a
 * resize, however, while a state from after that resize survives. Using that state would cut off
 * the end of a disk, or show two disks as one, and no other machine would accept the image. */

#include "lib/base/error.h"
#include "lib/model/vm.h"

enum { PPN_DISK_SIZE_TEXT = 24 };

/* Writes a size in the form that commands accept, without rounding it: "20G", "200M" or "1536". */
void ppn_disk_size_text(uint64_t bytes, char text[static PPN_DISK_SIZE_TEXT]);

/* Fails with CONFLICT if the VM's own image is larger than its config says. */
enum ppn_error ppn_disks_check_image(const struct ppn_vm_info *vm,
                                     struct ppn_failure *failure) PPN_CHECK;

/* Fails with CONFLICT if `state` has a disk that is missing or smaller in the config. `what` names
 * the state, as in "the snapshot". If resizing the VM can make it fit, the failure advises the
 * first resize. Otherwise it points to the trash, which keeps every state that a machine has lost
 * track of. */
enum ppn_error ppn_disks_check_fit(const struct ppn_vm_config *config,
                                   const struct ppn_demand *state, const char *what,
                                   struct ppn_failure *failure) PPN_CHECK;
