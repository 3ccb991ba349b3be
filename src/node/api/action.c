// SPDX-License-Identifier: ISC
#include "node/api/action.h"

#include <stdlib.h>
#include <string.h>

#include "node/api/find.h"
#include "node/api/remote.h"
#include "node/pool/too_old.h"
#include "node/vms/moved.h"
#include "vm/host/state/vm_keys.h"

enum { KEY_POLL_MS = 50 };

struct call {
    struct node_call shown; /* first member, so that its pointer can be cast back */
    const struct node_action *action;
};

enum ppn_error node_check_features(const struct node_pool *pool, const struct ppn_node_id *member,
                                   ppn_feature_set features, struct ppn_failure *failure)
{
    struct ppn_profile profile;
    char scratch[PPN_FINGERPRINT_TEXT];
    if (ppn_node_id_equal(member, &pool->identity.id))
        return PPN_OK;
    if (node_check_release(pool, member, failure) != PPN_OK)
        return PPN_ERROR_UNSUPPORTED;
    const char *name = node_member_name(pool, member, scratch);
    if (!node_profile_by_id(pool, member, &profile))
        return ppn_fail_with(
            failure, PPN_ERROR_UNREACHABLE, PPN_NEXT(LIST_NODES),
            "%s has not been heard from yet; try again when it is alive; see {next}", name);
    ppn_feature_set missing = features & ~profile.features;
    if (missing != 0)
        return ppn_fail_with(failure, PPN_ERROR_UNSUPPORTED, PPN_NEXT(UPGRADE),
                             "%s runs an older version of PPN, so it cannot %s: upgrade %s", name,
                             ppn_feature_text(missing), name);
    return PPN_OK;
}

void node_call_forward(const struct node_call *call, const struct ppn_node_id *member,
                       ppn_feature_set features)
{
    struct ppn_failure failure;
    if (node_check_features(call->flows->pool, member, features, &failure) != PPN_OK)
        api_reply_failure(call->request, &failure);
    else
        node_remote_forward(call->flows->remote, call->request, member);
}

bool node_call_changes_this_machine(const struct node_call *call, ppn_feature_set features)
{
    const struct node_pool *pool = call->flows->pool;
    struct node_member member;
    if (!node_serve_member(call->flows, call->request, &call->who, &member))
        return false;

    bool here = ppn_node_id_equal(&member.id, &pool->identity.id);
    if (!api_request_asker(call->request).local &&
        (!here || !node_member_operates(pool, &call->asker)))
        api_reply_with(call->request, PPN_ERROR_UNAUTHORIZED, PPN_NEXT(LIST_RIGHTS),
                       "only machines with the `operate` permission may do that on %s; see {next}",
                       pool->name);
    else if (here)
        return true;
    else if (features != 0)
        node_call_forward(call, &member.id, features);
    else
        node_remote_forward(call->flows->remote, call->request, &member.id);
    return false;
}

bool node_call_is_for_here(const struct node_call *call)
{
    const char *named = api_request_parameter(call->request, "node");
    struct ppn_failure failure;
    struct node_member member;
    struct api_who who;
    if (named == NULL || !api_request_asker(call->request).local)
        return true;
    if (api_who_parse(named, &who, &failure) != PPN_OK) {
        api_reply_failure(call->request, &failure);
        return false;
    }
    if (!node_serve_member(call->flows, call->request, &who, &member))
        return false;
    if (ppn_node_id_equal(&member.id, &call->flows->pool->identity.id))
        return true;
    node_call_forward(call, &member.id, 0);
    return false;
}

void *node_call_allocate(const struct node_call *call, size_t size)
{
    void *memory = calloc(1, size);
    if (memory == NULL)
        api_reply_error(call->request, PPN_ERROR_NO_MEMORY, "out of memory");
    return memory;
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

static enum ppn_error read_star(struct node_call *call, enum node_star star,
                                struct ppn_failure *failure)
{
    const char *text = api_request_segment(call->request, 0);
    if (star == NODE_STAR_VM)
        return api_vm_ref_parse(text, &call->ref, failure);
    if (star == NODE_STAR_NODE)
        return api_who_parse(text, &call->who, failure);
    if (star == NODE_STAR_IMAGE && !ppn_image_name_valid(text))
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "an image name must have 1 to %d characters from a-z, 0-9, '-' and '.'",
                        PPN_NAME_MAX);
    return PPN_OK;
}

enum ppn_error node_call_read(struct node_call *call, const struct node_action *action,
                              struct ppn_failure *failure)
{
    memset(call->arguments, 0, action->arguments_size);
    if (api_parameters_read(call->request, action->parameters, call->arguments, failure) != PPN_OK)
        return failure->code;
    struct api_fields fields = api_fields_open(
        action->raw_body ? ppn_slice(NULL, 0) : api_request_body_bytes(call->request), failure);
    json_decref(call->body);
    call->body = json_deep_copy(fields.object);
    if (fields.error == PPN_OK && call->body == NULL)
        fields.error = ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    if (action->task)
        api_field_id(&fields, &call->task);
    api_fields_read(&fields, action->fields, call->arguments);
    if (action->read != NULL && fields.error == PPN_OK)
        action->read(&fields, call->arguments);
    enum ppn_error error = api_fields_close(&fields);
    return error != PPN_OK ? error
                           : read_star(call, action->no_vm ? action->star : NODE_STAR_VM, failure);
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
    else if (call->action->no_vm || call->action->no_forward ||
             node_serve_is_here(shown->flows, shown->request,
                                api_request_segment(shown->request, 0), &shown->vm))
        call->action->run(shown);
    free_call(shown);
}

