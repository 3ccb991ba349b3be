// SPDX-License-Identifier: ISC
#pragma once

/* Decides which images this machine sends to which member. An image can be a firm's disk, so a
 * *restricted* member gets only those that were shared with it. A member is restricted if it is
 * rented and does not have `operate`, unless the pool has only rented machines.
 *
 * The machine that acts for the owner shares a VM's images when it asks a member to run or store the
 * VM. A trusted machine writes the share as a shared setting, which every holder of the image
 * follows. Any other machine only remembers it, and so shares no more than its own copy.
 *
 * Invariants:
 * 1. Nothing that a restricted member says or signs gives it an image. node/vms/rented_images.h has
 *    the exceptions, for VMs that are older than the restriction.
 * 2. A setting is never removed, because the member may have kept the image anyway. It can therefore
 *    always repair its copy.
 *
 *   failure                                  result
 *   the request arrives before the setting   the holder answers BUSY for IMAGE_SHARE_WAIT_S
 *   the setting cannot be written            it is logged, and only this machine sends the image
 *   the holder runs 0.6.0                    it sends any image */

#include <jansson.h>

#include "lib/base/time.h"
#include "lib/model/vm.h"
#include "node/pool/shared_settings.h"

#define IMAGE_SHARE_PREFIX "image-share/"

enum {
    IMAGE_SHARE_WAIT_S = 5,
    IMAGE_SHARES_EACH_MAX = 256, /* settings for one member, apart from `ppn image share` */
    IMAGE_SHARES_RECENT_MAX = 256
};

/* When the list is full, a new entry replaces the oldest. */
struct image_share_list {
    struct image_share {
        struct ppn_node_id member;
        struct ppn_hash image;
        struct ppn_instant added;
    } at[IMAGE_SHARES_RECENT_MAX];
    uint32_t oldest;
};

struct image_shares {
    const struct node_pool *pool;
    struct node_shared *shared;
    struct image_share_list own;     /* what this machine has shared since it started */
    struct image_share_list refused; /* requests without a share */
};

bool image_shares_restrict(const struct node_pool *pool, const struct ppn_node_id *member);
bool image_shares_allow(struct image_shares *shares, const struct ppn_node_id *member,
                        const struct ppn_hash *image);
/* The answer to a member's download: OK, BUSY while a share may still be on its way, and then
 * NOT_FOUND. */
enum ppn_error image_shares_answer(struct image_shares *shares, const struct ppn_node_id *member,
                                   const struct ppn_hash *image);

/* These do nothing unless the member is restricted. */
void image_shares_add(struct image_shares *shares, const struct ppn_node_id *member,
                      const struct ppn_hash *image);
/* Shares the images of a VM, unless the VM cannot run on a rented machine. `source` is the member
 * that described the VM, which can pass on only the images that it may have itself. */
void image_shares_add_vm(struct image_shares *shares, const struct ppn_node_id *member,
                         const struct ppn_demand *demand, const struct ppn_node_id *source);

/* Returns the value of a share's setting, which the caller owns, and writes its name. */
json_t *image_share_setting(const struct ppn_node_id *member, const struct ppn_hash *image,
                            char name[static NODE_SHARED_NAME_MAX + 1]);
