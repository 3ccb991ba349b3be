// SPDX-License-Identifier: ISC
#include "services/backup/settings/task.h"

#include <stdio.h>

#include "lib/base/advice_json.h"
#include "lib/os/os_random.h"
#include "node/membership/time.h"
#include "node/tasks/task_record.h"
#include "node/vms/directory.h"
#include "pool/admission/admission.h"
#include "services/backup/settings/apply.h"
#include "services/backup/settings/collect.h"
#include "services/backup/settings/plan.h"
#include "services/backup/settings/plan_item.h"
#include "services/backup/settings/source.h"

enum {
    POLL_MS = 250,
    RETRY_S = 2,
    /* how long to wait for disks, servers and members after a power cut */
    RESUME_TIMEOUT_S = 15 * 60,
    BUSY_TIMEOUT_S = 60,
    LISTED_POLLS = 120 /* how often to check for a restored VM in this node's list */
};

enum row { READ, APPLY, ROWS };

struct restore_all {
    const struct node_flows *flows;
    struct node_task *task;
    json_t *state, *source;
    struct restore_source *reader;
    bool repeats; /* an earlier daemon may have completed the current step */
    unsigned listed_polls;
    struct restore_apply apply;
};

static json_t *current_item(const struct restore_all *restore)
{
    return json_object_get(restore->state, "item");
}

static json_t *remaining_steps(const struct restore_all *restore)
{
    return json_object_get(current_item(restore), "steps");
}

static bool step_is(const struct restore_all *restore, const char *kind)
{
    return strcmp(ppn_json_text(json_array_get(remaining_steps(restore), 0), "do"), kind) == 0;
}

static void store_step(const struct restore_all *restore)
{
    char text[TASK_TEXT_MAX + 1];
    (void)snprintf(text, sizeof(text), "Restoring: %s",
                   ppn_json_text(current_item(restore), "title"));
    json_auto_t *valid = json_string(text);
    json_t *stored = json_deep_copy(restore->state);

    /* A destination's step has its secrets. After a restart, the plan has that item again. */
    if (strcmp(ppn_json_text(current_item(restore), "kind"), "destination") == 0)
        (void)json_object_del(stored, "item");
    node_task_step(restore->task,
                   &(struct node_task_step){APPLY, json_string_value(valid), stored});
}

/* ---- the end ---- */

static size_t count_items(const json_t *items, const char *state)
{
    size_t count = 0;
    for (size_t i = 0; i < json_array_size(items); i++)
        count += plan_is(json_array_get(items, i), state);
    return count;
}

/* A task's result has a size limit. The list of failures matters most, so it is dropped last. */
static void shorten(json_t *result)
{
    static const char *const states[] = {"present",     "done",   "skipped",
                                         "unavailable", "failed", NULL};
    json_t *items = json_object_get(result, "items");

    for (const char *const *state = states;
         *state != NULL && json_dumpb(result, NULL, 0, JSON_COMPACT) > TASK_DATA_MAX / 2; state++) {
        for (size_t i = json_array_size(items); i-- > 0;)
            if (plan_is(json_array_get(items, i), *state))
                (void)json_array_remove(items, i);
    }
}

static void end(const struct restore_all *restore, json_t *result)
{
    const json_t *items = json_object_get(result, "items");
    size_t done = count_items(items, "done"), failed = count_items(items, "failed");
    struct ppn_failure failure = {.code = PPN_ERROR_NO_MEMORY, .text = "out of memory"};

    if (failed > 0)
        (void)ppn_fail(
            &failure, PPN_ERROR_IO,
            "%zu of %zu items could not be restored; fix the causes and restore again, which "
            "skips what the pool already has",
            failed, done + failed);
    else
        (void)ppn_json_put(result, "message",
                           json_sprintf("Restored %zu item%s.", done, done == 1 ? "" : "s"));

    shorten(result);
    node_task_end(restore->task, failed > 0 || result == NULL ? &failure : NULL, result);
}

/* ---- items ---- */

static void begin_next_item(struct restore_all *restore)
{
    json_auto_t *current = settings_current(restore->flows);
    const struct restore_inputs inputs = {json_object_get(restore->state, "request"),
                                          restore->source, current,
                                          json_object_get(restore->state, "finished")};
    json_auto_t *items = restore_plan(&inputs);
    json_t *item = ppn_json_item(items, "state", "ready");
    if (json_object_set(restore->state, "item", item) != 0) {
        end(restore, restore_plan_view(&inputs));
        return;
    }

    /* The ID is stored with the step, so that repeating the step cannot create a second VM. */
    if (step_is(restore, "restore")) {
        uint8_t random[10];
        os_random_bytes(random, sizeof(random));
        struct ppn_request_id id =
            ppn_request_id_make(node_time_now(restore->flows->time).unix_ms, random);
        (void)ppn_json_put(item, "task", ppn_json_uuid(&id));
    }

    restore->listed_polls = 0;
    store_step(restore);
}

