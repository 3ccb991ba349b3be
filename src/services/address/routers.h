// SPDX-License-Identifier: ISC
#pragma once

/* Watches this machine's router, and opens or closes the office's services as services/address/core/routers.h
 * decides. The result is `router` in this machine's load.
 *
 *   failure                            result
 *   the record cannot be written       it applies all the same, and the write is repeated
 *   the record is damaged              no router is known; an adjacent machine or the owner adds it
 *   this machine has a new identity    it has joined again, so its present router is recorded
 *   ppn-node is stopped                ppn-lan-guard continues the decision (lan_guard.h) */

#include "node/pool/flows.h"

struct node_routers;

/* Adds an entry to the pool's history. */
typedef void node_routers_history_fn(void *context, const char *action, const char *subject,
                                     const char *note);

enum ppn_error node_routers_open(const struct node_flows *flows, node_routers_history_fn *history,
                                 void *context, struct node_routers **routers,
                                 struct ppn_failure *failure) PPN_CHECK;
/* `routers` may be NULL. */
void node_routers_close(struct node_routers *routers);

/* Applies the owner's decision about the router that this machine is behind now. */
void node_routers_decide(struct node_routers *routers, bool accept);
