// SPDX-License-Identifier: ISC
/* The routes for backups and repositories. Only the owner's machines with `operate` may call them.
 * A request about a folder is forwarded to that folder's machine. */

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/json.h"
#include "lib/model/selftest_id.h"
#include "node/api/action.h"
#include "node/api/find.h"
#include "node/api/passkey_check.h"
#include "node/api/remote.h"
#include "node/membership/time.h"
#include "services/backup/create/backup.h"
#include "services/backup/create/timeline.h"
#include "services/backup/destination/verify_record.h"
#include "services/backup/destination/view.h"
#include "services/backup/protection/append_only.h"
#include "services/backup/protection/escrow.h"
#include "services/backup/protection/protection.h"
#include "services/backup/retention/deletion.h"
#include "services/backup/secrets/secrets.h"
#include "services/backup/state/loss_record.h"

static const struct ppn_failure no_memory = {.code = PPN_ERROR_NO_MEMORY, .text = "out of memory"};

struct arguments {
    char vm[PPN_NAME_MAX + 1];
    char text[RESTIC_LOCATION_MAX + 1];
    struct restic_repository repo;
    uint64_t as_of_ms;
    struct node_creation create;
    bool accept_damage;
    struct node_backup_question question;
};

/* If the caller is not trusted, this answers the request and returns false. */
static bool is_trusted(const struct node_call *call)
{
    struct ppn_failure failure;
    if (node_repository_check_asker(call->flows->pool, &call->asker, &failure) == PPN_OK)
        return true;
    api_reply_failure(call->request, &failure);
    return false;
}

/* Finds the repository. If it is unknown here but its runner may know it, fills in only the location. */
static enum ppn_error find_repository(const struct node_call *call, const char *text,
                                      struct restic_repository *repo, struct ppn_failure *failure)
{
    const struct node_pool *pool = call->flows->pool;
    enum ppn_error error = node_repository_find(call->flows->backups, text, repo, failure);
    if (error != PPN_ERROR_NOT_FOUND)
        return error;
    memset(repo, 0, sizeof(*repo));
    if (restic_location_parse(text, pool->name, &repo->location, NULL) != PPN_OK)
        return error;
    bool elsewhere = repo->location.kind == RESTIC_FOLDER
                         ? strcmp(repo->location.host, pool->name) != 0
                         : !api_request_asker(call->request).local;
    return elsewhere ? PPN_OK : error;
}

/* Returns false after it has refused the request or forwarded it to the runner. */
static bool runs_here(const struct node_call *call, const struct restic_repository *repo,
                      const struct ppn_node_id *preferred)
{
    const struct node_pool *pool = call->flows->pool;
    struct ppn_node_id runner = pool->identity.id;
    struct ppn_failure failure;
    if ((api_request_asker(call->request).local
             ? node_repository_runner(pool, repo, preferred, &runner, &failure)
             : node_repository_check_runner(pool, repo, &runner, &failure)) != PPN_OK)
        api_reply_failure(call->request, &failure);
    else if (!ppn_node_id_equal(&runner, &pool->identity.id))
        node_remote_forward(call->flows->remote, call->request, &runner);
    else
        return true;
    return false;
}

/* ---- a backup ---- */

static const struct api_field backup_fields[] = {
    {API_TEXT(struct arguments, vm, "vm"), .required = true},
    {API_BOOL(struct arguments, accept_damage, "accept_damage")},
    {API_TEXT(struct arguments, text, "place")},
    API_FIELDS_END};

