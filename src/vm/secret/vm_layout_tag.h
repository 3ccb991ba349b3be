// SPDX-License-Identifier: ISC
#pragma once

/* Authenticates the disk layout of an encrypted VM with its key. Without this, whoever holds a
 * replica or a backup could show the guest any part of its image as a data disk.
 *
 * The tag is zero for a VM with one disk. vm/host/damage/vm_image_fit.h detects a layout that was
 * removed. */

#include "lib/model/vm.h"
#include "pool/keys/vm_key.h"

void vm_layout_tag_set(struct ppn_vm_config *config, const struct vm_key *key);
/* Fails with CORRUPT if the tag does not match the layout. */
enum ppn_error vm_layout_tag_check(const struct ppn_vm_config *config, const struct vm_key *key,
                                   struct ppn_failure *failure) PPN_CHECK;
