// SPDX-License-Identifier: ISC
#pragma once

/* Finds and fetches the files of the store that a VM uses: the base of its disk, and its CDs. */

#include "base/vm.h"
#include "node/images/images.h"

bool node_files_lacking(struct node_images *images, const struct ppn_demand *demand);
uint64_t node_cds_lacking_bytes(struct node_images *images, const struct ppn_demand *demand);

/* As node_images_fetch, for all that is lacking; something must be. A CD that no member has is no
 * failure, because the VM runs without it. Each CD gets its name (node_images_take_names). */
void node_files_fetch(struct node_images *images, const struct ppn_demand *demand,
                      const struct ppn_node_id *from, const struct node_fetch_caller *caller);
/* An unknown context is allowed. */
void node_files_cancel(struct node_images *images, const void *context);

/* Gives each CD that has a name its hash and size. `demand` must live until `done`, which comes once,
 * perhaps from inside the call. `first` is the image of drive 0, or NULL if that drive is empty or
 * after a failure. INVALID: a name stands for a disk. */
void node_cds_resolve(struct node_images *images, struct ppn_demand *demand,
                      node_image_found_fn *done, void *context);
