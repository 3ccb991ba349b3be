// SPDX-License-Identifier: ISC
/* /v1/nodes/NODE/router. POST accepts the router that the machine is behind now, and DELETE refuses
 * it. The machine itself decides, because no other one knows its routers. */

#include "node/api/action.h"
#include "node/api/find.h"
#include "services/address/routers.h"

static void decide(const struct node_call *call, bool accept)
{
    struct node_member member;
    if (!node_serve_member(call->flows, call->request, &call->who, &member))
        return;

    if ((member.rights & PPN_RIGHT_RENTED) != 0) {
        api_reply_error(call->request, PPN_ERROR_CONFLICT,
                        "%s is rented, so PPN does not check its router", member.name);
    } else if (node_call_changes_this_machine(call, PPN_FEATURE_ROUTERS)) {
        node_routers_decide(call->flows->routers, accept);
        api_reply_done(call->request, accept ? "the router is accepted" : "the router is refused");
    }
}

static void accept_router(const struct node_call *call)
{
    decide(call, true);
}

static void refuse_router(const struct node_call *call)
{
    decide(call, false);
}

const struct node_action node_action_accept_router = {
    .no_vm = true, .star = NODE_STAR_NODE, .run = accept_router};
const struct node_action node_action_refuse_router = {
    .no_vm = true, .star = NODE_STAR_NODE, .run = refuse_router};
