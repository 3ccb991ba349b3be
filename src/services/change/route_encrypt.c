// SPDX-License-Identifier: ISC
/* The routes that encrypt an existing VM. GET checks whether that is possible, and POST starts
 * it. */

#include <string.h>

#include "lib/base/step.h"
#include "node/api/action.h"
#include "node/keys/keys.h"
#include "node/vms/own_vms.h"
#include "services/change/encrypt_task.h"
#include "services/replica/replicas.h"
#include "services/replica/target_rewind.h"
#include "vm/host/operations/vm_conversion.h"

struct arguments {
    uint32_t grace_seconds;
    bool new_key, sealed;
};

static enum ppn_error fail_unsealed(const struct node_call *call, struct ppn_failure *failure)
{
    struct node_member member;
    for (uint32_t cursor = 0; node_member_next(call->flows->pool, &cursor, &member);) {
        if (node_keys_sealed(call->flows->keys, &member.id))
            return ppn_fail_with(failure, PPN_ERROR_CONFLICT,
                                 PPN_NEXT(MOVE, call->vm.info.config.name, member.name),
                                 "that machine is not sealed. First run: {next}");
    }
    return ppn_fail_with(
        failure, PPN_ERROR_CONFLICT, PPN_NEXT(SHOW_SEALING),
        "that machine is not sealed, and no sealed machine is running; {next} shows why");
}

/* Returns false if it answered the request with an error. */
static bool check(const struct node_call *call, const struct arguments *request,
                  struct vm_conversion_plan *plan)
{
    const struct ppn_vm_info *info = &call->vm.info;
    struct ppn_failure failure;
    if (!request->new_key &&
        (request->sealed ? ppn_config_sealed(&info->config) : info->config.demand.encrypted)) {
        api_reply_error(call->request, PPN_ERROR_CONFLICT,
                        "VM %s is already %s; --new-key gives it a new key", info->config.name,
                        request->sealed ? "sealed" : "encrypted");
        return false;
    }
    enum ppn_error error = request->sealed && !node_keys_sealed(call->flows->keys, NULL)
                               ? fail_unsealed(call, &failure)
                               : vm_conversion_check(node_own_vms_host(call->flows->own_vms),
                                                     &info->id, plan, &failure);
    if (error == PPN_OK)
        error = node_check_rented_pins(call->flows, info, true, &failure);
    if (error == PPN_OK)
        return true;
    api_reply_with(call->request, failure.code, failure.advice, "VM %s cannot be %s on %s: %s",
                   info->config.name, request->sealed ? "sealed" : "encrypted",
                   call->flows->pool->name, failure.text);
    return false;
}

static bool is_set(const struct node_call *call, const char *parameter)
{
    const char *value = api_request_parameter(call->request, parameter);
    return value != NULL && strcmp(value, "1") == 0;
}

static void run_plan(const struct node_call *call)
{
    enum ppn_vm_state state = call->vm.info.status.state;
    struct vm_conversion_plan plan = {0};
    struct arguments request = {.new_key = is_set(call, "new_key"),
                                .sealed = is_set(call, "sealed")};
    if (check(call, &request, &plan))
        api_reply_json(call->request,
                       json_pack("{s:b, s:i, s:I, s:I}", "runs",
                                 state == PPN_VM_RUNNING || state == PPN_VM_STARTING, "snapshots",
                                 (int)plan.snapshots, "needed_bytes", (json_int_t)plan.needed_bytes,
                                 "free_bytes", (json_int_t)plan.free_bytes));
}

const struct node_action node_action_encrypt_plan = {.awaits_key = node_call_awaits_vm_key,
                                                     .run = run_plan};

static const struct api_field fields[] = {
    {API_NUMBER(struct arguments, grace_seconds, "grace_seconds", API_GRACE_SECONDS_MAX)},
    {API_BOOL(struct arguments, new_key, "new_key")},
    {API_BOOL(struct arguments, sealed, "sealed")},
    API_FIELDS_END};

static void run(const struct node_call *call)
{
    const struct node_flows *flows = call->flows;
    const struct arguments *arguments = call->arguments;
    struct vm_conversion_plan plan;
    struct ppn_node_id id;
    struct node_member target;
    char text[NODE_ENCRYPT_TEXT];
    if (!check(call, arguments, &plan))
        return;
    bool copied = node_replicas_target_node(flows->replicas, &call->vm.info.id, &id) &&
                  node_member_by_id(flows->pool, &id, &target);
    struct node_task_step first =
        node_encrypt_first_step(&call->vm.info, flows->pool->name, copied ? target.name : "",
                                arguments->grace_seconds, arguments->sealed, text);
    node_call_begin_task(call, &node_encrypt_kind, &first);
}

const struct node_action node_action_encrypt = {.task = true,
                                                .kind = &node_encrypt_kind,
                                                .arguments_size = sizeof(struct arguments),
                                                .fields = fields,
                                                .awaits_key = node_call_awaits_vm_key,
                                                .run = run};
