// SPDX-License-Identifier: ISC
#pragma once

/* Lists everything that exists only on one machine, and so leaves the pool with it. what-if reports
 * the list, and clients show it before they drain, revoke or replace the machine. As in what-if, a
 * copy on a machine that is down does not count.
 *
 * The lists of VMs and of the trash are stored, so they are known for a machine that is down. Of its
 * images, only the first bytes of their hashes are known, from its last profile. */

#include <jansson.h>

#include "node/images/images_survey.h"
#include "placement/what_if.h"

struct node_flows;

/* The images that members have, as node_images_survey reports them. Start with zeros. */
struct node_image_census {
    struct node_image_found *images;
    size_t count;
    bool failed; /* memory ran out */
};

void node_image_census_add(struct node_image_census *census, const struct node_image_found *image);
void node_image_census_free(struct node_image_census *census);

struct node_only_there {
    const struct node_flows *flows;
    const struct what_if_pool *pool;
    uint32_t node;                        /* an index into the pool's nodes */
    const struct what_if_effect *effects; /* of the loss of that node */
    uint32_t effect_count;
    const struct node_image_census *census; /* of the other members; this node's store is read */
};

/* Returns the array "only_there" of GET /v1/what-if/NODE, or NULL if memory runs out. */
json_t *node_only_there(const struct node_only_there *facts);