static void run_backup(const struct node_call *call)
{
    struct arguments *arguments = call->arguments;
    struct node_task_request task = {.id = call->task, .asker = call->asker};
    struct ppn_failure failure;
    struct api_vm_ref ref;
    struct node_vm vm;
    if (!is_trusted(call))
        return;
    if (arguments->accept_damage && !node_call_require_passkey(call))
        return;
    if (api_vm_ref_parse(arguments->vm, &ref, &failure) != PPN_OK ||
        find_repository(call, arguments->text, &arguments->repo, &failure) != PPN_OK ||
        node_repository_check_writable(&arguments->repo, &failure) != PPN_OK) {
        api_reply_failure(call->request, &failure);
        return;
    }
    if (!node_serve_which(call->flows, call->request, &ref, &vm))
        return;
    if (!ppn_is_selftest_id(&vm.info.id) &&
        node_repository_check_permanent(call->flows->pool, &arguments->repo.location, &failure) !=
            PPN_OK) {
        api_reply_failure(call->request, &failure);
    } else if (json_object_set_new(call->body, "place",
                                   json_string(arguments->repo.location.text)) != 0 ||
               !api_request_set_body(call->request, call->body)) {
        api_reply_failure(call->request, &no_memory);
    } else if (runs_here(call, &arguments->repo, &vm.node)) {
        node_backup_describe(&vm.info.id, vm.info.config.name, &arguments->repo, &task);
        if (arguments->accept_damage)
            (void)json_object_set_new(task.step.state, "accept_damage", json_true());
        node_serve_begin_task(call->flows, call->request, &task);
    }
}

const struct node_action node_action_backup = {.task = true,
                                               .no_vm = true,
                                               .arguments_size = sizeof(struct arguments),
                                               .fields = backup_fields,
                                               .run = run_backup};

static void read_increment(struct api_fields *fields, void *context)
{
    json_t *question = api_field_take(fields, "question");
    if (!node_backup_question_read(question, &((struct arguments *)context)->question))
        api_fields_fail(fields, "field \"question\" is missing or malformed");
    json_decref(question);
}

static void run_increment(const struct node_call *call)
{
    const struct arguments *arguments = call->arguments;
    struct ppn_failure failure = {.code = PPN_ERROR_REFUSED,
                                  .text = "this route is only for the machine that runs a backup"};
    json_t *answer = NULL;
    if (!is_trusted(call))
        return;
    if (!api_request_asker(call->request).local)
        answer = node_backup_source_answer(node_backups_sources(call->flows->backups), &call->asker,
                                           &call->vm.info.id, &arguments->question, NULL, &failure);
    if (answer != NULL)
        api_reply_json(call->request, answer);
    else
        api_reply_failure(call->request, &failure);
}

const struct node_action node_action_increment = {.while_held = true,
                                                  .arguments_size = sizeof(struct arguments),
                                                  .read = read_increment,
                                                  .run = run_increment};

/* ---- a remote job ---- */

struct remote_job_arguments {
    char id[PPN_UUID_TEXT], verb[sizeof("describe")], text[RESTIC_LOCATION_MAX + 1];
    bool resumable; /* every dump is, but the protocol still says so */
    struct node_remote_job_request request;
};

static const struct api_field remote_job_fields[] = {
    {API_TEXT(struct remote_job_arguments, id, "errand")},
    {API_TEXT(struct remote_job_arguments, verb, "verb")},
    {API_TEXT(struct remote_job_arguments, text, "place")},
    {API_TEXT(struct remote_job_arguments, request.snapshot, "backup")},
    {API_BOOL(struct remote_job_arguments, request.accept_damage, "accept_damage")},
    {API_BOOL(struct remote_job_arguments, resumable, "resumable")},
    {API_BOOL(struct remote_job_arguments, request.overlay, "overlay")},
    {API_NUMBER(struct remote_job_arguments, request.skip_pieces, "skip_pieces", UINT32_MAX)},
    API_FIELDS_END};

static void read_remote_job(struct api_fields *fields, void *context)
{
    static const char *const verbs[] = {"list", "describe", "dump", "serve", "check", "end"};
    struct remote_job_arguments *arguments = context;
    struct node_remote_job_request *request = &arguments->request;
    const char *id = arguments->id, *verb = arguments->verb;
    while (request->verb < NODE_REMOTE_JOB_END && strcmp(verb, verbs[request->verb]) != 0)
        request->verb++;
    if (ppn_request_id_parse(id, &request->id) != PPN_OK || strcmp(verb, verbs[request->verb]) != 0)
        api_fields_fail(fields, "field \"errand\" or \"verb\" is missing or malformed");
    else if (request->verb == NODE_REMOTE_JOB_DUMP && !arguments->resumable)
        api_fields_fail(fields, "a dump needs the field \"resumable\"");
}

