// SPDX-License-Identifier: ISC
/* The routes that verify a destination, and that delete the backups of a removed VM from it. */

#include <stdlib.h>
#include <string.h>

#include "node/api/action.h"
#include "node/api/remote.h"
#include "node/vms/directory.h"
#include "services/backup/destination/verify_state.h"
#include "services/backup/retention/deletion.h"
#include "services/backup/verify/verify.h"

struct arguments {
    struct restic_repository repo;
    char key[RESTIC_REPOSITORY_KEY_TEXT];
    bool share;
    struct ppn_request_id vm;
};

/* Finds the destination that the path names, and its verifier unless `verifier` is NULL. Returns
 * false if it has answered the request with an error. */
static bool find_destination(const struct node_call *call, struct ppn_node_id *verifier)
{
    struct arguments *arguments = call->arguments;
    const struct node_pool *pool = call->flows->pool;
    struct ppn_failure failure;

    if (node_repository_check_asker(pool, &call->asker, &failure) != PPN_OK ||
        node_repository_find(call->flows->backups, api_request_segment(call->request, 0),
                             &arguments->repo, &failure) != PPN_OK ||
        (verifier != NULL &&
         node_verifier_of(pool, &arguments->repo, verifier, &failure) != PPN_OK)) {
        api_reply_failure(call->request, &failure);
        return false;
    }

    restic_repository_key(arguments->repo.location.text, arguments->key);
    return true;
}

static void on_gone(void *shared, struct api_request *request)
{
    node_shared_forget(shared, request);
}

/* Handles the immediate result of a write, which later reports to node_serve_stored. */
static void await(const struct node_backups *backups, struct api_request *request,
                  enum ppn_error error, const struct ppn_failure *failure)
{
    if (error != PPN_OK)
        api_reply_failure(request, failure);
    else
        api_request_watch(request,
                          &(struct api_watch){.context = backups->shared, .gone = on_gone});
}

/* ---- verification ---- */

static const struct api_field verify_fields[] = {{API_BOOL(struct arguments, share, "share")},
                                                 API_FIELDS_END};

static void run_verify(const struct node_call *call)
{
    const struct arguments *arguments = call->arguments;
    const struct node_pool *pool = call->flows->pool;
    struct node_task_request task = {.id = call->task, .asker = call->asker};
    struct ppn_node_id verifier = pool->identity.id;
    struct ppn_failure failure;
    if (!find_destination(call, api_request_asker(call->request).local ? &verifier : NULL))
        return;

    if (!ppn_node_id_equal(&verifier, &pool->identity.id)) {
        node_remote_forward(call->flows->remote, call->request, &verifier);
    } else if (node_repository_check_runner(pool, &arguments->repo, &verifier, &failure) !=
               PPN_OK) {
        api_reply_failure(call->request, &failure);
    } else if (arguments->share &&
               verify_facts(call->flows->backups, &arguments->repo).limit_bytes == 0) {
        api_reply_error(call->request, PPN_ERROR_REFUSED,
                        "weekly verification is turned off for this destination. Set a limit, or "
                        "verify everything");
    } else {
        verify_task_describe(&arguments->repo,
                             arguments->share ? BACKUP_VERIFY_SHARE : BACKUP_VERIFY_ALL, false,
                             &task);
        node_serve_begin_task(call->flows, call->request, &task);
    }
}

const struct node_action node_action_backup_verify = {.task = true,
                                                      .no_vm = true,
                                                      .arguments_size = sizeof(struct arguments),
                                                      .fields = verify_fields,
                                                      .run = run_verify};

/* Only validates the field, because run_limit must distinguish an absent field from null. */
static void read_limit(struct api_fields *fields, void *)
{
    json_auto_t *limit = api_field_take(fields, "limit_bytes");

    if (limit != NULL && !json_is_null(limit) &&
        (!json_is_integer(limit) || json_integer_value(limit) < 0))
        api_fields_fail(fields, "field \"limit_bytes\" must be a number of bytes, or null");
}

static void run_limit(const struct node_call *call)
{
    const struct arguments *arguments = call->arguments;
    const struct node_backups *backups = call->flows->backups;
    const json_t *limit = json_object_get(call->body, "limit_bytes");
    json_int_t bytes =
        json_is_null(limit) ? (json_int_t)BACKUP_VERIFY_NO_LIMIT : json_integer_value(limit);
    struct ppn_failure failure;
    if (!find_destination(call, NULL))
        return;

    enum ppn_error error =
        verify_set(backups, VERIFY_LIMIT_PREFIX, arguments->key,
                   limit != NULL ? json_pack("{s:I}", "bytes", bytes) : json_object(),
                   node_serve_stored, call->request, &failure);
    await(backups, call->request, error, &failure);
}

