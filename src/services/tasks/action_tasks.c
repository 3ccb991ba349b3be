// SPDX-License-Identifier: ISC
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/api/action.h"
#include "node/api/remote.h"
#include "node/api/survey.h"
#include "node/pool/flows.h"
#include "node/pool/pool.h"
#include "node/vms/directory.h"

/* The routes that list, follow and cancel tasks. Each node knows only its own tasks, so it asks the
 * others for a local user. Another member gets only the tasks of this node. */

enum {
    FOLLOW_MS = 100,
    FOLLOW_FIRST_MS = 5, /* the interval grows from this, so that a short task is not delayed */
    LISTED_MAX = 20000   /* of the whole pool */
};

static bool may_see(const struct node_call *call, const struct node_task *task)
{
    const struct node_pool *pool = call->flows->pool;
    struct node_vm vm;
    return api_request_asker(call->request).local ||
           ppn_node_id_equal(node_task_asker(task), &call->asker) ||
           node_member_operates(pool, &call->asker) ||
           (node_vm_by_id(call->flows->directory, node_task_vm(task), &vm) == PPN_OK &&
            node_vm_allows(pool, &vm.info, &call->asker));
}

static bool is_set(const struct node_call *call, const char *parameter)
{
    const char *value = api_request_parameter(call->request, parameter);
    return value != NULL && strcmp(value, "0") != 0 && strcmp(value, "false") != 0;
}

enum destination { ANSWERED, HERE, ANYWHERE };

/* Forwards the request if its parameter "node" names another member. */
static enum destination find_destination(const struct node_call *call)
{
    const char *named = api_request_parameter(call->request, "node");
    struct ppn_node_id id;
    if (named == NULL)
        return api_request_asker(call->request).local ? ANYWHERE : HERE;
    /* This machine accepts its own id even while it is not a member. */
    if (ppn_unhex(named, id.bytes, sizeof(id.bytes)) == PPN_OK &&
        ppn_node_id_equal(&id, &call->flows->pool->identity.id))
        return HERE;
    return node_call_is_for_here(call) ? HERE : ANSWERED;
}

/* ---- asking all members ---- */

struct gathering {
    const struct node_flows *flows;
    struct api_request *request;
    struct node_survey *survey;
    json_t *tasks, *silent;
    struct ppn_node_id found; /* the member that has the requested task */
};

static void free_gathering(struct gathering *gathering)
{
    json_decref(gathering->tasks);
    json_decref(gathering->silent);
    free(gathering);
}

static void on_gathering_gone(void *context, struct api_request *)
{
    struct gathering *gathering = context;
    node_survey_cancel(gathering->survey);
    free_gathering(gathering);
}

/* Takes ownership of `tasks`. */
static void gather(const struct node_call *call, struct node_survey_config config, json_t *tasks)
{
    struct gathering *gathering = calloc(1, sizeof(*gathering));
    if (gathering != NULL) {
        *gathering = (struct gathering){
            .flows = call->flows, .request = call->request, .tasks = tasks, .silent = json_array()};
        config.flows = call->flows;
        config.context = gathering;
        gathering->survey = node_survey_begin(&config);
    }
    if (gathering != NULL && gathering->survey != NULL) {
        api_request_watch(call->request,
                          &(struct api_watch){.context = gathering, .gone = on_gathering_gone});
        return;
    }
    if (gathering != NULL)
        free_gathering(gathering);
    else
        json_decref(tasks);
    api_reply_error(call->request, PPN_ERROR_NO_MEMORY, "out of memory");
}

static void add_silent(struct gathering *gathering, const struct ppn_node_id *member)
{
    char scratch[PPN_FINGERPRINT_TEXT];
    const char *name = node_member_name(gathering->flows->pool, member, scratch);
    (void)json_array_append_new(gathering->silent, json_string(name));
}

/* ---- the list ---- */

