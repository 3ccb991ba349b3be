// SPDX-License-Identifier: ISC
#pragma once

/* Tells a joiner where the members were last seen (pool/wire/join.h). */

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/error.h"
#include "lib/model/facts.h"
#include "lib/base/id.h"
#include "lib/base/slice.h"

struct node_pool;

/* Gets the endpoint that the mesh uses for a member now. False: there is none. */
typedef bool node_endpoint_fn(void *context, const struct ppn_node_id *id,
                              struct ppn_endpoint *endpoint);

struct node_join_hints {
    const struct ppn_node_id *but; /* the joiner, which is left out of the hints */
    node_endpoint_fn *endpoint;
    void *context;
};

/* Writes the payload of PEER_HINTS: at most WIRE_JOIN_HINTS_BYTES_MAX bytes. *count: how many
 * members are in it. */
enum ppn_error node_join_hints_write(const struct node_pool *pool,
                                     const struct node_join_hints *wanted,
                                     struct ppn_writer *writer, uint32_t *count) PPN_CHECK;
