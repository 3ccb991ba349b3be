// SPDX-License-Identifier: ISC
/* The task of expiry.h. It stores only the destination's location, so it cannot resume. */

#include <inttypes.h>
#include <sodium.h>
#include <stdio.h>

#include "lib/base/json.h"
#include "lib/base/step.h"
#include "node/api/action.h"
#include "services/backup/destination/verify_record.h"
#include "services/backup/destination/verify_state.h"
#include "services/backup/retention/deletion.h"
#include "services/backup/retention/expiry.h"
#include "services/backup/state/pin.h"

enum { PLAN, FORGET, PRUNE };

struct expiry {
    struct node_task *task;
    struct node_backups *backups;
    struct node_restic *job;
    json_t *plan;
    size_t group, done,
        running; /* the current group, and how many of its ids are done or in progress */
    struct retention_entry entry;
    struct restic_repository repo; /* with the stronger key */
    struct expiry_request asked;
    char key[RESTIC_REPOSITORY_KEY_TEXT];
};

static const struct ppn_failure no_memory = {.code = PPN_ERROR_NO_MEMORY, .text = "out of memory"};
static const struct ppn_failure outdated = {
    .code = PPN_ERROR_CONFLICT, .text = "the backups have changed since the preview. Start again"};

static void report(const struct expiry *work, enum report_kind kind)
{
    struct report_event event = {.kind = kind, .at_ms = verify_clock(work->backups).unix_ms};

    memcpy(event.repo, work->key, sizeof(event.repo));
    node_report_add(work->backups->verifier->report, event);
}

static void succeed(const struct expiry *work)
{
    uint64_t backups = ppn_json_count(work->plan, "expired_count");
    uint64_t leftovers = ppn_json_count(work->plan, "leftovers");
    const char *location = work->repo.location.text;

    node_task_end(
        work->task, NULL,
        json_pack("{s:o, s:s, s:I, s:I}", "message",
                  json_sprintf("Deleted %" PRIu64 " backup%s and %" PRIu64 " leftover%s from %s.",
                               backups, backups == 1 ? "" : "s", leftovers,
                               leftovers == 1 ? "" : "s", location),
                  "place", location, "expired_count", (json_int_t)backups, "leftovers",
                  (json_int_t)leftovers));
}

/* ---- prune ---- */

static void on_pruned(void *context, const struct node_restic_result *,
                      const struct ppn_failure *failure)
{
    struct expiry *work = context;

    work->job = NULL;
    if (failure != NULL) {
        node_task_end(work->task, failure, NULL);
        return;
    }

    report(work, REPORT_PRUNED);
    succeed(work);
}

static void prune(void *context)
{
    struct expiry *work = context;
    struct node_restic_request request = {.repo = &work->repo, .context = work, .done = on_pruned};

    if (!node_verify_may_prune(work->backups, work->key, false)) {
        node_task_advise(work->task, PPN_NEXT(REPAIR_BACKUPS),
                         "No space was freed, because some backups have lost data. A week after "
                         "the damage was found, {next} makes the gaps permanent");
        succeed(work);
        return;
    }

    work->job = node_restic_run(work->backups->restics, &request, retention_prune_arguments);
    if (work->job == NULL)
        on_pruned(work, NULL, &no_memory);
}

/* ---- forget ---- */

static const json_t *group_of(const struct expiry *work)
{
    return json_array_get(json_object_get(work->plan, "groups"), work->group);
}

/* Leftovers are not backups, so they get no entry. */
static void write_history(struct expiry *work, bool running, bool failed)
{
    const struct retention_history *history = &work->backups->verifier->deleter->history;
    if (work->entry.vm[0] == '\0')
        return;

    work->entry.running = running;
    work->entry.failed = failed;
    history->write(history->context, &work->entry);
}

/* The loss watch (loss.h) remembers a limited number of announced deletions, so it must see a
 * listing after each batch. If this listing fails, the next one may still be in time. */
static void on_relisted(void *context, const struct node_restic_result *,
                        const struct ppn_failure *)
{
    struct expiry *work = context;

    work->job = NULL;
    node_task_repeat(work->task, ppn_ms(0));
}

static void on_forgotten(void *context, const struct node_restic_result *,
                         const struct ppn_failure *failure)
{
    struct expiry *work = context;

    work->job = NULL;
    write_history(work, false, failure != NULL);
    if (failure != NULL) {
        node_task_end(work->task, failure, NULL);
        return;
    }

    report(work, REPORT_FORGOT);
    work->done += work->running;

    struct node_restic_request request = {
        .repo = &work->repo, .context = work, .done = on_relisted};
    if (work->entry.vm[0] != '\0')
        work->job = node_restic_list(work->backups->restics, &request);
    if (work->job == NULL)
        on_relisted(work, NULL, NULL);
}

/* Returns false unless the group is for a pending request to delete a removed VM's backups. */
static bool find_deletion(const struct expiry *work, struct backup_deletion *deletion)
{
    struct ppn_request_id vm;

    return ppn_request_id_parse(ppn_json_text(group_of(work), "removed"), &vm) == PPN_OK &&
           node_deletion_find(work->backups, work->key, &vm, deletion);
}

