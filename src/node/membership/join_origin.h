// SPDX-License-Identifier: ISC
#pragma once

/* Where a join request comes from. pool/admission/newcomer.h says why that matters. */

#include <stdint.h>

#include "lib/base/id.h"

struct node_pool;

/* `address` is the source that the member `seed` saw. A private address is in the office only if
 * the seed is an own machine, because a rented one has its provider's network around it. A public
 * address is in the office if an own machine shares its subnet or its router. */
bool node_join_is_outside(const struct node_pool *pool, const struct ppn_node_id *seed,
                          const uint8_t address[static 16]);
