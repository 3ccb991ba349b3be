// SPDX-License-Identifier: ISC
/* The routes that replace this machine's WireGuard key, and that take it out of the mesh. */

#include "node/api/action.h"
#include "node/membership/gossip.h"
#include "node/membership/rekey.h"
#include "node/mesh/mesh.h"
#include "node/pool/flows.h"
#include "node/pool/pool.h"

enum { LEAVE_MS = 300 /* the answer goes out before the daemon ends */ };

static void on_rekeyed(void *context, const struct ppn_failure *failure)
{
    if (failure != NULL)
        api_reply_failure(context, failure);
    else
        api_reply_done(context, "this node has a new WireGuard key; its sessions are restarting");
}

static void serve_rekey(const struct node_call *call)
{
    const struct node_flows *flows = call->flows;
    node_rekey_begin(flows->rekey, on_rekeyed, call->request);
}

const struct node_action node_action_rekey = {.no_vm = true, .run = serve_rekey};

static void stop_soon(void *context)
{
    const struct node_pool *pool = context;
    os_loop_stop(pool->loop);
}

static void serve_leave(const struct node_call *call)
{
    static struct os_timer end; /* of this process */
    const struct node_flows *flows = call->flows;
    if (flows->pool->gossip == NULL) {
        api_reply_error(call->request, PPN_ERROR_CONFLICT, "this machine is not in a pool");
        return;
    }
    node_gossip_leave(flows->gossip);
    node_mesh_leave(flows->mesh);
    api_reply_done(call->request,
                   "this node left the pool and is stopping; start ppn-node to reconnect");
    os_timer_init(&end, flows->pool->loop, stop_soon, flows->pool);
    os_timer_after(&end, ppn_ms(LEAVE_MS));
}

const struct node_action node_action_leave = {.no_vm = true, .run = serve_leave};
