// SPDX-License-Identifier: ISC
#pragma once

/* The public addresses from the setting `advertise`. A name is resolved every minute, because it
 * may belong to a router whose address changes. If that fails, the last addresses stay. */

#include "lib/model/facts.h"

struct node_advertised;
struct node_pool;

/* NULL: out of memory. node_tell_self is called when the addresses of a name changed. */
struct node_advertised *node_advertised_open(const struct node_pool *pool);
/* NULL is allowed. Call it before the pool's worker is closed. */
void node_advertised_close(struct node_advertised *advertised);

/* Replaces *advertised if the options have changed (services/address/assigned.h). */
void node_advertised_refresh(struct node_advertised **advertised);
/* The first DNS name, or "". */
const char *node_advertised_name(const struct node_advertised *advertised);

/* Writes the endpoints that are known now. Returns their number. */
uint32_t node_advertised_list(const struct node_advertised *advertised,
                              struct ppn_endpoint endpoints[static PPN_ENDPOINTS_MAX]);
