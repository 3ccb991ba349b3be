// SPDX-License-Identifier: ISC
#include <string.h>

#include "lib/base/step.h"
#include "node/api/action.h"
#include "node/api/find.h"
#include "node/pool/shared_settings.h"
#include "services/move/drain.h"
#include "services/move/reboot_host.h"

/* What the user allows, either for all VMs or for those listed. */
struct consent {
    bool all;
    uint32_t count;
    char vms[PPN_VMS_MAX][PPN_UUID_TEXT];
};

struct arguments {
    struct consent restart, rented, usb_loss, shutdown;
    char boot_id[PPN_UUID_TEXT];
};

static void read_list(struct api_fields *fields, const char *key, struct consent *consent)
{
    struct ppn_request_id id;
    json_auto_t *list = api_field_take(fields, key);
    bool valid = list == NULL || (json_is_array(list) && json_array_size(list) <= PPN_VMS_MAX);
    for (size_t i = 0; valid && i < json_array_size(list); i++) {
        const char *text = json_string_value(json_array_get(list, i));
        valid = text != NULL && ppn_request_id_parse(text, &id) == PPN_OK;
        if (valid)
            ppn_request_id_text(&id, consent->vms[consent->count++]);
    }
    if (!valid)
        api_fields_fail(fields, "\"%s\" must be a list of at most %d ids of VMs", key, PPN_VMS_MAX);
}

static const struct api_field drain_fields[] = {
    {API_BOOL(struct arguments, restart.all, "allow_restart")},
    {API_BOOL(struct arguments, rented.all, "allow_rented")},
    {API_BOOL(struct arguments, usb_loss.all, "allow_usb_loss")},
    API_FIELDS_END};

static void read_drain(struct api_fields *fields, void *context)
{
    struct arguments *arguments = context;
    read_list(fields, "restart_vms", &arguments->restart);
    read_list(fields, "rented_vms", &arguments->rented);
    read_list(fields, "usb_loss_vms", &arguments->usb_loss);
}

static json_t *consent_json(const struct consent *consent)
{
    json_t *allowed = consent->all ? json_true() : json_array();
    for (uint32_t i = 0; i < consent->count && json_is_array(allowed); i++)
        (void)json_array_append_new(allowed, json_string(consent->vms[i]));
    return allowed;
}

static enum ppn_error check(const struct node_flows *flows, const struct node_member *member,
                            struct ppn_failure *failure)
{
    const struct node_pool *pool = flows->pool;
    const char *name = member->name;
    if (!node_member_operates(pool, &pool->identity.id))
        return ppn_fail_with(
            failure, PPN_ERROR_UNAUTHORIZED, PPN_NEXT(LIST_RIGHTS),
            "only machines with the `operate` permission may drain a machine; see {next}");
    if (!ppn_node_id_equal(&member->id, &pool->identity.id) &&
        !node_member_may_hear(pool, &member->id))
        return ppn_fail_with(failure, PPN_ERROR_UNREACHABLE, PPN_NEXT(WHY, name),
                             "%s does not answer, and its VMs' disks are on it: see {next}", name);
    for (const struct node_task *task = NULL;
         (task = node_tasks_next(flows->tasks, task)) != NULL;) {
        bool drains = strcmp(node_task_kind_name(task), node_drain_kind.name) == 0;
        if (!node_task_finished(task) && strcmp(node_task_subject(task), name) == 0 &&
            (drains || strcmp(node_task_kind_name(task), node_reboot_kind.name) == 0))
            return ppn_fail_with(failure, PPN_ERROR_CONFLICT, PPN_NEXT(WAIT_TASK, name),
                                 "%s is already being %s: see {next}", name,
                                 drains ? "drained" : "rebooted");
    }
    return node_check_features(pool, &member->id, 0, failure);
}

/* Finds the machine that the path names. Returns false if it has answered the request with an
 * error. */
static bool may_begin(const struct node_call *call, struct node_member *member)
{
    struct ppn_failure failure;
    if (!node_serve_path_member(call->flows, call->request, member))
        return false;
    if (check(call->flows, member, &failure) == PPN_OK)
        return true;
    api_reply_failure(call->request, &failure);
    return false;
}

static void run_drain(const struct node_call *call)
{
    const struct arguments *arguments = call->arguments;
    struct node_member member;
    if (!may_begin(call, &member))
        return;
    node_serve_begin_task(
        call->flows, call->request,
        &(struct node_task_request){
            .id = call->task,
            .kind = &node_drain_kind,
            .subject = member.name,
            .asker = call->asker,
            .step = node_drain_first_step(&member.id, consent_json(&arguments->restart),
                                          consent_json(&arguments->rented),
                                          consent_json(&arguments->usb_loss))});
}

const struct node_action node_action_drain = {.no_vm = true,
                                              .task = true,
                                              .kind = &node_drain_kind,
                                              .arguments_size = sizeof(struct arguments),
                                              .fields = drain_fields,
                                              .read = read_drain,
                                              .run = run_drain};

static void read_shutdown(struct api_fields *fields, void *context)
{
    struct arguments *arguments = context;
    api_field_bool(fields, "allow_shutdown", &arguments->shutdown.all);
    read_list(fields, "shutdown_vms", &arguments->shutdown);
}

static void run_reboot(const struct node_call *call)
{
    const struct arguments *arguments = call->arguments;
    struct node_member member;
    if (!may_begin(call, &member))
        return;
    node_serve_begin_task(
        call->flows, call->request,
        &(struct node_task_request){
            .id = call->task,
            .kind = &node_reboot_kind,
            .subject = member.name,
            .asker = call->asker,
            .step = node_reboot_first_step(&member.id, consent_json(&arguments->shutdown))});
}

const struct node_action node_action_reboot = {.no_vm = true,
                                               .task = true,
                                               .kind = &node_reboot_kind,
                                               .arguments_size = sizeof(struct arguments),
                                               .read = read_shutdown,
                                               .run = run_reboot};

static const struct api_field host_fields[] = {{API_TEXT(struct arguments, boot_id, "boot_id")},
                                               API_FIELDS_END};

static void run_host_reboot(const struct node_call *call)
{
    const struct arguments *arguments = call->arguments;
    const struct node_pool *pool = call->flows->pool;
    struct ppn_failure failure;
    if (!api_request_asker(call->request).local && !node_shared_trusted(pool, &call->asker)) {
        api_reply_with(
            call->request, PPN_ERROR_UNAUTHORIZED, PPN_NEXT(LIST_RIGHTS),
            "only your own machines with the `operate` permission may reboot %s; see {next}",
            pool->name);
        return;
    }
    json_t *consent = consent_json(&arguments->shutdown);
    json_t *answer = node_reboot_host(call->flows, arguments->boot_id, consent, &failure);
    json_decref(consent);
    if (answer != NULL)
        api_reply_json(call->request, answer);
    else
        api_reply_failure(call->request, &failure);
}

const struct node_action node_action_host_reboot = {.no_vm = true,
                                                    .arguments_size = sizeof(struct arguments),
                                                    .fields = host_fields,
                                                    .read = read_shutdown,
                                                    .run = run_host_reboot};
