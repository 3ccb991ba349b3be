// SPDX-License-Identifier: ISC
/* The routes that expire and repair backups with a stronger key. They run on the machine that is asked. */

#include <sodium.h>
#include <stdlib.h>

#include "node/api/action.h"
#include "services/backup/destination/verify_state.h"
#include "services/backup/retention/expiry.h"

static const struct ppn_failure no_memory = {.code = PPN_ERROR_NO_MEMORY, .text = "out of memory"};

/* Finds the destination in the path. Returns false after it has refused the request. */
static bool find_bucket(const struct node_call *call, struct restic_repository *repo)
{
    const struct node_pool *pool = call->flows->pool;
    struct ppn_failure failure = {
        .code = PPN_ERROR_INVALID,
        .text = "a stronger key can be used only with an S3 destination. Elsewhere, the schedule "
                "expires backups, and verification repairs them"};

    if (node_repository_find(call->flows->backups, api_request_segment(call->request, 0), repo,
                             &failure) == PPN_OK &&
        repo->location.kind == RESTIC_S3 &&
        node_repository_check_runner(pool, repo, &pool->identity.id, &failure) == PPN_OK)
        return true;

    api_reply_failure(call->request, &failure);
    return false;
}

/* ---- the preview ---- */

struct preview {
    const struct node_backups *backups;
    struct api_request *request;
    struct node_restic *job;
    char location[RESTIC_LOCATION_MAX + 1];
    bool trust_dates;
};

static void on_listed(void *context, const struct node_restic_result *result,
                      const struct ppn_failure *failure)
{
    struct preview *preview = context;
    json_t *plan = failure == NULL ? node_expiry_plan(preview->backups, preview->location, result,
                                                      preview->trust_dates)
                                   : NULL;

    (void)json_object_del(plan, "groups");
    api_request_watch(preview->request, &(struct api_watch){.context = NULL});
    if (plan != NULL)
        api_reply_json(preview->request, plan);
    else
        api_reply_failure(preview->request, failure != NULL ? failure : &no_memory);
    free(preview);
}

static void on_asker_gone(void *context, struct api_request *)
{
    struct preview *preview = context;

    node_restic_cancel(preview->job);
    free(preview);
}

static void run_preview(const struct node_call *call)
{
    const struct expiry_request *asked = call->arguments;
    char key[RESTIC_REPOSITORY_KEY_TEXT];
    struct restic_repository repo;
    struct ppn_failure failure;
    if (!find_bucket(call, &repo))
        return;

    restic_repository_key(repo.location.text, key);
    if (node_expiry_check(call->flows->backups, key, &failure) != PPN_OK) {
        api_reply_failure(call->request, &failure);
        return;
    }

    struct preview *preview = node_call_allocate(call, sizeof(*preview));
    struct node_restic_request request = {.repo = &repo, .context = preview, .done = on_listed};
    if (preview == NULL)
        return;

    *preview = (struct preview){.backups = call->flows->backups,
                                .request = call->request,
                                .trust_dates = asked->trust_dates};
    (void)ppn_text_copy(preview->location, sizeof(preview->location), repo.location.text);
    api_request_watch(call->request,
                      &(struct api_watch){.context = preview, .gone = on_asker_gone});

    preview->job = node_expiry_list(preview->backups, &request);
    if (preview->job == NULL)
        on_listed(preview, NULL, &no_memory);
}

static const struct api_field preview_parameters[] = {
    {API_BOOL(struct expiry_request, trust_dates, "trust_dates")}, API_FIELDS_END};

const struct node_action node_action_backup_expiry = {.no_vm = true,
                                                      .arguments_size =
                                                          sizeof(struct expiry_request),
                                                      .parameters = preview_parameters,
                                                      .run = run_preview};

/* ---- the tasks ---- */

static void begin(const struct node_call *call, bool repairs)
{
    struct expiry_request *asked = call->arguments;
    struct node_task_request task = {.id = call->task, .asker = call->asker};
    struct restic_repository repo;
    struct ppn_failure failure;
    if (!find_bucket(call, &repo))
        return;

    if (node_stronger_key_apply(call->flows->backups, &asked->stronger, &repo, &failure) !=
        PPN_OK) {
        api_reply_failure(call->request, &failure);
    } else if (repairs) {
        verify_task_describe(&repo, BACKUP_VERIFY_SURVEY, false, &task);
        verify_task_begin_repair(call->flows, call->request, &task, &asked->stronger);
    } else {
        node_expiry_begin(call->flows, call->request, &task, repo.location.text, asked);
    }

    sodium_memzero(&repo, sizeof(repo));
    sodium_memzero(asked, sizeof(*asked));
}

static void run_expire(const struct node_call *call)
{
    begin(call, false);
}

static const struct api_field expire_fields[] = {
    {API_TEXT(struct expiry_request, stronger.id, "s3_key_id"), .required = true},
    {API_TEXT(struct expiry_request, stronger.secret, "s3_secret"), .required = true},
    {API_TEXT(struct expiry_request, plan, "plan"), .required = true},
    {API_BOOL(struct expiry_request, trust_dates, "trust_dates")},
    API_FIELDS_END};

const struct node_action node_action_backup_expire = {.task = true,
                                                      .no_vm = true,
                                                      .arguments_size =
                                                          sizeof(struct expiry_request),
                                                      .fields = expire_fields,
                                                      .run = run_expire};

static void run_repair(const struct node_call *call)
{
    begin(call, true);
}

static const struct api_field repair_fields[] = {
    {API_TEXT(struct expiry_request, stronger.id, "s3_key_id"), .required = true},
    {API_TEXT(struct expiry_request, stronger.secret, "s3_secret"), .required = true},
    API_FIELDS_END};

const struct node_action node_action_backup_repair = {.task = true,
                                                      .no_vm = true,
                                                      .arguments_size =
                                                          sizeof(struct expiry_request),
                                                      .fields = repair_fields,
                                                      .run = run_repair};