static void run_remote_job(const struct node_call *call)
{
    struct remote_job_arguments *arguments = call->arguments;
    const struct node_pool *pool = call->flows->pool;
    struct ppn_failure failure = {.code = PPN_ERROR_REFUSED,
                                  .text = "this route is only for the machine that reads a backup"};
    struct restic_repository repo;
    json_t *answer = NULL;
    if (!is_trusted(call))
        return;
    arguments->request.asker = call->asker;
    arguments->request.repo = &repo;
    if (!api_request_asker(call->request).local &&
        node_repository_find(call->flows->backups, arguments->text, &repo, &failure) == PPN_OK &&
        node_secrets_check_home(&repo, &call->asker, &failure) == PPN_OK &&
        node_repository_check_runner(pool, &repo, &pool->identity.id, &failure) == PPN_OK)
        answer = node_remote_job_host_answer(node_backups_remote_jobs(call->flows->backups),
                                             &arguments->request, &failure);
    if (answer != NULL)
        api_reply_json(call->request, answer);
    else
        api_reply_failure(call->request, &failure);
}

const struct node_action node_action_remote_job = {.no_vm = true,
                                                   .arguments_size =
                                                       sizeof(struct remote_job_arguments),
                                                   .fields = remote_job_fields,
                                                   .read = read_remote_job,
                                                   .run = run_remote_job};

/* ---- the list ---- */

struct listing {
    struct api_request *request;
    struct node_restic *job;
    struct ppn_hash pool;
    const struct node_backups *backups;
    char repo[RESTIC_LOCATION_MAX + 1];
};

/* Returns the ID of the VM that has this backup on its timeline, or NULL. `known` keeps the owners,
 * because a search for each of thousands of backups would block the loop. */
static json_t *current_vm_of(const struct restic_snapshot *snapshot, const struct listing *listing,
                             json_t *known)
{
    char key[PPN_UUID_TEXT];
    struct timeline_owner owner;

    ppn_request_id_text(&snapshot->vm, key);
    if (json_object_get(known, key) == NULL)
        (void)ppn_json_put(
            known, key,
            node_timeline_find_owner(node_backups_flows(listing->backups), &snapshot->vm, &owner)
                ? json_pack("{s:o, s:I}", "vm", ppn_json_uuid(&owner.vm), "until",
                            (json_int_t)owner.until_ms)
                : json_null());

    const json_t *found = json_object_get(known, key);
    return snapshot->unix_ms <= json_integer_value(json_object_get(found, "until"))
               ? json_object_get(found, "vm")
               : NULL;
}

static json_t *backup_json(const struct restic_snapshot *snapshot, const struct listing *listing,
                           json_t *known)
{
    const struct ppn_hash *pool = &listing->pool;
    char vm[PPN_UUID_TEXT], key[RESTIC_REPOSITORY_KEY_TEXT];
    uint64_t lost_bytes;
    restic_repository_key(listing->repo, key);
    bool damaged = node_verify_is_damaged(listing->backups, key, snapshot->id, &lost_bytes);
    ppn_request_id_text(&snapshot->vm, vm);
    json_t *shown = json_pack(
        "{s:s, s:s, s:s, s:I, s:I, s:I, s:b, s:b, s:b, s:I}", "id", snapshot->id, "vm", vm, "name",
        snapshot->name, "time_unix_ms", (json_int_t)snapshot->unix_ms, "data_bytes",
        (json_int_t)snapshot->data_bytes, "sequence", (json_int_t)snapshot->sequence, "this_pool",
        ppn_hash_equal(&snapshot->pool, pool), "encrypted",
        restic_format_encrypted(snapshot->format), "damaged", damaged, "lost_bytes",
        (json_int_t)lost_bytes);
    (void)json_object_set_new(
        shown, "locked_until_unix_ms",
        json_integer(node_backup_locked_until(listing->backups, listing->repo, snapshot->id)));
    (void)json_object_set_new(
        shown, "suspect", json_boolean(node_verify_is_suspect(listing->backups, key, snapshot)));
    json_t *current_vm = current_vm_of(snapshot, listing, known);
    if (json_is_string(current_vm))
        (void)json_object_set(shown, "current_vm", current_vm);
    return shown;
}

