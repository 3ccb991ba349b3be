// SPDX-License-Identifier: ISC
#include "daemon/action_table.h"
#include "daemon/node.h"
#include "daemon/serve.h"
#include "node/api/remote.h"
#include "services/devices/api/page.h"
#include "services/events/event_poller.h"
#include "services/events/events.h"
#include "services/history/history.h"
#include "services/history/history_requests.h"

enum ppn_error node_open_api(struct node *node, struct ppn_failure *failure)
{
    struct node_flows *flows = &node->flows;
    flows->events = node_events_open(flows);
    flows->remote = node_remote_open(flows);
    if (flows->events == NULL || flows->remote == NULL)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    flows->history = node_history_open(flows);
    flows->requests = node_requests_open(flows);
    flows->poller = node_event_poller_open(flows);
    if (flows->history == NULL || flows->requests == NULL || flows->poller == NULL)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    enum ppn_error error = node_serve_open(flows, node_action_serve, &node->serve, failure);
    if (error != PPN_OK)
        return error;
    flows->page = node_page_open(flows);
    return flows->page != NULL ? PPN_OK : ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
}

void node_close_api(struct node *node)
{
    struct node_flows *flows = &node->flows;
    node_requests_close(flows->requests);
    flows->requests = NULL;
    node_page_close(flows->page);
    flows->page = NULL;
    node_serve_close(node->serve);
    node_remote_close(flows->remote);
    node_event_poller_close(flows->poller);
    flows->poller = NULL;
    node_history_close(flows->history);
    flows->history = NULL;
}
