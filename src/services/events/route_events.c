// SPDX-License-Identifier: ISC
/* GET /v1/events. */

#include <string.h>

#include "node/api/action.h"
#include "services/events/events.h"

static bool is_on(const struct api_request *request, const char *parameter)
{
    const char *value = api_request_parameter(request, parameter);
    return value != NULL && strcmp(value, "0") != 0 && strcmp(value, "false") != 0;
}

static void serve_events(const struct node_call *call)
{
    bool all = is_on(call->request, "all");
    node_events_subscribe(call->flows->events, call->request,
                          all ? NODE_WATCH_ALL : NODE_WATCH_PLAIN,
                          all && is_on(call->request, "brief"));
}

const struct node_action node_action_events = {.no_vm = true, .run = serve_events};
