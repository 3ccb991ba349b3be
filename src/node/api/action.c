// SPDX-License-Identifier: ISC
#include "node/api/action.h"

#include <stdlib.h>
#include <string.h>

#include "base/step.h"
#include "node/api/find.h"
#include "node/vms/moved.h"

struct call {
    struct node_call shown; /* first member, so that its pointer can be cast back */
    const struct node_action *action;
};

enum ppn_error node_check_features(const struct node_pool *pool, const struct ppn_node_id *member,
                                   uint64_t features, struct ppn_failure *failure)
{
    struct ppn_profile profile;
    char scratch[PPN_FINGERPRINT_TEXT];
    if (features == 0 || ppn_node_id_equal(member, &pool->identity.id))
        return PPN_OK;
    const char *name = node_member_name(pool, member, scratch);
    if (!node_profile_by_id(pool, member, &profile))
        return ppn_fail_with(failure, PPN_ERROR_UNREACHABLE, PPN_NEXT(LIST_NODES),
                             "%s was not heard yet; try again when {next} shows it alive", name);
    uint64_t missing = features & ~profile.features;
    if (missing != 0)
        return ppn_fail(failure, PPN_ERROR_UNSUPPORTED,
                        "%s runs an older version of PPN, so it cannot %s: upgrade %s", name,
                        ppn_feature_text(missing), name);
    return PPN_OK;
}

static void free_call(struct node_call *call)
{
    json_decref(call->body);
    free(call->arguments);
    free(call);
}

void node_call_fail(struct node_call *call, const struct ppn_failure *failure)
{
    if (call->request != NULL)
        api_reply_failure(call->request, failure);
    free_call(call);
}

static void read_task_id(struct api_fields *fields, struct ppn_request_id *id)
{
    static const struct ppn_request_id zero;
    char text[PPN_UUID_TEXT] = "";
    if (!api_fields_has(fields, "id"))
        api_fields_fail(fields, "field \"id\" is missing: choose a UUID (version 7) for this task, "
                                "so that sending it again is safe");
    api_field_text(fields, "id", text, sizeof(text));
    if (ppn_request_id_parse(text, id) != PPN_OK || ppn_request_id_equal(id, &zero))
        api_fields_fail(fields, "field \"id\" must be a UUID");
}

static enum ppn_error read_body(struct call *call, struct ppn_failure *failure)
{
    const struct node_action *action = call->action;
    struct node_call *shown = &call->shown;
    struct api_fields fields = api_fields_open(api_request_body_bytes(shown->request), failure);
    json_decref(shown->body);
    shown->body = json_deep_copy(fields.object);
    if (fields.error == PPN_OK && shown->body == NULL)
        fields.error = ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    memset(shown->arguments, 0, action->arguments_size);
    if (action->task)
        read_task_id(&fields, &shown->task);
    api_fields_read(&fields, action->fields, shown->arguments);
    if (action->read != NULL && fields.error == PPN_OK)
        action->read(&fields, shown->arguments);
    return api_fields_close(&fields);
}

void node_serve_task(struct api_request *request, const struct node_task *task)
{
    api_reply_json(request, json_pack("{s:o}", "task", node_task_json(task)));
}

/* Answers a retry with its first task. It runs before the VM lookup: the task may rename it. */
static bool answer_repeated(const struct call *call)
{
    const struct node_call *shown = &call->shown;
    const struct node_task_kind *kind = call->action->kind;
    const struct node_task *task =
        call->action->task ? node_tasks_find(shown->flows->tasks, &shown->task) : NULL;
    if (task == NULL)
        return false;
    if (ppn_node_id_equal(node_task_asker(task), &shown->asker) &&
        (kind == NULL || strcmp(kind->name, node_task_kind_name(task)) == 0))
        node_serve_task(shown->request, task);
    else
        api_reply_error(shown->request, PPN_ERROR_CONFLICT, NODE_TASK_ID_TAKEN);
    return true;
}

static bool is_here(const struct node_call *call)
{
    return ppn_node_id_equal(&call->vm.node, &call->flows->pool->identity.id);
}

static enum ppn_error check_free(const struct call *call, struct ppn_failure *failure)
{
    if (call->action->while_held || call->action->no_vm || !is_here(&call->shown))
        return PPN_OK;
    if (call->action->task &&
        node_moved_check_claimed(call->shown.flows->moved, &call->shown.vm.info, failure) != PPN_OK)
        return failure->code;
    return node_tasks_check_free(call->shown.flows->tasks, &call->shown.vm.info.id, failure);
}

static void run_or_forward(struct call *call)
{
    struct node_call *shown = &call->shown;
    struct ppn_failure failure;
    if (check_free(call, &failure) != PPN_OK)
        api_reply_failure(shown->request, &failure);
    else if (call->action->no_vm ||
             node_serve_is_here(shown->flows, shown->request,
                                api_request_segment(shown->request, 0), &shown->vm))
        call->action->run(shown);
    free_call(shown);
}