static void finish_step(struct restore_all *restore, const struct ppn_failure *failure)
{
    json_t *item = current_item(restore);
    restore->repeats = false;

    (void)json_array_remove(remaining_steps(restore), 0);
    if (failure == NULL && json_array_size(remaining_steps(restore)) > 0) {
        store_step(restore);
        return;
    }

    (void)json_object_del(item, "steps");
    (void)ppn_json_put(item, "state", json_string(failure == NULL ? "done" : "failed"));
    if (failure != NULL) {
        (void)json_object_del(item, "next");
        (void)ppn_json_put(ppn_advice_add(item, &failure->advice), "text",
                           json_string(failure->text));
    }

    (void)json_array_append(json_object_get(restore->state, "finished"), item);
    begin_next_item(restore);
}

/* ---- steps ---- */

static bool is_listed(const struct restore_all *restore)
{
    struct ppn_request_id id;
    struct node_vm vm;
    return ppn_request_id_parse(ppn_json_text(current_item(restore), "task"), &id) == PPN_OK &&
           node_vm_by_id(restore->flows->directory, &id, &vm) == PPN_OK;
}

/* The VM's task reports such things as the gaps in a damaged backup, which the owner must see. */
static void copy_report(json_t *item, const json_t *task)
{
    const json_t *notes = json_object_get(task, "notes"), *result = json_object_get(task, "result");
    const char *message = ppn_json_text(result, "message");
    bool needs_stop = message[0] != '\0' && message[strlen(message) - 1] != '.';

    plan_note(item, PLAN_NO_ADVICE, "%s%s", message, needs_stop ? "." : "");
    for (size_t i = 0; json_is_string(json_array_get(notes, i)); i++)
        plan_note(item, PLAN_NO_ADVICE, "%s", json_string_value(json_array_get(notes, i)));
    (void)json_object_set(item, "old_ports", json_object_get(result, "old_ports"));
    (void)json_object_set(item, "warnings", json_object_get(result, "warnings"));
}

/* `task` is NULL while the VM's machine does not respond. */
static void follow_vm(struct restore_all *restore, const json_t *task)
{
    struct ppn_failure failure;

    if (!plan_flag(task, "finished")) {
        node_task_progress_timed(restore->task, ppn_json_count(task, "done_bytes"),
                                 ppn_json_count(task, "total_bytes"));
        node_task_repeat(restore->task, ppn_ms(POLL_MS));
    } else if (ppn_failure_read(json_object_get(task, "error"), "code", "message", &failure)) {
        finish_step(restore, &failure);
    } else if (!is_listed(restore) && restore->listed_polls++ < LISTED_POLLS) {
        node_task_repeat(restore->task, ppn_ms(POLL_MS));
    } else {
        copy_report(current_item(restore), task);
        finish_step(restore, NULL);
    }
}

static void on_applied(void *context, const json_t *answer, const struct ppn_failure *failure)
{
    struct restore_all *restore = context;
    const json_t *task = json_object_get(answer, "task");
    enum ppn_error error = failure != NULL ? failure->code : PPN_OK;

    /* A step that the daemon's shutdown interrupts runs again at the next start. */
    if (restore->flows->pool->stopping)
        return;

    if (step_is(restore, "wait") && error != PPN_ERROR_NOT_FOUND) {
        follow_vm(restore, task);
    } else if (error == PPN_ERROR_BUSY &&
               !node_task_waited(restore->task, ppn_seconds(BUSY_TIMEOUT_S))) {
        node_task_repeat(restore->task, ppn_seconds(RETRY_S));
    } else {
        bool was_done = restore->repeats && error == PPN_ERROR_EXISTS && step_is(restore, "call");
        (void)json_object_set(current_item(restore), "node_id", json_object_get(task, "node_id"));
        finish_step(restore, was_done ? NULL : failure);
    }
}