static void on_listed(void *context, const struct node_restic_result *result,
                      const struct ppn_failure *failure)
{
    struct listing *listing = context;
    json_t *list = failure == NULL ? json_array() : NULL;
    json_auto_t *known = json_object();
    for (size_t i = 0; list != NULL && i < result->count; i++)
        if (result->snapshots[i].complete &&
            json_array_append_new(list, backup_json(&result->snapshots[i], listing, known)) != 0)
            failure = &no_memory;
    api_request_watch(listing->request, &(struct api_watch){.context = NULL});
    if (failure != NULL)
        api_reply_failure(listing->request, failure);
    else
        api_reply_json(listing->request,
                       json_pack("{s:s, s:O}", "place", listing->repo, "backups", list));
    json_decref(list);
    free(listing);
}

static void on_asker_gone(void *context, struct api_request *)
{
    struct listing *listing = context;
    node_restic_cancel(listing->job);
    free(listing);
}

static void run_list(const struct node_call *call)
{
    struct restic_repository *repo = &((struct arguments *)call->arguments)->repo;
    const char *text = api_request_parameter(call->request, "place");
    struct ppn_failure failure;
    if (!is_trusted(call))
        return;
    if (node_repository_find_readable(call->flows->backups, text != NULL ? text : "", repo,
                                      &failure) != PPN_OK) {
        api_reply_failure(call->request, &failure);
        return;
    }
    if (!runs_here(call, repo, NULL))
        return;
    struct listing *listing = calloc(1, sizeof(*listing));
    if (listing != NULL) {
        *listing = (struct listing){.request = call->request, .pool = call->flows->pool->network};
        listing->backups = call->flows->backups;
        (void)ppn_text_copy(listing->repo, sizeof(listing->repo), repo->location.text);
        listing->job =
            node_restic_list(node_backups_restics(call->flows->backups),
                             &(struct node_restic_request){repo, listing, on_listed, NULL, 0});
    }
    if (listing != NULL && listing->job != NULL) {
        api_request_watch(call->request,
                          &(struct api_watch){.context = listing, .gone = on_asker_gone});
        return;
    }
    free(listing);
    api_reply_failure(call->request, &no_memory);
}

const struct node_action node_action_backups = {
    .no_vm = true, .arguments_size = sizeof(struct arguments), .run = run_list};

/* ---- repositories ---- */

static json_t *with_verification(const struct node_backups *backups,
                                 const struct restic_repository *repo, json_t *shown)
{
    char key[RESTIC_REPOSITORY_KEY_TEXT];

    restic_repository_key(repo->location.text, key);
    (void)json_object_set_new(shown, "verification", node_verify_json(backups, repo));
    (void)json_object_set_new(shown, "protection", node_protection_json(backups, repo));
    (void)json_object_set_new(shown, "deletions", node_deletions_json(backups, key));
    (void)json_object_set_new(shown, "may_expire",
                              json_boolean(!node_is_append_only(backups, repo)));
    return shown;
}

/* "locked" is about the machine that a request from this one would open the repository on. */
static json_t *with_encryption(const struct node_pool *pool, const struct restic_repository *repo,
                               json_t *shown)
{
    const struct ppn_node_id *opener =
        repo->location.kind == RESTIC_FOLDER ? &repo->node : &pool->identity.id;

    (void)json_object_update_new(
        shown, json_pack("{s:b, s:b, s:s*}", "secrets_encrypted", repo->encrypted_by != NULL,
                         "locked", node_secrets_check_member(repo, opener, NULL) != PPN_OK,
                         "ssh_key_id", repo->ssh_key_id[0] != '\0' ? repo->ssh_key_id : NULL));
    return shown;
}

