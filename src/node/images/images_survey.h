// SPDX-License-Identifier: ISC
#pragma once

/* Asks the members that are alive which images they have, all at once. */

#include "lib/model/firmware.h"
#include "lib/base/id.h"
#include "lib/base/name.h"
#include "lib/image/image_format.h"

struct node_peers;
struct node_pool;

struct node_image_found {
    struct ppn_hash hash;
    uint64_t file_bytes, virtual_bytes;
    bool has_firmware; /* false: its holder does not say, and `firmware` is BIOS */
    enum ppn_firmware firmware;
    enum image_cd cd;
    char name[PPN_NAME_MAX + 1];
    struct ppn_node_id holder; /* one member that has it; zero: this node */
};

/* Whether the firmware of `image` counts rather than that of another holder. What is said wins over
 * silence. If holders disagree, UEFI wins, so that the order of their answers does not matter. */
static inline bool node_image_overrules(const struct node_image_found *image,
                                        const struct node_image_found *other)
{
    return image->has_firmware && (!other->has_firmware || image->firmware == PPN_FIRMWARE_UEFI);
}

/* `each` comes for every image of every list, `end` once, both maybe from inside the call. */
typedef void node_image_each_fn(void *context, const struct node_image_found *image);
void node_images_survey(const struct node_pool *pool, struct node_peers *peers,
                        node_image_each_fn *each, void (*end)(void *context), void *context);
