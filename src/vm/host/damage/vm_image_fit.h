// SPDX-License-Identifier: ISC
#pragma once

/* Compares the image of a VM that has no QEMU with the layout of its disks (lib/model/disk_layout.h).
 * This runs before each launch, so there is no need to store that the image must grow.
 *
 *   what happens                                       then
 *   a disk was added or grown                          the image grows
 *   a revert, restore or failover brings an old image  likewise
 *   the growth is interrupted                          the next launch repeats it
 *   the image has disks that are not in the layout     the VM does not start, and nothing changes
 *
 * The steps need only `host` and `id` in the script's scope, and overwrite its `layer`. */

#include "lib/model/vm.h"

struct vm_script;

/* An encrypted VM with one disk is checked too, because somebody may have removed its layout. */
static inline bool vm_image_fit_applies(const struct ppn_demand *demand)
{
    return ppn_demand_has_data_disks(demand) || demand->encrypted;
}

/* Fails with CONFLICT if the layout would hide or merge disks. It grows only an image that should
 * have data disks; vm_growth.h grows the others. */
void vm_image_fit(struct vm_script *script);