/* A folder whose machine has been renamed can also be named with the new name. */
static json_t *with_alias(const struct node_pool *pool, const struct restic_repository *repo,
                          json_t *shown)
{
    struct node_member host;

    if (node_repository_host(pool, repo, &host) && strcmp(host.name, repo->location.host) != 0)
        (void)json_object_set_new(shown, "alias",
                                  json_sprintf("%s:%s", host.name, repo->location.path));
    if (node_repository_is_ambiguous(pool, repo))
        (void)json_object_set_new(shown, "ambiguous", json_true());
    return shown;
}

static void run_repositories(const struct node_call *call)
{
    struct restic_repository *repo = &((struct arguments *)call->arguments)->repo;
    if (!is_trusted(call))
        return;
    json_t *list = json_array();
    for (uint32_t cursor = 0; node_repository_next(call->flows->backups, &cursor, repo);) {
        enum node_escrow_state escrow = node_escrow_state(call->flows->backups, repo, NULL);
        json_t *entry = with_verification(call->flows->backups, repo, node_repository_json(repo));
        (void)json_object_set_new(entry, "phrase", json_string(node_escrow_state_name(escrow)));
        (void)json_object_set_new(entry, "loss", node_loss_json(call->flows->backups, repo));
        entry = with_alias(call->flows->pool, repo, entry);
        (void)json_array_append_new(list, with_encryption(call->flows->pool, repo, entry));
    }

    json_t *views = json_array();
    for (uint32_t cursor = 0; node_view_next(call->flows->backups, &cursor, repo);)
        (void)json_array_append_new(views, node_repository_json(repo));
    api_reply_json(call->request, json_pack("{s:s, s:o, s:o}", "node", call->flows->pool->name,
                                            "places", list, "views", views));
}

const struct node_action node_action_repositories = {
    .no_vm = true, .arguments_size = sizeof(struct arguments), .run = run_repositories};

static const struct api_field repository_fields[] = {
    {API_TEXT(struct arguments, text, "place")},
    {API_BOOL(struct arguments, create.repository, "create")},
    {API_BOOL(struct arguments, create.bucket, "create_bucket")},
    {API_NUMBER(struct arguments, as_of_ms, "as_of_unix_ms", INT64_MAX)},
    {API_BOOL(struct arguments, repo.system_disk, "system_disk")},
    {API_TEXT(struct arguments, repo.password, "password")},
    {API_TEXT(struct arguments, repo.s3_key_id, "s3_key_id")},
    {API_TEXT(struct arguments, repo.s3_secret, "s3_secret")},
    {API_TEXT(struct arguments, repo.s3_region, "s3_region")},
    {API_TEXT(struct arguments, repo.smb_user, "smb_user")},
    {API_TEXT(struct arguments, repo.smb_password, "smb_password")},
    {API_TEXT(struct arguments, repo.ssh_key, "ssh_key")},
    {API_TEXT(struct arguments, repo.host_key, "host_key")},
    {API_TEXT(struct arguments, repo.ca, "ca")},
    API_FIELDS_END};

static void on_changed(void *context, const struct restic_repository *repo, bool created,
                       const struct ppn_failure *failure)
{
    if (failure != NULL)
        api_reply_failure(context, failure);
    else if (repo == NULL)
        api_reply_json(context, json_object());
    else
        api_reply_json(context, json_pack("{s:o, s:b}", "place", node_repository_json(repo),
                                          "created", created));
}

/* A view of the future would change while it is read. The server's clock may be slightly ahead. */
static enum ppn_error choose_view(const struct node_call *call, struct restic_location *location,
                                  struct ppn_failure *failure)
{
    enum { CLOCK_SKEW_MS = 5 * 60 * 1000 };
    int64_t as_of_ms = (int64_t)((const struct arguments *)call->arguments)->as_of_ms;
    char latest[RESTIC_AS_OF_TEXT];

    if (json_object_get(call->body, "as_of_unix_ms") != NULL &&
        restic_location_make_view(location, as_of_ms, failure) != PPN_OK)
        return failure->code;
    if (restic_as_of_text(node_time_now(call->flows->time).unix_ms + CLOCK_SKEW_MS, latest) &&
        strcmp(location->as_of, latest) > 0)
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "%s is in the future; choose a time before the backups were lost",
                        location->as_of);
    return PPN_OK;
}