static void forget_some(struct expiry *work, const json_t *ids)
{
    struct node_restic_request request = {
        .repo = &work->repo, .context = work, .done = on_forgotten};
    const char *arguments[1 + DELETION_FORGET_MAX + 1] = {"forget"};
    bool removed = json_object_get(group_of(work), "removed") != NULL;
    struct backup_deletion deletion;
    bool changed = removed && !find_deletion(work, &deletion);

    work->running = 0;
    while (work->running < DELETION_FORGET_MAX &&
           work->done + work->running < json_array_size(ids)) {
        const char *id = json_string_value(json_array_get(ids, work->done + work->running));
        changed |= node_backup_is_pinned(work->backups, id);
        arguments[++work->running] = id;
    }

    work->job = changed ? NULL : node_restic_run(work->backups->restics, &request, arguments);
    if (work->job == NULL) {
        node_task_end(work->task, changed ? &outdated : &no_memory, NULL);
        return;
    }

    work->entry = (struct retention_entry){.action = "delete backups"};
    (void)ppn_text_copy(work->entry.vm, sizeof(work->entry.vm),
                        ppn_json_text(group_of(work), "name"));
    (void)snprintf(work->entry.note, sizeof(work->entry.note),
                   "%zu in %.150s, with a stronger key; %s%.32s", work->running,
                   work->repo.location.text, removed ? "the VM was removed" : "the schedule keeps ",
                   removed ? "" : ppn_json_text(work->plan, "keep"));
    write_history(work, true, false);
}

static void forget(void *context)
{
    struct expiry *work = context;
    struct backup_deletion deletion;
    struct ppn_failure failure;

    if (node_expiry_check(work->backups, work->key, &failure) != PPN_OK) {
        node_task_end(work->task, &failure, NULL);
        return;
    }

    for (; group_of(work) != NULL; work->group++, work->done = 0) {
        const json_t *ids = json_object_get(group_of(work), "ids");
        if (work->done < json_array_size(ids)) {
            forget_some(work, ids);
            return;
        }
        if (find_deletion(work, &deletion))
            node_deletion_drop(work->backups, work->key, deletion);
    }
    node_task_go(work->task, PRUNE);
}

/* ---- plan ---- */

static void on_listed(void *context, const struct node_restic_result *result,
                      const struct ppn_failure *failure)
{
    struct expiry *work = context;

    work->job = NULL;
    if (failure == NULL)
        work->plan = node_expiry_plan(work->backups, work->repo.location.text, result,
                                      work->asked.trust_dates);

    if (work->plan == NULL)
        node_task_end(work->task, failure != NULL ? failure : &no_memory, NULL);
    else if (strcmp(ppn_json_text(work->plan, "plan"), work->asked.plan) != 0)
        node_task_end(work->task, &outdated, NULL);
    else
        node_task_go(work->task, FORGET);
}

static void plan(void *context)
{
    struct expiry *work = context;
    struct node_restic_request request = {.repo = &work->repo, .context = work, .done = on_listed};
    struct ppn_failure failure;

    if (node_repository_find(work->backups, work->key, &work->repo, &failure) != PPN_OK ||
        node_stronger_key_apply(work->backups, &work->asked.stronger, &work->repo, &failure) !=
            PPN_OK) {
        node_task_end(work->task, &failure, NULL);
        return;
    }

    work->job = node_expiry_list(work->backups, &request);
    if (work->job == NULL)
        on_listed(work, NULL, &no_memory);
}

/* ---- the task ---- */

static bool open_work(void *context, struct node_task *task, void *backups)
{
    struct expiry *work = context;

    work->task = task;
    work->backups = backups;
    restic_repository_key(node_task_state_text(task, "place"), work->key);
    if (!node_task_resumed(task))
        return true;

    node_task_end(task, &BACKUP_STRONGER_KEY_LOST, NULL);
    return false;
}

static void cancel(void *context)
{
    struct expiry *work = context;

    if (work->entry.running)
        write_history(work, false, true);
    node_task_end(work->task, &PPN_FAILURE(PPN_ERROR_CANCELLED, "the expiry was cancelled"), NULL);
}

static void close_work(void *context)
{
    struct expiry *work = context;

    node_restic_cancel(work->job);
    json_decref(work->plan);
    sodium_memzero(&work->repo, sizeof(work->repo));
    sodium_memzero(&work->asked, sizeof(work->asked));
}

static const struct node_step_row steps[] = {
    [PLAN] = {"plan", "Checking the backups", .run = plan},
    [FORGET] = {"forget", "Deleting expired backups", .run = forget},
    [PRUNE] = {"prune", "Deleting unused data", .run = prune}};

const struct node_task_kind expiry_task_kind = {.name = "expire-backups",
                                                .version = 1,
                                                .steps = steps,
                                                .step_count = sizeof(steps) / sizeof(steps[0]),
                                                .work_size = sizeof(struct expiry),
                                                .open_work = open_work,
                                                .on_cancel = cancel,
                                                .close_work = close_work};

void node_expiry_begin(const struct node_flows *flows, struct api_request *request,
                       struct node_task_request *task, const char *location,
                       const struct expiry_request *asked)
{
    struct expiry work = {.asked = *asked};

    task->kind = &expiry_task_kind;
    task->subject = "server";
    task->step.state = json_pack("{s:s}", "place", location);
    task->work = &work;
    node_serve_begin_task(flows, request, task);
    task->work = NULL;
    sodium_memzero(&work, sizeof(work));
}
