// SPDX-License-Identifier: ISC
#pragma once

#include <jansson.h>

#include "placement/placement.h"

/* Why this one of the nodes could not return after a long power cut, and what to set. NULL: it
 * could, or it is rented, virtual or older. */
json_t *node_what_if_cut(const struct placement_node *nodes, uint32_t count, uint32_t index);