static void apply_step(void *work)
{
    struct restore_all *restore = work;
    const json_t *item = current_item(restore), *step = json_array_get(remaining_steps(restore), 0);
    json_auto_t *call = NULL;

    if (step_is(restore, "restore")) {
        json_t *body = json_deep_copy(json_object_get(step, "body"));
        (void)json_object_set(body, "id", json_object_get(item, "task"));
        call = plan_call("POST", body, "/v1/restores");
    } else if (step_is(restore, "wait")) {
        call = plan_call("GET", json_null(), "/v1/tasks/%s?node=%s", ppn_json_text(item, "task"),
                         ppn_json_text(item, "node_id"));
    }
    restore_apply_begin(&restore->apply, call != NULL ? call : step);
}

/* ---- reading the destination ---- */

static bool is_as_previewed(const json_t *request, const json_t *source)
{
    const char *mode = ppn_json_text(request, "settings");
    return mode[0] == '\0' || strcmp(mode, "none") == 0 ||
           strcmp(ppn_json_text(request, "settings_backup"),
                  ppn_json_text(json_object_get(source, "settings"), "backup")) == 0;
}

static void on_read(void *context, json_t *source, const struct ppn_failure *failure)
{
    struct restore_all *restore = context;
    struct node_task *task = restore->task;
    restore->reader = NULL;
    restore->source = json_incref(source);

    if (failure != NULL && node_task_resumed(task) &&
        !node_task_waited(task, ppn_seconds(RESUME_TIMEOUT_S)))
        node_task_repeat(task, ppn_seconds(RETRY_S));
    else if (failure != NULL)
        node_task_end(task, failure, NULL);
    else if (!is_as_previewed(json_object_get(restore->state, "request"), source))
        node_task_end(task,
                      &PPN_FAILURE(PPN_ERROR_STALE, "the newest settings are not the ones that you "
                                                    "confirmed; review the preview again"),
                      NULL);
    else if (current_item(restore) != NULL)
        store_step(restore);
    else
        begin_next_item(restore);
}

static void read_destination(void *work)
{
    struct restore_all *restore = work;
    struct ppn_failure failure;

    /* Just after a start, the node does not know which machines can take a VM. */
    const struct node_pool *pool = restore->flows->pool;
    if (node_task_resumed(restore->task) && admission_member_count(pool->log) > 1 &&
        !node_settled(pool)) {
        node_task_repeat(restore->task, ppn_ms(POLL_MS));
        return;
    }

    restore->reader = restore_source_read(
        restore->flows, json_object_get(restore->state, "request"), on_read, restore, &failure);
    if (restore->reader == NULL)
        on_read(restore, NULL, &failure);
}

/* ---- the task ---- */

json_t *restore_all_state(const json_t *request, const struct api_actor *actor)
{
    return json_pack("{sO s[] s{ss ss sb sb}}", "request", request, "finished", "actor", "via",
                     actor->via, "who", actor->who, "owner", actor->owner, "trusted",
                     actor->trusted);
}

static bool open_work(void *work, struct node_task *task, void *context)
{
    struct restore_all *restore = work;
    struct restore_apply *apply = &restore->apply;
    restore->flows = apply->flows = context;
    restore->task = task;
    restore->state = json_deep_copy(node_task_state(task));
    restore->repeats = current_item(restore) != NULL;

    const json_t *actor = json_object_get(restore->state, "actor");
    (void)api_actor_read(ppn_json_text(actor, "via"), ppn_json_text(actor, "who"), &apply->actor);
    apply->actor.owner = plan_flag(actor, "owner");
    apply->actor.trusted = plan_flag(actor, "trusted");
    apply->context = restore;
    apply->done = on_applied;

    node_task_rewind(task, READ);
    return true;
}

static void cancel(void *work)
{
    const struct restore_all *restore = work;
    node_task_end(restore->task,
                  &PPN_FAILURE(PPN_ERROR_CANCELLED,
                               "the restore was cancelled; a VM that was already "
                               "being restored continues as a separate task"),
                  NULL);
}

static void close_work(void *work)
{
    struct restore_all *restore = work;
    restore_source_cancel(restore->reader);
    restore_apply_stop(&restore->apply);
    json_decref(restore->state);
    json_decref(restore->source);
}

static const struct node_step_row rows[ROWS] = {
    [READ] = {"read", "Reading the backups", .run = read_destination},
    [APPLY] = {"apply", "Restoring", .run = apply_step},
};

const struct node_task_kind restore_all_kind = {.name = "restore-all",
                                                .version = 1,
                                                .steps = rows,
                                                .step_count = ROWS,
                                                .work_size = sizeof(struct restore_all),
                                                .open_work = open_work,
                                                .on_cancel = cancel,
                                                .close_work = close_work};