static bool on_list(void *context, const struct ppn_node_id *member, json_t *answer)
{
    struct gathering *gathering = context;
    json_t *tasks = json_object_get(answer, "tasks");
    char scratch[PPN_FINGERPRINT_TEXT], id[PPN_HEX_MAX];
    const char *name = node_member_name(gathering->flows->pool, member, scratch);
    size_t count = json_array_size(tasks);
    if (!json_is_array(tasks) || count > NODE_TASKS_UNFINISHED_MAX + NODE_TASKS_HISTORY_MAX ||
        json_array_size(gathering->tasks) + count > LISTED_MAX) {
        add_silent(gathering, member);
        return true;
    }
    ppn_hex(member->bytes, sizeof(member->bytes), id);
    for (size_t i = 0; i < count; i++) {
        /* its field "node" is overwritten, as it may be forged */
        json_t *task = json_array_get(tasks, i);
        if (json_object_set_new(task, "node", json_string(name)) == 0 &&
            json_object_set_new(task, "node_id", json_string(id)) == 0)
            (void)json_array_append(gathering->tasks, task);
    }
    return true;
}

static void on_listed(void *context)
{
    struct gathering *gathering = context;
    api_reply_json(gathering->request,
                   json_pack("{s:O, s:O}", "tasks", gathering->tasks, "silent", gathering->silent));
    free_gathering(gathering);
}

static void run_list(const struct node_call *call)
{
    const struct node_tasks *own = call->flows->tasks;
    bool unfinished = is_set(call, "unfinished");
    enum destination destination = find_destination(call);
    if (destination == ANSWERED)
        return;
    json_t *tasks = json_array();
    for (const struct node_task *task = NULL; (task = node_tasks_next(own, task)) != NULL;) {
        if (may_see(call, task) && !(unfinished && node_task_finished(task)))
            (void)json_array_append_new(tasks, node_task_json(task));
    }
    if (destination == HERE)
        api_reply_json(call->request, json_pack("{s:o, s:[]}", "tasks", tasks, "silent"));
    else
        gather(call,
               (struct node_survey_config){.path = "/v1/tasks",
                                           .query = unfinished ? "unfinished=1" : "",
                                           .answered = on_list,
                                           .done = on_listed},
               tasks);
}

const struct node_action node_action_tasks = {.no_vm = true, .run = run_list};

/* ---- finding one ---- */

static bool on_search(void *context, const struct ppn_node_id *member, json_t *answer)
{
    struct gathering *gathering = context;
    if (json_object_get(answer, "task") != NULL) {
        gathering->found = *member;
        return false;
    }
    if (answer == NULL)
        add_silent(gathering, member);
    return true;
}

static void on_searched(void *context)
{
    struct gathering *gathering = context;
    struct api_request *request = gathering->request;
    size_t silent = json_array_size(gathering->silent);
    api_request_watch(request, &(struct api_watch){.context = NULL});
    if (!ppn_node_id_is_zero(&gathering->found))
        node_remote_forward(gathering->flows->remote, request, &gathering->found);
    else if (silent > 0)
        api_reply_error(request, PPN_ERROR_UNREACHABLE,
                        "no reachable machine has this task, and %s%s did not answer",
                        json_string_value(json_array_get(gathering->silent, 0)),
                        silent > 1 ? " and others" : "");
    else
        api_reply_with(request, PPN_ERROR_NOT_FOUND, PPN_NEXT(LIST_TASKS),
                       "there is no such task; see {next}");
    free_gathering(gathering);
}

