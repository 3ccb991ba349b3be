// SPDX-License-Identifier: ISC
#pragma once

/* Forwards the devices whose tunnels end here to their office PCs (pcs.h). It looks for each PC on the
 * LAN, loads the rules for those that answer, and tells the other machines what it has found. In a pool
 * that never had a PC it does nothing. */

#include <jansson.h>
#include <stdint.h>

struct node_flows;
struct node_shared;
struct pcs_gateway;

/* Returns a new list with the ids of the PCs that the person may reach, or NULL. */
typedef json_t *pcs_granted_fn(const struct node_shared *shared, uint64_t person);

/* Returns NULL if memory runs out. */
struct pcs_gateway *pcs_gateway_open(const struct node_flows *flows, pcs_granted_fn *granted);
/* Leaves the rules in the kernel, where they expire. NULL is allowed. */
void pcs_gateway_close(struct pcs_gateway *gateway);

/* Call this when a setting, a member or a device has changed. */
void pcs_gateway_update(struct pcs_gateway *gateway);
