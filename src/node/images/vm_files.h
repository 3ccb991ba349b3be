// SPDX-License-Identifier: ISC
#pragma once

/* Finds and fetches the images that a VM needs: the base image of its disk, and its CDs. */

#include "lib/model/vm.h"
#include "node/images/images.h"

bool node_files_lacking(struct node_images *images, const struct ppn_demand *demand);
uint64_t node_cds_lacking_bytes(struct node_images *images, const struct ppn_demand *demand);

/* Fetches all missing images of the VM; at least one must be missing. It is not a failure if no
 * member has a CD, because the VM runs without it. CDs get their names by
 * node_images_take_names. */
void node_files_fetch(struct node_images *images, const struct ppn_demand *demand,
                      const struct ppn_node_id *from, const struct node_fetch_caller *caller);
/* `context` does not need to belong to a running fetch. */
void node_files_cancel(struct node_images *images, const void *context);

/* Looks up the hash and size of each named CD. `demand` must live until `done`, which is called
 * once, perhaps before this returns. `done` gets the image of drive 0, or NULL if that drive is
 * empty or after a failure. Fails with INVALID if a name belongs to a disk image, not to an ISO. */
void node_cds_resolve(struct node_images *images, struct ppn_demand *demand,
                      node_image_found_fn *done, void *context);
