// SPDX-License-Identifier: ISC
#pragma once

/* Writes the shares (node/images/image_shares.h) that no trusted machine wrote when a VM reached a
 * rented machine, so that the VM's images can still be repaired. Only trusted machines do this.
 *
 * A rented machine could list any image, so its list of VMs is believed only in two cases:
 * - Once, when it becomes restricted or the pool is upgraded. Until then it could download any image
 *   anyway. The shared setting "image-shares-begun/NODE" records that this has happened.
 * - While one of the owner's machines runs 0.6.0, which writes no shares. This applies only to VMs
 *   that a member with `operate` requested. */

#include "lib/base/id.h"
#include "node/pool/flows.h"

#define RENTED_IMAGES_PREFIX "image-shares-begun/"

struct node_vm;

/* Call it when a member comes alive, and as soon as its rights have changed, while its list is still
 * the one from before. */
void node_rented_images_adopt(const struct node_flows *flows, const struct ppn_node_id *member);

/* Call it whenever a VM of another member has changed. */
void node_rented_images_review(const struct node_flows *flows, const struct node_vm *vm);