const struct node_action node_action_backup_verify_limit = {.no_vm = true,
                                                            .arguments_size =
                                                                sizeof(struct arguments),
                                                            .read = read_limit,
                                                            .run = run_limit};

/* ---- deletion ---- */

struct deleting {
    struct node_backups *backups;
    struct api_request *request;
    struct node_restic *job;
    char key[RESTIC_REPOSITORY_KEY_TEXT];
    struct ppn_request_id vm;
};

static bool find_vm_id(const struct node_call *call)
{
    struct arguments *arguments = call->arguments;
    if (ppn_request_id_parse(api_request_segment(call->request, 1), &arguments->vm) == PPN_OK)
        return true;

    api_reply_error(call->request, PPN_ERROR_INVALID,
                    "give the ID of the removed VM, not its name");
    return false;
}

static void store(const struct node_backups *backups, struct api_request *request, const char *key,
                  const struct backup_deletion *deletion)
{
    struct ppn_failure failure;
    enum ppn_error error =
        node_deletion_store(backups, key, deletion, node_serve_stored, request, &failure);

    await(backups, request, error, &failure);
}

static void on_listed(void *context, const struct node_restic_result *result,
                      const struct ppn_failure *failure)
{
    struct deleting *deleting = context;
    struct backup_deletion deletion = {.vm = deleting->vm};

    for (size_t i = 0; failure == NULL && i < result->count; i++) {
        const struct restic_snapshot *snapshot = &result->snapshots[i];
        if (!ppn_request_id_equal(&snapshot->vm, &deletion.vm) ||
            snapshot->sequence < deletion.sequence)
            continue;

        deletion.sequence = snapshot->sequence;
        deletion.asked_ms = verify_clock(deleting->backups).unix_ms;
        memcpy(deletion.name, snapshot->name, sizeof(deletion.name));
    }

    api_request_watch(deleting->request, &(struct api_watch){.context = NULL});
    if (failure != NULL)
        api_reply_failure(deleting->request, failure);
    else if (deletion.asked_ms == 0)
        api_reply_error(deleting->request, PPN_ERROR_NOT_FOUND,
                        "this destination has no backups of that VM");
    else
        store(deleting->backups, deleting->request, deleting->key, &deletion);
    free(deleting);
}

static void on_asker_gone(void *context, struct api_request *)
{
    struct deleting *deleting = context;

    node_restic_cancel(deleting->job);
    free(deleting);
}

static void list_backups(const struct node_call *call)
{
    const struct arguments *arguments = call->arguments;
    struct deleting *deleting = node_call_allocate(call, sizeof(*deleting));
    struct node_restic_request request = {
        .repo = &arguments->repo, .context = deleting, .done = on_listed};
    if (deleting == NULL)
        return;

    *deleting = (struct deleting){
        .backups = call->flows->backups, .request = call->request, .vm = arguments->vm};
    memcpy(deleting->key, arguments->key, sizeof(deleting->key));
    api_request_watch(call->request,
                      &(struct api_watch){.context = deleting, .gone = on_asker_gone});

    deleting->job = node_restic_list(deleting->backups->restics, &request);
    if (deleting->job == NULL)
        on_listed(deleting, NULL, &PPN_FAILURE(PPN_ERROR_NO_MEMORY, "out of memory"));
}

static void run_delete(const struct node_call *call)
{
    const struct arguments *arguments = call->arguments;
    struct backup_deletion earlier;
    struct ppn_node_id verifier;
    struct node_vm vm;
    if (!find_vm_id(call) || !find_destination(call, &verifier))
        return;

    if (node_vm_by_id(call->flows->directory, &arguments->vm, &vm) == PPN_OK)
        api_reply_error(
            call->request, PPN_ERROR_CONFLICT,
            "this VM is still in the pool. Only the backups of a removed VM can be deleted");
    else if (node_deletion_find(call->flows->backups, arguments->key, &arguments->vm, &earlier))
        node_serve_stored(call->request, NULL);
    else
        list_backups(call);
}

const struct node_action node_action_backup_delete = {
    .no_vm = true, .arguments_size = sizeof(struct arguments), .run = run_delete};

static void run_keep(const struct node_call *call)
{
    const struct arguments *arguments = call->arguments;
    struct backup_deletion deletion;
    if (!find_vm_id(call) || !find_destination(call, NULL))
        return;

    if (!node_deletion_find(call->flows->backups, arguments->key, &arguments->vm, &deletion)) {
        api_reply_error(call->request, PPN_ERROR_NOT_FOUND,
                        "no deletion of these backups is pending");
        return;
    }

    deletion.asked_ms = 0;
    store(call->flows->backups, call->request, arguments->key, &deletion);
}

const struct node_action node_action_backup_keep = {
    .no_vm = true, .arguments_size = sizeof(struct arguments), .run = run_keep};