static void on_gone(void *context, struct api_request *request)
{
    struct node_call *call = context;
    (void)request;
    call->request = NULL;
}

void node_call_proceed(struct node_call *shown)
{
    struct call *call = (struct call *)shown;
    struct ppn_failure failure = {.code = PPN_ERROR_NO_MEMORY, .text = "out of memory"};
    if (shown->request == NULL) {
        free_call(shown);
        return;
    }
    api_request_watch(shown->request, &(struct api_watch){.context = NULL});
    if (!api_request_set_body(shown->request, shown->body) || read_body(call, &failure) != PPN_OK) {
        node_call_fail(shown, &failure);
        return;
    }
    /* The VM may have changed, moved or gone while `prepare` waited. */
    struct api_vm_ref ref = {.is_id = true, .id = shown->vm.info.id};
    (void)ppn_text_copy(ref.text, sizeof(ref.text), shown->vm.info.config.name);
    if (answer_repeated(call) ||
        (!call->action->no_vm && !node_serve_which(shown->flows, shown->request, &ref, &shown->vm)))
        free_call(shown);
    else
        run_or_forward(call);
}

/* Looks up the VM that the path names. False: the request was answered or forwarded. */
static bool find_vm(struct call *call)
{
    struct node_call *shown = &call->shown;
    struct ppn_failure failure;
    struct api_vm_ref ref;
    bool local = api_request_asker(shown->request).local;
    if (api_vm_ref_parse(api_request_segment(shown->request, 0), &ref, &failure) == PPN_OK) {
        if (!(local ? node_serve_which : node_serve_find)(shown->flows, shown->request, &ref,
                                                          &shown->vm))
            return false;
        if (node_check_features(shown->flows->pool, &shown->vm.node, call->action->feature,
                                &failure) == PPN_OK &&
            check_free(call, &failure) == PPN_OK)
            return true;
    }
    api_reply_failure(shown->request, &failure);
    return false;
}

static enum ppn_error check_asker(const struct call *call, struct ppn_failure *failure)
{
    const struct node_pool *pool = call->shown.flows->pool;
    if (api_request_route(call->shown.request)->scope != API_SCOPE_OPERATORS ||
        node_member_operates(pool, &call->shown.asker))
        return PPN_OK;
    return ppn_fail_with(failure, PPN_ERROR_UNAUTHORIZED, PPN_NEXT(LIST_RIGHTS),
                         "only machines with the right `operate` may do that; see {next}");
}

void node_serve_action(const struct node_flows *flows, struct api_request *request,
                       const struct node_action *action)
{
    struct api_asker asker = api_request_asker(request);
    struct ppn_failure failure;
    struct call *call = calloc(1, sizeof(*call));
    void *arguments = calloc(1, action->arguments_size + 1);
    if (call == NULL || arguments == NULL) {
        free(call);
        free(arguments);
        api_reply_error(request, PPN_ERROR_NO_MEMORY, "out of memory");
        return;
    }
    call->action = action;
    call->shown.flows = flows;
    call->shown.request = request;
    call->shown.asker = asker.local ? flows->pool->identity.id : asker.member;
    call->shown.arguments = arguments;
    if (read_body(call, &failure) != PPN_OK || check_asker(call, &failure) != PPN_OK) {
        node_call_fail(&call->shown, &failure);
    } else if (answer_repeated(call) || (!action->no_vm && !find_vm(call))) {
        free_call(&call->shown);
    } else if (asker.local && action->prepare != NULL) {
        api_request_watch(request, &(struct api_watch){.context = &call->shown, .gone = on_gone});
        action->prepare(&call->shown);
    } else {
        run_or_forward(call);
    }
}

static void on_begun(void *context, struct node_task *task, const struct ppn_failure *failure)
{
    if (failure != NULL)
        api_reply_failure(context, failure);
    else
        node_serve_task(context, task);
}

void node_serve_begin_task(const struct node_flows *flows, struct api_request *request,
                           const struct node_task_request *task)
{
    struct ppn_failure failure;
    /* Without a watch the request lives until it is answered. */
    api_request_watch(request, &(struct api_watch){.context = NULL});
    if (node_task_begin(flows->tasks, task, on_begun, request, &failure) != PPN_OK)
        api_reply_failure(request, &failure);
}

void node_call_begin_task(const struct node_call *call, const struct node_task_kind *kind,
                          const struct node_task_step *first)
{
    struct node_task_request task = {.id = call->task,
                                     .kind = kind,
                                     .vm = call->vm.info.id,
                                     .subject = call->vm.info.config.name,
                                     .asker = call->asker,
                                     .step = *first};
    node_serve_begin_task(call->flows, call->request, &task);
}
