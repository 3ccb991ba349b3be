// SPDX-License-Identifier: ISC
#pragma once

/* Binds each route to the action (node/api/action.h) that its row names. */

#include "node/api/action.h"

const struct node_action *node_action_of(const struct api_route *route);
/* The `serve` of the API's backend, whose context must be the struct node_flows. */
void node_action_serve(void *flows, struct api_request *request);
/* Registers the task kinds that the actions define. */
void node_actions_register(struct node_flows *flows);
