// SPDX-License-Identifier: ISC
/* POST /v1/pool-restores and its preview, which take the same fields. */

#include "lib/base/json.h"
#include "node/api/action.h"
#include "services/backup/settings/collect.h"
#include "services/backup/settings/plan.h"
#include "services/backup/settings/source.h"
#include "services/backup/settings/task.h"

/* The fields are only validated here. The planner reads them from the body. */
struct arguments {
    char destination[RESTIC_LOCATION_MAX + 1], settings[PPN_NAME_MAX + 1],
        settings_backup[RESTIC_ID_TEXT];
    uint64_t until_ms;
};

static bool is_mode(const char *text)
{
    return strcmp(text, "all") == 0 || strcmp(text, "new-keys") == 0 || strcmp(text, "none") == 0;
}

static const struct api_field restore_fields[] = {
    {API_TEXT(struct arguments, destination, "place")},
    {API_CHECKED(struct arguments, settings, "settings", is_mode,
                 "it must be all, new-keys or none")},
    {API_CHECKED(struct arguments, settings_backup, "settings_backup", restic_id_valid,
                 RESTIC_ID_RULE)},
    {API_NUMBER(struct arguments, until_ms, "until_unix_ms", INT64_MAX)},
    API_FIELDS_END};

static void check_lists(struct api_fields *fields, void *)
{
    json_auto_t *skip = api_field_take(fields, "skip"),
                *options = api_field_take(fields, "vm_options");

    bool valid = skip == NULL || json_is_array(skip);
    for (size_t i = 0; i < json_array_size(skip); i++)
        valid = valid && json_is_string(json_array_get(skip, i));

    if (!valid)
        api_fields_fail(fields, "field \"skip\" must be a list of item IDs");
    if (options != NULL && !json_is_object(options))
        api_fields_fail(fields, "field \"vm_options\" must be an object");
}

/* ---- the preview ---- */

struct preview {
    const struct node_flows *flows;
    struct api_request *request;
    json_t *body;
    struct restore_source *reader;
};

static void free_preview(void *context, struct api_request *)
{
    struct preview *preview = context;
    restore_source_cancel(preview->reader);
    json_decref(preview->body);
    free(preview);
}

static void on_read(void *context, json_t *source, const struct ppn_failure *failure)
{
    struct preview *preview = context;
    preview->reader = NULL;
    api_request_watch(preview->request, &(struct api_watch){.context = NULL});

    if (failure != NULL) {
        api_reply_failure(preview->request, failure);
    } else {
        json_auto_t *current = settings_current(preview->flows);
        api_reply_json(preview->request, restore_plan_view(&(struct restore_inputs){
                                             preview->body, source, current, NULL}));
    }
    free_preview(preview, NULL);
}

static void run_preview(const struct node_call *call)
{
    struct preview *preview = node_call_allocate(call, sizeof(*preview));
    struct ppn_failure failure;
    if (preview == NULL)
        return;

    *preview = (struct preview){call->flows, call->request, json_incref(call->body), NULL};
    api_request_watch(call->request, &(struct api_watch){.context = preview, .gone = free_preview});

    preview->reader = restore_source_read(call->flows, call->body, on_read, preview, &failure);
    if (preview->reader == NULL)
        on_read(preview, NULL, &failure);
}

const struct node_action node_action_pool_restore_preview = {.no_vm = true,
                                                             .arguments_size =
                                                                 sizeof(struct arguments),
                                                             .fields = restore_fields,
                                                             .read = check_lists,
                                                             .run = run_preview};

/* ---- the restore ---- */

static enum ppn_error check_none_running(const struct node_tasks *tasks,
                                         struct ppn_failure *failure)
{
    char id[PPN_UUID_TEXT];
    for (const struct node_task *task = NULL; (task = node_tasks_next(tasks, task)) != NULL;) {
        if (node_task_kind_of(task) != &restore_all_kind || node_task_finished(task))
            continue;

        ppn_request_id_text(node_task_id(task), id);
        return ppn_fail_with(failure, PPN_ERROR_CONFLICT,
                             PPN_NEXT(WAIT_TASK, ppn_task_short_id(id)),
                             "the pool is already being restored; wait for it: {next}");
    }
    return PPN_OK;
}

static void run_restore(const struct node_call *call)
{
    const struct node_flows *flows = call->flows;
    const struct arguments *arguments = call->arguments;
    struct restic_repository repo;
    struct ppn_failure failure;
    if (node_repository_find_readable(flows->backups, arguments->destination, &repo, &failure) !=
            PPN_OK ||
        check_none_running(flows->tasks, &failure) != PPN_OK) {
        api_reply_failure(call->request, &failure);
        return;
    }

    /* The task may add destinations, after which an empty "place" would be ambiguous. */
    (void)ppn_json_put(call->body, "place", json_string(repo.location.text));

    const struct api_actor actor = api_request_asker(call->request).actor;
    node_serve_begin_task(
        flows, call->request,
        &(struct node_task_request){.id = call->task,
                                    .kind = &restore_all_kind,
                                    .subject = flows->pool->network_name,
                                    .asker = call->asker,
                                    .step.state = restore_all_state(call->body, &actor)});
}

const struct node_action node_action_pool_restore = {.task = true,
                                                     .no_vm = true,
                                                     .kind = &restore_all_kind,
                                                     .arguments_size = sizeof(struct arguments),
                                                     .fields = restore_fields,
                                                     .read = check_lists,
                                                     .run = run_restore};
