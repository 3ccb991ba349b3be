// SPDX-License-Identifier: ISC
#pragma once

#include <jansson.h>

#include "placement/placement.h"

/* Explains why this node could not return after a long power cut, and what to configure. Returns
 * NULL if it could, or if it is rented or virtual. */
json_t *node_what_if_cut(const struct placement_node *nodes, uint32_t count, uint32_t index);
