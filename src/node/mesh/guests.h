// SPDX-License-Identifier: ISC
#pragma once

/* Reads the VMs' address ranges from the log, for the mesh interface. The interface gets no IPv4
 * address if a network of this machine overlaps the range. A plain mesh gets no ranges. */

#include "lib/base/error.h"
#include "wg/device.h"

struct node_pool;

/* Why the VMs of this node have no IPv4 addresses, and how to fix it. "": no problem. */
struct node_guests_problem {
    char text[PPN_FAILURE_TEXT_MAX], fix[PPN_FAILURE_TEXT_MAX];
    struct ppn_advice advice; /* of the fix */
};

void node_guests_read(const struct node_pool *pool, struct wg_guests *guests,
                      struct node_guests_problem *problem);
