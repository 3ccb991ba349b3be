// SPDX-License-Identifier: ISC
#include "failover/leases.h"
#include "node/api/action.h"
#include "replica/reply.h"

static void run_thaw(const struct node_call *call)
{
    struct ppn_failure failure = {0};
    if (node_leases_thaw(call->flows->leases, &call->vm.info, &failure) == PPN_OK)
        node_serve_outcome(call->flows, call->request, &call->vm, PPN_OK, NULL);
    else
        api_reply_with(call->request, failure.code, failure.advice, "%s", failure.text);
}

/* This is allowed while a task holds the VM, because that task cannot end before the thaw. */
const struct node_action node_action_thaw = {
    .feature = PPN_FEATURE_LEASES, .while_held = true, .run = run_thaw};
