// SPDX-License-Identifier: ISC
#include "daemon/action_table.h"

#include "services/backup/hold_guard.h"
#include "services/selftest/id_guard.h"

#define ROUTE(action, ...) extern const struct node_action action;
#include "routes.def"
#undef ROUTE

/* In the order of api_routes. */
static const struct node_action *const actions[] = {
#define ROUTE(action, ...) &(action),
#include "routes.def"
    NULL};

const struct node_action *node_action_of(const struct api_route *route)
{
    size_t count;
    return actions[route - api_routes(&count)];
}

void node_action_serve(void *flows, struct api_request *request)
{
    const struct node_action *action = node_action_of(api_request_route(request));
    if (hold_guard_allows(flows, request, action) && selftest_id_guard_allows(flows, request))
        node_serve_action(flows, request, action);
}

void node_actions_register(struct node_flows *flows)
{
    for (size_t i = 0; actions[i] != NULL; i++) {
        if (actions[i]->kind != NULL)
            node_tasks_register(flows->tasks, actions[i]->kind, flows);
    }
}
