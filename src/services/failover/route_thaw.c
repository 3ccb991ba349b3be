// SPDX-License-Identifier: ISC
#include "api/api_backend.h"
#include "api/api_json.h"
#include "node/api/action.h"
#include "node/api/vm_view.h"
#include "services/failover/leases.h"
#include "services/replica/replicas.h"
#include "services/replica/reply.h"
#include "vm/host/vm_host.h"

static void reply_with_warning(const struct node_call *call, const struct ppn_failure *warning)
{
    struct node_vm_view_buffer buffer;
    struct api_vm_view view;
    struct node_vm vm = call->vm;
    (void)vm_host_find(call->flows->host, &vm.info.id, &vm.info);
    node_view_vm(call->flows, &vm, &buffer, &view);
    json_t *answer = json_pack("{so}", "vm", api_json_vm(&view));
    node_replicas_warn(answer, warning);
    api_reply_json(call->request, answer);
}

static void run_thaw(const struct node_call *call)
{
    struct ppn_failure failure = {0}, warning = {0};
    if (node_leases_thaw(call->flows->leases, &call->vm.info, &warning, &failure) != PPN_OK)
        api_reply_with(call->request, failure.code, failure.advice, "%s", failure.text);
    else if (warning.code != PPN_OK)
        reply_with_warning(call, &warning);
    else
        node_serve_outcome(call->flows, call->request, &call->vm, PPN_OK, NULL);
}

/* This is allowed while a task holds the VM, because that task cannot end before the thaw. */
const struct node_action node_action_thaw = {.while_held = true, .run = run_thaw};