/* The host of a destination that already has backups may come from an older release. */
static enum ppn_error check_host(const struct node_call *call, struct ppn_failure *failure)
{
    const struct arguments *arguments = call->arguments;
    const struct restic_location *location = &arguments->repo.location;
    struct restic_repository known;
    bool is_new = arguments->create.repository &&
                  node_repository_find_readable(call->flows->backups, location->text, &known,
                                                failure) != PPN_OK;
    sodium_memzero(&known, sizeof(known));
    return restic_location_check_host(location, is_new, failure);
}

/* A known folder keeps its location, under whichever name its machine is given. So another machine
 * that takes the old name cannot have a destination at the same path. */
static enum ppn_error adopt_known_folder(const struct node_call *call,
                                         struct restic_repository *repo,
                                         struct ppn_failure *failure)
{
    const struct arguments *arguments = call->arguments;
    struct restic_repository known;
    enum ppn_error error = PPN_OK;

    if (repo->location.kind == RESTIC_FOLDER &&
        node_repository_find(call->flows->backups, repo->location.text, &known, NULL) == PPN_OK) {
        if (arguments->create.repository && strcmp(repo->location.text, known.location.text) == 0 &&
            node_repository_is_ambiguous(call->flows->pool, &known))
            error = ppn_fail(failure, PPN_ERROR_CONFLICT,
                             "%s is a folder on the machine that used to have this name: choose "
                             "another folder",
                             known.location.text);
        repo->location = known.location;
        repo->node = known.node;
    }
    sodium_memzero(&known, sizeof(known));
    return error;
}

static void run_add(const struct node_call *call)
{
    struct arguments *arguments = call->arguments;
    struct restic_repository *repo = &arguments->repo;
    struct ppn_failure failure;
    if (!is_trusted(call))
        return;
    /* Without a watch the request lives until it is answered. */
    api_request_watch(call->request, &(struct api_watch){.context = NULL});
    enum ppn_error error =
        restic_location_parse(arguments->text, call->flows->pool->name, &repo->location, &failure);
    if (error == PPN_OK)
        error = adopt_known_folder(call, repo, &failure);
    if (error != PPN_OK || choose_view(call, &repo->location, &failure) != PPN_OK ||
        check_host(call, &failure) != PPN_OK ||
        (runs_here(call, repo, NULL) &&
         node_repository_add(call->flows->backups, repo, arguments->create, on_changed,
                             call->request, &failure) != PPN_OK))
        api_reply_failure(call->request, &failure);
    sodium_memzero(repo, sizeof(*repo));
}

static bool awaits_secrets(const struct node_call *call)
{
    return node_secrets_request_keys(call->flows->backups);
}

const struct node_action node_action_repository_add = {.no_vm = true,
                                                       .arguments_size = sizeof(struct arguments),
                                                       .fields = repository_fields,
                                                       .awaits_key = awaits_secrets,
                                                       .run = run_add};

static void on_views_closed(void *context, const struct ppn_failure *failure)
{
    on_changed(context, NULL, false, failure);
}

static void run_forget(const struct node_call *call)
{
    struct restic_repository *repo = &((struct arguments *)call->arguments)->repo;
    struct node_backups *backups = call->flows->backups;
    struct ppn_failure failure;
    const char *text = api_request_segment(call->request, 0);
    api_request_watch(call->request, &(struct api_watch){.context = NULL});

    /* A pool that was restored from a view knows only the view, and not the destination behind
     * it. */
    enum ppn_error error = node_repository_find(backups, text, repo, &failure);
    if (error == PPN_OK) {
        (void)node_views_forget(backups, text, NULL, NULL, &failure);
        error = node_repository_forget(backups, repo, on_changed, call->request, &failure);
    } else {
        error = node_views_forget(backups, text, on_views_closed, call->request, &failure);
    }

    if (error != PPN_OK)
        api_reply_failure(call->request, &failure);
}

const struct node_action node_action_repository_forget = {
    .no_vm = true, .arguments_size = sizeof(struct arguments), .run = run_forget};
