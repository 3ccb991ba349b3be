// SPDX-License-Identifier: ISC
/* The routes that encrypt an existing VM: GET checks whether that can work, and POST begins it. */

#include "change/encrypt_task.h"
#include "node/api/action.h"
#include "node/vms/own_vms.h"
#include "replica/replicas.h"
#include "vm/host/vm_conversion.h"

struct arguments {
    uint32_t grace_seconds;
};

/* Returns false if it answered the request with an error. */
static bool check(const struct node_call *call, struct vm_conversion_plan *plan)
{
    const struct ppn_vm_info *info = &call->vm.info;
    struct ppn_failure failure;
    if (info->config.demand.encrypted) {
        api_reply_error(call->request, PPN_ERROR_CONFLICT, "VM %s is encrypted already",
                        info->config.name);
        return false;
    }
    if (vm_conversion_check(node_own_vms_host(call->flows->own_vms), &info->id, plan, &failure) ==
        PPN_OK)
        return true;
    api_reply_error(call->request, failure.code, "VM %s cannot be encrypted on %s: %s",
                    info->config.name, call->flows->pool->name, failure.text);
    return false;
}

static void run_plan(const struct node_call *call)
{
    enum ppn_vm_state state = call->vm.info.status.state;
    struct vm_conversion_plan plan;
    if (check(call, &plan))
        api_reply_json(call->request,
                       json_pack("{s:b, s:i, s:I, s:I}", "runs",
                                 state == PPN_VM_RUNNING || state == PPN_VM_STARTING, "snapshots",
                                 (int)plan.snapshots, "needed_bytes", (json_int_t)plan.needed_bytes,
                                 "free_bytes", (json_int_t)plan.free_bytes));
}

const struct node_action node_action_encrypt_plan = {.feature = PPN_FEATURE_ENCRYPTION,
                                                     .run = run_plan};

static const struct api_field grace_fields[] = {
    {API_NUMBER(struct arguments, grace_seconds, "grace_seconds", API_GRACE_SECONDS_MAX)},
    API_FIELDS_END};

static void run(const struct node_call *call)
{
    const struct node_flows *flows = call->flows;
    const struct arguments *arguments = call->arguments;
    struct vm_conversion_plan plan;
    struct ppn_node_id id;
    struct node_member holder;
    char text[NODE_ENCRYPT_TEXT];
    if (!check(call, &plan))
        return;
    bool copied = node_replicas_holder(flows->replicas, &call->vm.info.id, &id) &&
                  node_member_by_id(flows->pool, &id, &holder);
    struct node_task_step first =
        node_encrypt_first_step(&call->vm.info, flows->pool->name, copied ? holder.name : "",
                                arguments->grace_seconds, text);
    node_call_begin_task(call, &node_encrypt_kind, &first);
}

const struct node_action node_action_encrypt = {.feature = PPN_FEATURE_ENCRYPTION,
                                                .task = true,
                                                .kind = &node_encrypt_kind,
                                                .arguments_size = sizeof(struct arguments),
                                                .fields = grace_fields,
                                                .run = run};
