// SPDX-License-Identifier: ISC

/* GET /v1/history. Each node stores only its own entries, so it collects those of the other nodes
 * for a local user. A member without `operate` sees only the requests that were made on it. */

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/api/action.h"
#include "node/api/survey.h"
#include "services/history/history.h"

enum { LIMIT_USUAL = 100, LIMIT_MAX = 500, QUERY_MAX = 160 };

struct reading {
    const struct node_flows *flows;
    struct api_request *request; /* NULL if the client has disconnected */
    struct node_history_filter filter;
    char subject[PPN_NAME_MAX + 1], node[PPN_NAME_MAX + 1];
    struct node_survey *survey;
    json_t *entries, *silent; /* entries newest first; names of silent members */
};

static void free_reading(struct reading *reading)
{
    json_decref(reading->entries);
    json_decref(reading->silent);
    free(reading);
}

static void on_gone(void *context, struct api_request *)
{
    struct reading *reading = context;
    reading->request = NULL;
    if (reading->survey != NULL) {
        node_survey_cancel(reading->survey);
        free_reading(reading);
    }
}

static void answer(void *context)
{
    struct reading *reading = context;
    api_reply_json(reading->request,
                   json_pack("{sO sO}", "history", reading->entries, "silent", reading->silent));
    free_reading(reading);
}

static int64_t time_at(const json_t *entries, size_t index)
{
    return json_integer_value(json_object_get(json_array_get(entries, index), "time_unix_ms"));
}

static bool on_answer(void *context, const struct ppn_node_id *member, json_t *said)
{
    struct reading *reading = context;
    const json_t *list = json_object_get(said, "history");
    const size_t limit = reading->filter.limit;
    char scratch[PPN_FINGERPRINT_TEXT];
    const char *name = node_member_name(reading->flows->pool, member, scratch);
    if (!json_is_array(list))
        (void)json_array_append_new(reading->silent, json_string(name));
    for (size_t i = 0; i < json_array_size(list) && i < limit; i++) {
        struct history_entry entry;
        size_t at = json_array_size(reading->entries);
        if (!history_entry_read(json_array_get(list, i), &entry) ||
            entry.unix_ms >= reading->filter.before_unix_ms)
            continue;
        while (at > 0 && time_at(reading->entries, at - 1) < entry.unix_ms)
            at--;
        if (at < limit)
            (void)json_array_insert_new(reading->entries, at,
                                        history_entry_json(&entry, member, name));
        (void)json_array_remove(reading->entries, limit);
    }
    return true;
}

static void on_written(void *context, enum ppn_error)
{
    struct reading *reading = context;
    const struct node_history_filter *filter = &reading->filter;
    char query[QUERY_MAX];
    if (reading->request == NULL) {
        free_reading(reading);
        return;
    }
    reading->entries = node_history_list(reading->flows->history, filter);
    reading->silent = json_array();
    (void)snprintf(query, sizeof(query), "limit=%u&before=%lld%s%s", filter->limit,
                   (long long)filter->before_unix_ms, filter->subject != NULL ? "&subject=" : "",
                   reading->subject);
    if (api_request_asker(reading->request).local)
        reading->survey = node_survey_begin(&(struct node_survey_config){.flows = reading->flows,
                                                                         .path = "/v1/history",
                                                                         .query = query,
                                                                         .context = reading,
                                                                         .answered = on_answer,
                                                                         .done = answer});
    if (reading->survey == NULL)
        answer(reading);
}

/* Leaves *value unchanged if the parameter is absent. */
static bool read_number(const struct api_request *request, const char *key, int64_t max,
                        int64_t *value)
{
    const char *text = api_request_parameter(request, key);
    char *end;
    if (text == NULL)
        return true;
    *value = strtoll(text, &end, 10);
    return end != text && *end == '\0' && *value >= 1 && *value <= max;
}

static enum ppn_error read_filter(const struct node_call *call, struct reading *reading,
                                  struct ppn_failure *failure)
{
    const struct node_pool *pool = call->flows->pool;
    const char *subject = api_request_parameter(call->request, "subject");
    struct node_history_filter *filter = &reading->filter;
    char scratch[PPN_FINGERPRINT_TEXT];
    int64_t limit = LIMIT_USUAL;
    filter->before_unix_ms = INT64_MAX;
    if (!read_number(call->request, "limit", LIMIT_MAX, &limit))
        return ppn_fail(failure, PPN_ERROR_INVALID, "\"limit\" must be a number from 1 to %d",
                        LIMIT_MAX);
    if (!read_number(call->request, "before", INT64_MAX, &filter->before_unix_ms))
        return ppn_fail(failure, PPN_ERROR_INVALID, "\"before\" must be a time in ms since 1970");
    if (subject != NULL && (subject[strspn(subject, "abcdefghijklmnopqrstuvwxyz0123456789-._")] ||
                            !ppn_text_copy(reading->subject, sizeof(reading->subject), subject)))
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "the subject must be the name of a VM, machine, image or device");
    filter->limit = (uint32_t)limit;
    filter->subject = subject != NULL ? reading->subject : NULL;
    if (!api_request_asker(call->request).local && !node_member_operates(pool, &call->asker)) {
        history_text(reading->node, sizeof(reading->node),
                     node_member_name(pool, &call->asker, scratch));
        filter->node = reading->node;
    }
    return PPN_OK;
}

static void run_history(const struct node_call *call)
{
    struct ppn_failure failure = {.code = PPN_ERROR_NO_MEMORY, .text = "out of memory"};
    struct store_batch nothing;
    struct reading *reading = calloc(1, sizeof(*reading));
    if (reading == NULL || read_filter(call, reading, &failure) != PPN_OK) {
        free(reading);
        api_reply_failure(call->request, &failure);
        return;
    }
    reading->flows = call->flows;
    reading->request = call->request;
    api_request_watch(call->request, &(struct api_watch){.context = reading, .gone = on_gone});
    /* Wait for an empty batch, so that the entry of the caller's last command is stored first. */
    store_batch_init(&nothing);
    store_commit(call->flows->pool->store, &nothing, on_written, reading);
}

const struct node_action node_action_history = {.no_vm = true, .run = run_history};

/* ---- POST /v1/tasks/ID/asker: the member that asked for a task names the user ---- */

static const struct api_field actor_fields[] = {{API_TEXT(struct api_actor, via, "via")},
                                                {API_TEXT(struct api_actor, who, "who")},
                                                API_FIELDS_END};

static void read_actor(struct api_fields *fields, void *arguments)
{
    const struct api_actor said = *(const struct api_actor *)arguments;
    if (!api_actor_read(said.via, said.who, arguments))
        api_fields_fail(fields, "\"via\" and \"who\" do not identify a user");
}

static void run_task_asker(const struct node_call *call)
{
    const struct node_task *task = NULL;
    struct ppn_request_id id;
    if (ppn_request_id_parse(api_request_segment(call->request, 0), &id) == PPN_OK)
        task = node_tasks_find(call->flows->tasks, &id);
    if (task == NULL || api_request_asker(call->request).local ||
        !ppn_node_id_equal(node_task_asker(task), &call->asker)) {
        api_reply_error(call->request, PPN_ERROR_UNAUTHORIZED,
                        "only the member that requested a task can report who asked for it");
        return;
    }
    node_history_task_actor(call->flows->history, &id, call->arguments);
    api_reply_done(call->request, NULL);
}

const struct node_action node_action_task_asker = {.no_vm = true,
                                                   .arguments_size = sizeof(struct api_actor),
                                                   .fields = actor_fields,
                                                   .read = read_actor,
                                                   .run = run_task_asker};
