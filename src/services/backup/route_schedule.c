// SPDX-License-Identifier: ISC
/* The routes for the backup schedule, and for a restore test on request. */

#include <string.h>

#include "node/api/action.h"
#include "node/api/find.h"
#include "node/api/remote.h"
#include "node/api/sealed.h"
#include "node/membership/time.h"
#include "node/pool/shared_settings.h"
#include "node/vms/directory.h"
#include "services/backup/schedule/schedule.h"

static void run_show(const struct node_call *call)
{
    const struct node_pool *pool = call->flows->pool;
    if (node_shared_trusted(pool, &pool->identity.id))
        api_reply_json(call->request, node_schedule_json(call->flows->schedule));
    else
        api_reply_error(call->request, PPN_ERROR_UNAUTHORIZED,
                        "only the owner's machines with the `operate` permission know about "
                        "backups; ask one of them");
}

const struct node_action node_action_schedule = {.no_vm = true, .run = run_show};

static void on_gone(void *context, struct api_request *request)
{
    node_shared_forget(context, request);
}

static void await(const struct node_call *call, enum ppn_error error,
                  const struct ppn_failure *failure)
{
    if (error != PPN_OK)
        api_reply_failure(call->request, failure);
    else
        api_request_watch(call->request,
                          &(struct api_watch){.context = call->flows->shared, .gone = on_gone});
}

struct schedule_arguments {
    char repo[RESTIC_LOCATION_MAX + 1], other_repo[RESTIC_LOCATION_MAX + 1];
    char second_repo[RESTIC_LOCATION_MAX + 1];
    bool second_may_be_missing;
};

static const struct api_field schedule_fields[] = {
    {API_TEXT(struct schedule_arguments, repo, "place")},
    {API_TEXT(struct schedule_arguments, other_repo, "other_place")},
    {API_TEXT(struct schedule_arguments, second_repo, "second_place")},
    {API_BOOL(struct schedule_arguments, second_may_be_missing, "second_may_be_missing")},
    API_FIELDS_END};

/* These fields are only accepted here. run_set applies them to the current schedule. */
static void read_schedule(struct api_fields *fields, void *)
{
    static const char *const words[] = {"every", "at", "keep", "prove_every"};
    for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++)
        json_decref(api_field_take(fields, words[i]));
}

static enum ppn_error find_destination(const struct node_flows *flows, const char *text,
                                       struct restic_repository *repo, struct ppn_failure *failure)
{
    enum ppn_error error = node_repository_find(flows->backups, text, repo, failure);

    if (error == PPN_OK)
        error = node_repository_check_writable(repo, failure);
    return error != PPN_OK ? error
                           : node_repository_check_permanent(flows->pool, &repo->location, failure);
}

/* Naming the second disk as the repository swaps the two. Any other new repository drops the second
 * disk. */
static enum ppn_error choose_repositories(const struct node_call *call,
                                          struct schedule_setting *setting,
                                          struct ppn_failure *failure)
{
    const struct schedule_arguments *named = call->arguments;
    struct restic_repository repo, other;
    enum ppn_error error = find_destination(
        call->flows, named->repo[0] != '\0' ? named->repo : setting->repo, &repo, failure);
    if (error == PPN_ERROR_NOT_FOUND && named->repo[0] == '\0' && setting->other_repo[0] != '\0')
        error = find_destination(call->flows, setting->other_repo, &repo, failure);
    /* A destination that was forgotten stays in the schedule, whose other settings can change. */
    if (error == PPN_ERROR_NOT_FOUND && named->repo[0] == '\0' && setting->repo[0] != '\0' &&
        json_object_get(call->body, "other_place") == NULL)
        return PPN_OK;
    if (error != PPN_OK)
        return error;
    if (strcmp(setting->other_repo, repo.location.text) == 0) {
        memcpy(setting->other_repo, setting->repo, sizeof(setting->repo));
    } else if (strcmp(setting->repo, repo.location.text) != 0) {
        setting->since_ms = node_time_now(call->flows->time).unix_ms;
        setting->other_repo[0] = '\0';
    }
    memcpy(setting->repo, repo.location.text, sizeof(setting->repo));
    if (json_object_get(call->body, "other_place") != NULL)
        setting->other_repo[0] = '\0';
    if (named->other_repo[0] == '\0')
        return PPN_OK;
    error = find_destination(call->flows, named->other_repo, &other, failure);
    if (error != PPN_OK)
        return error;
    if (repo.location.kind != RESTIC_FOLDER || other.location.kind != RESTIC_FOLDER ||
        !ppn_node_id_equal(&repo.node, &other.node) ||
        strcmp(repo.location.text, other.location.text) == 0)
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "only two different folders on the same machine can be rotated, such as "
                        "/media/usb/ppn-a and /media/usb/ppn-b");
    memcpy(setting->other_repo, other.location.text, sizeof(setting->other_repo));
    return PPN_OK;
}

