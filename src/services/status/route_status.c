// SPDX-License-Identifier: ISC
/* GET /v1/status and GET /v1/nodes. */

#include "node/api/action.h"
#include "node/membership/log_sync.h"
#include "node/pool/flows.h"
#include "node/pool/pool.h"
#include "services/status/views.h"

/* Views point into this buffer until they are written. */
static struct node_view_buffer view_buffer;

static void serve_status(const struct node_call *call)
{
    api_reply_json(call->request, node_view_status(call->flows, &view_buffer));
}

const struct node_action node_action_status = {.no_vm = true, .run = serve_status};

static void serve_nodes(const struct node_call *call)
{
    const struct node_flows *flows = call->flows;
    struct node_member member;
    uint32_t cursor = 0;
    api_list_begin(call->request, API_LIST_NODES);
    while (node_member_next(flows->pool, &cursor, &member)) {
        struct api_node_view view;
        if (!node_view_node(flows, &member.id, &view_buffer, &view))
            continue;
        view.revocation_pending = node_log_sync_pending(flows->log_sync, &member.id);
        api_list_add_node(call->request, &view);
    }
    api_list_end(call->request);
}

const struct node_action node_action_nodes = {.no_vm = true, .run = serve_nodes};
