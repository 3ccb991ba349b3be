// SPDX-License-Identifier: ISC
#pragma once

/* The table of all actions (node/api/action.h). */

#include <stddef.h>

#include "daemon/api/serve.h"

extern const struct node_serve_actions node_actions;

/* The route of the action with this index; NULL after the last. */
const struct api_action *node_action_route(size_t index);
/* Registers the kinds of tasks that actions bring with them. */
void node_actions_register(struct node_flows *flows);