/* Returns NULL if the request was answered, or forwarded to the task's node. */
static struct node_task *find_task(const struct node_call *call)
{
    const char *text = api_request_segment(call->request, 0);
    char path[sizeof("/v1/tasks/") + PPN_UUID_TEXT];
    struct ppn_request_id id;
    if (ppn_request_id_parse(text, &id) != PPN_OK) {
        api_reply_error(call->request, PPN_ERROR_INVALID, "the id of a task must be a UUID");
        return NULL;
    }
    enum destination destination = find_destination(call);
    if (destination == ANSWERED)
        return NULL;
    struct node_task *task = node_tasks_find(call->flows->tasks, &id);
    if (task != NULL && may_see(call, task))
        return task;
    (void)snprintf(path, sizeof(path), "/v1/tasks/%s", text);
    if (destination == HERE)
        api_reply_with(call->request, PPN_ERROR_NOT_FOUND, PPN_NEXT(LIST_TASKS),
                       "%s has no such task; see {next}", call->flows->pool->name);
    else
        gather(call,
               (struct node_survey_config){
                   .path = path, .query = "", .answered = on_search, .done = on_searched},
               NULL);
    return NULL;
}

/* ---- following ---- */

/* A follower polls its task, so a slow reader needs no queue and skips old progress. */
struct follower {
    const struct node_flows *flows;
    struct api_request *request;
    struct ppn_request_id id;
    bool sent;
    uint64_t revision;
    int64_t interval_ms;
    struct os_timer timer;
};

static void free_follower(void *context, struct api_request *)
{
    struct follower *follower = context;
    os_timer_stop(&follower->timer);
    free(follower);
}

static void send_news(void *context)
{
    struct follower *follower = context;
    struct api_request *request = follower->request;
    const struct node_task *task = node_tasks_find(follower->flows->tasks, &follower->id);
    if (task == NULL) {
        free_follower(follower, request);
        api_reply_error(request, PPN_ERROR_NOT_FOUND,
                        "the task has ended, and its record was deleted");
        return;
    }
    if (!follower->sent || follower->revision != node_task_revision(task)) {
        follower->revision = node_task_revision(task);
        follower->sent =
            api_stream_json(request, json_pack("{s:o}", "task", node_task_json(task))) == PPN_OK;
    }
    if (follower->sent && node_task_finished(task)) {
        free_follower(follower, request);
        api_stream_end(request);
        return;
    }
    os_timer_after(&follower->timer, ppn_ms(follower->interval_ms));
    if (follower->interval_ms < FOLLOW_MS)
        follower->interval_ms++;
}

static void follow(const struct node_call *call, const struct node_task *task)
{
    struct follower *follower = calloc(1, sizeof(*follower));
    if (follower == NULL) {
        api_reply_error(call->request, PPN_ERROR_NO_MEMORY, "out of memory");
        return;
    }
    *follower = (struct follower){.flows = call->flows,
                                  .request = call->request,
                                  .id = *node_task_id(task),
                                  .interval_ms = FOLLOW_FIRST_MS};
    os_timer_init(&follower->timer, call->flows->pool->loop, send_news, follower);
    api_request_watch(call->request,
                      &(struct api_watch){.context = follower, .gone = free_follower});
    send_news(follower);
}

static void run_show(const struct node_call *call)
{
    const struct node_task *task = find_task(call);
    if (task != NULL && is_set(call, "follow"))
        follow(call, task);
    else if (task != NULL)
        node_serve_task(call->request, task);
}

const struct node_action node_action_task = {.no_vm = true, .run = run_show};

/* ---- cancelling ---- */

static void run_cancel(const struct node_call *call)
{
    struct node_task *task = find_task(call);
    struct ppn_failure failure;
    if (task == NULL)
        return;
    if (!api_request_asker(call->request).local &&
        !ppn_node_id_equal(node_task_asker(task), &call->asker) &&
        !node_member_operates(call->flows->pool, &call->asker))
        api_reply_error(call->request, PPN_ERROR_UNAUTHORIZED,
                        "only the machine that asked for a task, or one with the `operate` "
                        "permission, may cancel it");
    else if (node_task_cancel(task, &failure) != PPN_OK)
        api_reply_failure(call->request, &failure);
    else
        node_serve_task(call->request, task);
}

const struct node_action node_action_task_cancel = {.no_vm = true, .run = run_cancel};
