// SPDX-License-Identifier: ISC
#include "services/backup/protection/protection_task.h"

#include <inttypes.h>
#include <sodium.h>

#include "lib/base/json.h"
#include "lib/os/os_clock.h"
#include "lib/os/os_time_text.h"
#include "node/api/action.h"
#include "services/backup/destination/repository.h"
#include "services/backup/destination/restic.h"
#include "services/backup/state/flow.h"
#include "services/backup/state/protection_record.h"

enum {
    DAY_S = 86400,
    EXTENSION_MAX_S = 3660 * DAY_S, /* so that a typo cannot lock data for a lifetime */
    CONNECT_S = 60                  /* how long to wait for the network after a reboot */
};

struct extension {
    struct node_task *task;
    struct node_backups *backups;
    struct node_restic *job;
    uint64_t extended;
};

static enum ppn_error find(const struct extension *work, struct restic_repository *repo,
                           struct ppn_failure *failure)
{
    return node_repository_find(work->backups, node_task_state_text(work->task, "place"), repo,
                                failure);
}

static void on_recorded(void *context, const struct ppn_failure *failure)
{
    struct extension *work = context;
    int64_t until_s = (int64_t)ppn_json_count(node_task_state(work->task), "until_s");
    const char *location = node_task_state_text(work->task, "place");
    if (failure != NULL) {
        node_task_end(work->task, failure, NULL);
        return;
    }

    struct os_time_text date = os_time_text_zoned(until_s * 1000, OS_TIME_MINUTE);
    json_t *message = json_sprintf("Extended the locks of %" PRIu64 " objects in %s to %s.",
                                   work->extended, location, date.text);
    node_task_end(work->task, NULL, json_pack("{s:o, s:s}", "message", message, "place", location));
}

static void on_extended(void *context, const struct node_restic_result *result,
                        const struct ppn_failure *failure)
{
    struct extension *work = context;
    struct restic_repository repo;
    struct ppn_failure cause;

    work->job = NULL;
    if (failure != NULL && failure->code == PPN_ERROR_UNREACHABLE &&
        node_task_resumed(work->task) && !node_task_waited(work->task, ppn_seconds(CONNECT_S))) {
        node_task_repeat(work->task, ppn_seconds(CONNECT_S / 10));
        return;
    }
    if (failure != NULL || find(work, &repo, &cause) != PPN_OK) {
        node_task_end(work->task, failure != NULL ? failure : &cause, NULL);
        return;
    }

    json_auto_t *fields = protection_fields(&repo, result->answer);
    work->extended = ppn_json_count(result->answer, "extended");
    if (protection_update(work->backups, &repo, fields, on_recorded, work, &cause) != PPN_OK)
        on_recorded(work, &cause);
    sodium_memzero(&repo, sizeof(repo));
}

static void extend(void *context)
{
    struct extension *work = context;
    struct restic_repository repo;
    struct node_restic_request request = {.repo = &repo, .context = work, .done = on_extended};
    struct ppn_failure failure = {.code = PPN_ERROR_NO_MEMORY, .text = "out of memory"};

    if (find(work, &repo, &failure) == PPN_OK)
        work->job = node_restic_order(
            work->backups->restics, &request,
            json_pack("{s:s, s:I, s:o*}", "verb", "protection", "extend_to_s",
                      (json_int_t)ppn_json_count(node_task_state(work->task), "until_s"), "record",
                      json_deep_copy(protection_record(work->backups, &repo))));
    sodium_memzero(&repo, sizeof(repo));
    if (work->job == NULL)
        node_task_end(work->task, &failure, NULL);
}

static void cancel(void *context)
{
    const struct extension *work = context;

    node_task_end(work->task,
                  &PPN_FAILURE(PPN_ERROR_CANCELLED,
                               "cancelled. The locks that were already extended stay extended"),
                  NULL);
}

static bool open_work(void *context, struct node_task *task, void *backups)
{
    *(struct extension *)context = (struct extension){.task = task, .backups = backups};
    return true;
}

static void close_work(void *context)
{
    struct extension *work = context;

    node_restic_cancel(work->job);
    node_shared_forget(work->backups->shared, work);
}

static const struct node_step_row steps[] = {{"extend", "Extending the locks", .run = extend}};

const struct node_task_kind extend_locks_kind = {.name = "extend-locks",
                                                 .version = 1,
                                                 .steps = steps,
                                                 .step_count = 1,
                                                 .work_size = sizeof(struct extension),
                                                 .open_work = open_work,
                                                 .on_cancel = cancel,
                                                 .close_work = close_work};

/* ---- the route ---- */

struct arguments {
    uint64_t seconds;
};

static const struct api_field fields[] = {
    {API_NUMBER(struct arguments, seconds, "seconds", EXTENSION_MAX_S), .required = true},
    API_FIELDS_END};

static void run_extend(const struct node_call *call)
{
    const struct arguments *arguments = call->arguments;
    struct node_task_request task = {
        .id = call->task, .asker = call->asker, .kind = &extend_locks_kind, .subject = "server"};
    int64_t until_s = os_clock_wall().unix_ms / 1000 + (int64_t)arguments->seconds;
    struct restic_repository repo;
    struct ppn_failure failure;

    if (node_repository_find(call->flows->backups, api_request_segment(call->request, 0), &repo,
                             &failure) != PPN_OK) {
        api_reply_failure(call->request, &failure);
    } else if (repo.location.kind != RESTIC_S3) {
        api_reply_error(call->request, PPN_ERROR_REFUSED,
                        "only an S3 bucket can have object locks");
    } else if (arguments->seconds < DAY_S) {
        api_reply_error(call->request, PPN_ERROR_INVALID, "extend the locks by at least a day");
    } else {
        task.step.state =
            json_pack("{s:s, s:I}", "place", repo.location.text, "until_s", (json_int_t)until_s);
        node_serve_begin_task(call->flows, call->request, &task);
    }
    sodium_memzero(&repo, sizeof(repo));
}

const struct node_action node_action_backup_extend_locks = {.task = true,
                                                            .no_vm = true,
                                                            .arguments_size =
                                                                sizeof(struct arguments),
                                                            .fields = fields,
                                                            .run = run_extend};