/* The second destination is kept when the first one changes, unless it has become the first one. */
static enum ppn_error choose_second(const struct node_call *call, struct schedule_setting *setting,
                                    struct ppn_failure *failure)
{
    const struct schedule_arguments *arguments = call->arguments;
    const char *named = arguments->second_repo;
    char *second = setting->second_repo;
    struct restic_repository repo;
    if (named[0] != '\0') {
        enum ppn_error error = find_destination(call->flows, named, &repo, failure);
        if (error == PPN_ERROR_NOT_FOUND && arguments->second_may_be_missing)
            error = restic_location_parse(named, call->flows->pool->name, &repo.location, failure);
        if (error != PPN_OK)
            return error;
        if (strcmp(second, repo.location.text) != 0)
            setting->second_since_ms = node_time_now(call->flows->time).unix_ms;
        memcpy(second, repo.location.text, sizeof(setting->second_repo));
    } else if (json_object_get(call->body, "second_place") != NULL) {
        second[0] = '\0';
    }
    if (strcmp(second, setting->repo) != 0 && strcmp(second, setting->other_repo) != 0)
        return PPN_OK;
    second[0] = '\0';
    return named[0] == '\0' ? PPN_OK
                            : ppn_fail(failure, PPN_ERROR_INVALID,
                                       "the schedule already backs up there: name another "
                                       "destination, preferably in another building");
}

static void run_set(const struct node_call *call)
{
    struct node_schedule *schedule = call->flows->schedule;
    const struct api_actor actor = api_request_asker(call->request).actor;
    bool names_rule =
        json_object_get(call->body, "keep") != NULL || json_object_get(call->body, "every") != NULL;
    struct schedule_setting last, setting = {.plan = backup_plan_default()};
    struct ppn_failure failure;
    /* A schedule that is switched on again inherits the old retention, so that it does not delete
     * more than before. */
    if (node_schedule_last(schedule, &last))
        setting = last;
    else if (last.repo[0] != '\0')
        setting.plan.keep = last.plan.keep;
    enum ppn_error error = schedule_plan_change(call->body, &setting.plan, &failure);
    if (error == PPN_OK)
        error = choose_repositories(call, &setting, &failure);
    if (error == PPN_OK)
        error = choose_second(call, &setting, &failure);
    if (error == PPN_OK)
        error = node_schedule_set(schedule, &setting,
                                  strcmp(actor.via, "device") == 0 ? actor.who : NULL, names_rule,
                                  node_serve_stored, call->request, &failure);
    await(call, error, &failure);
}

const struct node_action node_action_schedule_set = {.no_vm = true,
                                                     .arguments_size =
                                                         sizeof(struct schedule_arguments),
                                                     .fields = schedule_fields,
                                                     .read = read_schedule,
                                                     .run = run_set};

static void run_off(const struct node_call *call)
{
    struct ppn_failure failure;
    await(call,
          node_schedule_end(call->flows->schedule, node_serve_stored, call->request, &failure),
          &failure);
}

const struct node_action node_action_schedule_off = {.no_vm = true, .run = run_off};

/* ---- a restore test ---- */

struct restore_test_arguments {
    char vm[PPN_NAME_MAX + 1], repo[RESTIC_LOCATION_MAX + 1];
};

static const struct api_field restore_test_fields[] = {
    {API_TEXT(struct restore_test_arguments, vm, "vm"), .required = true},
    {API_TEXT(struct restore_test_arguments, repo, "place")},
    API_FIELDS_END};

static enum ppn_error find_tester(const struct node_call *call, const struct node_vm *vm,
                                  struct restic_repository *repo, struct ppn_node_id *tester,
                                  struct ppn_failure *failure)
{
    const struct node_flows *flows = call->flows;
    const char *named = ((struct restore_test_arguments *)call->arguments)->repo;
    *tester = flows->pool->identity.id;
    if (node_repository_check_asker(flows->pool, &call->asker, failure) != PPN_OK ||
        node_repository_find(flows->backups,
                             named[0] != '\0' ? named : node_schedule_repository(flows->schedule),
                             repo, failure) != PPN_OK)
        return failure->code;
    enum ppn_error error = node_repository_check_reader(flows->pool, repo, tester, failure);
    if (error != PPN_OK || !api_request_asker(call->request).local)
        return error;
    return node_restore_test_choose(flows->backups, repo, vm, BACKUP_TEST_NOW, tester, failure);
}

static void run_restore_test(const struct node_call *call)
{
    const struct node_flows *flows = call->flows;
    struct node_task_request task = {.id = call->task, .asker = call->asker};
    struct restic_repository repo;
    struct ppn_failure failure;
    struct ppn_node_id tester;
    struct api_vm_ref ref;
    struct node_vm vm;
    if (api_vm_ref_parse(((struct restore_test_arguments *)call->arguments)->vm, &ref, &failure) !=
        PPN_OK) {
        api_reply_failure(call->request, &failure);
        return;
    }
    if (!node_serve_which(flows, call->request, &ref, &vm))
        return;
    enum ppn_error error = find_tester(call, &vm, &repo, &tester, &failure);
    if (error == PPN_OK && !ppn_node_id_equal(&tester, &flows->pool->identity.id)) {
        node_remote_forward(flows->remote, call->request, &tester);
    } else if (error != PPN_OK ||
               node_sealed_check_copy(flows, call->request, &vm.info.config, &failure) != PPN_OK) {
        api_reply_failure(call->request, &failure);
    } else {
        node_restore_test_describe(&vm.info, &repo, true, &task);
        node_serve_begin_task(flows, call->request, &task);
    }
}

const struct node_action node_action_restore_test = {.task = true,
                                                     .no_vm = true,
                                                     .arguments_size =
                                                         sizeof(struct restore_test_arguments),
                                                     .fields = restore_test_fields,
                                                     .run = run_restore_test};
