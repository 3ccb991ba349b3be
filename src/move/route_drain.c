// SPDX-License-Identifier: ISC
#include <string.h>

#include "base/name.h"
#include "move/drain.h"
#include "node/api/action.h"
#include "node/api/find.h"

/* What the asker allows: for all VMs, or for those listed. */
struct consent {
    bool all;
    uint32_t count;
    char vms[PPN_VMS_MAX][PPN_UUID_TEXT];
};

struct arguments {
    struct consent restart, rented;
};

static void read_list(struct api_fields *fields, const char *key, struct consent *consent)
{
    struct ppn_request_id id;
    json_t *list = api_field_take(fields, key);
    bool valid = list == NULL || (json_is_array(list) && json_array_size(list) <= PPN_VMS_MAX);
    for (size_t i = 0; valid && i < json_array_size(list); i++) {
        const char *text = json_string_value(json_array_get(list, i));
        valid = text != NULL && ppn_request_id_parse(text, &id) == PPN_OK;
        if (valid)
            ppn_request_id_text(&id, consent->vms[consent->count++]);
    }
    if (!valid)
        api_fields_fail(fields, "\"%s\" must be a list of at most %d ids of VMs", key, PPN_VMS_MAX);
    json_decref(list);
}

static const struct api_field drain_fields[] = {
    {API_BOOL(struct arguments, restart.all, "allow_restart")},
    {API_BOOL(struct arguments, rented.all, "allow_rented")},
    API_FIELDS_END};

static void read_drain(struct api_fields *fields, void *context)
{
    struct arguments *arguments = context;
    read_list(fields, "restart_vms", &arguments->restart);
    read_list(fields, "rented_vms", &arguments->rented);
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
        return ppn_fail(failure, PPN_ERROR_UNAUTHORIZED,
                        "only machines with the right `operate` may drain one; see ppn rights");
    if (!ppn_node_id_equal(&member->id, &pool->identity.id) &&
        !node_member_may_hear(pool, &member->id))
        return ppn_fail(failure, PPN_ERROR_UNREACHABLE,
                        "%s has the disks of its VMs and does not answer: see ppn why %s", name,
                        name);
    for (const struct node_task *task = NULL;
         (task = node_tasks_next(flows->tasks, task)) != NULL;) {
        if (!node_task_finished(task) && strcmp(node_task_subject(task), name) == 0 &&
            strcmp(node_task_kind_name(task), node_drain_kind.name) == 0)
            return ppn_fail(failure, PPN_ERROR_CONFLICT,
                            "%s is being drained already: see ppn tasks wait %s", name, name);
    }
    return node_check_features(pool, &member->id, PPN_FEATURE_MOVE, failure);
}

static void run_drain(const struct node_call *call)
{
    const struct arguments *arguments = call->arguments;
    struct ppn_failure failure;
    struct node_member member;
    struct api_who who;
    if (api_who_parse(api_request_segment(call->request, 0), &who, &failure) != PPN_OK) {
        api_reply_failure(call->request, &failure);
        return;
    }
    if (!node_serve_member(call->flows, call->request, &who, &member))
        return;
    if (check(call->flows, &member, &failure) != PPN_OK) {
        api_reply_failure(call->request, &failure);
        return;
    }
    node_serve_begin_task(
        call->flows, call->request,
        &(struct node_task_request){
            .id = call->task,
            .kind = &node_drain_kind,
            .subject = member.name,
            .asker = call->asker,
            .step = node_drain_first_step(&member.id, consent_json(&arguments->restart),
                                          consent_json(&arguments->rented))});
}

const struct node_action node_action_drain = {.no_vm = true,
                                              .task = true,
                                              .kind = &node_drain_kind,
                                              .arguments_size = sizeof(struct arguments),
                                              .fields = drain_fields,
                                              .read = read_drain,
                                              .run = run_drain};