static void on_gone(void *context, struct api_request *)
{
    struct node_call *call = context;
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
    if (!api_request_set_body(shown->request, shown->body) ||
        node_call_read(shown, call->action, &failure) != PPN_OK) {
        node_call_fail(shown, &failure);
        return;
    }
    /* The VM may have changed, moved or been removed while `prepare` waited. */
    struct api_vm_ref ref = {.is_id = true, .id = shown->vm.info.id};
    (void)ppn_text_copy(ref.text, sizeof(ref.text), shown->vm.info.config.name);
    if (answer_repeated(call) ||
        (!call->action->no_vm && !node_serve_which(shown->flows, shown->request, &ref, &shown->vm)))
        free_call(shown);
    else
        run_or_forward(call);
}

/* Looks up the VM that the path names. Returns false if the request was answered or forwarded. */
static bool find_vm(struct call *call)
{
    struct node_call *shown = &call->shown;
    struct ppn_failure failure;
    bool local = api_request_asker(shown->request).local;
    if (!(local ? node_serve_which : node_serve_find)(shown->flows, shown->request, &shown->ref,
                                                      &shown->vm))
        return false;
    if ((!call->action->task ||
         node_check_features(shown->flows->pool, &shown->vm.node, 0, &failure) == PPN_OK) &&
        check_free(call, &failure) == PPN_OK)
        return true;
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
                         "only machines with the `operate` permission may do that; see {next}");
}

bool node_call_awaits_vm_key(const struct node_call *call)
{
    const struct ppn_vm_config *config = &call->vm.info.config;
    struct ppn_failure unused;

    return is_here(call) && config->demand.encrypted &&
           vm_keys_need(call->flows->host, &config->lock, NULL, &unused) == PPN_ERROR_BUSY;
}

static void serve(const struct node_flows *flows, struct api_request *request,
                  const struct node_action *action, struct ppn_instant key_until);

/* A request that waits for a key. It starts over, because its VM may change in the meantime. */
struct postponed {
    const struct node_flows *flows;
    struct api_request *request;
    const struct node_action *action;
    struct ppn_instant until;
    struct os_timer timer;
};

static void free_postponed(void *context, struct api_request *)
{
    struct postponed *postponed = context;

    os_timer_stop(&postponed->timer);
    free(postponed);
}

static void serve_postponed(void *context)
{
    struct postponed *postponed = context;

    api_request_watch(postponed->request, &(struct api_watch){});
    serve(postponed->flows, postponed->request, postponed->action, postponed->until);
    free_postponed(postponed, NULL);
}

static void postpone(const struct call *call, struct ppn_instant until)
{
    const struct node_call *shown = &call->shown;
    struct postponed *postponed = node_call_allocate(shown, sizeof(*postponed));
    if (postponed == NULL)
        return;

    *postponed = (struct postponed){
        .flows = shown->flows, .request = shown->request, .action = call->action, .until = until};
    os_timer_init(&postponed->timer, shown->flows->pool->loop, serve_postponed, postponed);
    os_timer_after(&postponed->timer, ppn_ms(KEY_POLL_MS));
    api_request_watch(shown->request,
                      &(struct api_watch){.context = postponed, .gone = free_postponed});
}

static void serve(const struct node_flows *flows, struct api_request *request,
                  const struct node_action *action, struct ppn_instant key_until)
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
    if (node_call_read(&call->shown, action, &failure) != PPN_OK ||
        check_asker(call, &failure) != PPN_OK) {
        node_call_fail(&call->shown, &failure);
    } else if (answer_repeated(call) || (!action->no_vm && !find_vm(call))) {
        free_call(&call->shown);
    } else if (action->awaits_key != NULL && !ppn_due(key_until, os_now(flows->pool->loop)) &&
               action->awaits_key(&call->shown)) {
        postpone(call, key_until);
        free_call(&call->shown);
    } else if (asker.local && action->prepare != NULL) {
        api_request_watch(request, &(struct api_watch){.context = &call->shown, .gone = on_gone});
        action->prepare(&call->shown);
    } else {
        run_or_forward(call);
    }
}

void node_serve_action(const struct node_flows *flows, struct api_request *request,
                       const struct node_action *action)
{
    serve(flows, request, action,
          ppn_after(os_now(flows->pool->loop), ppn_seconds(NODE_CALL_KEY_S)));
}

void node_serve_stored(void *context, const struct ppn_failure *failure)
{
    if (failure != NULL)
        api_reply_failure(context, failure);
    else
        api_reply_json(context, json_object());
}

void node_serve_begun(void *context, struct node_task *task, const struct ppn_failure *failure)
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
    if (node_task_begin(flows->tasks, task, node_serve_begun, request, &failure) != PPN_OK)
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
