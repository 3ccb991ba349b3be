// SPDX-License-Identifier: ISC
#include "node/tasks/tasks.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/advice_json.h"
#include "lib/base/assert.h"
#include "lib/base/json.h"
#include "lib/base/log.h"
#include "lib/base/step.h"
#include "lib/os/os_clock.h"
#include "node/pool/pool.h"
#include "node/tasks/task_pause.h"
#include "node/tasks/tasks_internal.h"

enum { RETRY_MS = 1000, END_POLL_MS = 50 };

static const char key_prefix[] = "task/";
enum { PREFIX_SIZE = sizeof(key_prefix) - 1, KEY_SIZE = PREFIX_SIZE + PPN_REQUEST_ID_SIZE };

/* A pending write. It outlives its task, because the store may answer after the task is freed. */
struct task_write {
    struct node_task *task; /* NULL if the task was freed */
};

static void advance(void *context);

static void advance_soon(struct node_task *task)
{
    os_timer_after(&task->timer, ppn_ms(0));
}

static void tell(struct node_task *task)
{
    const struct node_tasks_config *config = &task->tasks->config;
    task->revision++;
    if (task->stored && config->changed != NULL)
        config->changed(config->context, task);
}

static struct ppn_slice key_of(const struct node_task *task, uint8_t key[static KEY_SIZE])
{
    memcpy(key, key_prefix, PREFIX_SIZE);
    memcpy(key + PREFIX_SIZE, task->record.id.bytes, PPN_REQUEST_ID_SIZE);
    return ppn_slice(key, KEY_SIZE);
}

static struct node_task *add_task(struct node_tasks *tasks, const struct task_record *record)
{
    struct node_task *task = calloc(1, sizeof(*task)), **at = &tasks->first;
    if (task == NULL)
        return NULL;
    task->tasks = tasks;
    task->record = *record;
    os_timer_init(&task->timer, tasks->config.pool->loop, advance, task);
    while (*at != NULL)
        at = &(*at)->next;
    *at = task;
    return task;
}

static void drop_change(struct node_task *task)
{
    json_decref(task->change.data);
    task->change = (struct task_change){.wanted = false};
}

static void free_task(struct node_task *task)
{
    struct node_task **at = &task->tasks->first;
    while (*at != task)
        at = &(*at)->next;
    *at = task->next;
    if (task->write != NULL)
        task->write->task = NULL;
    task_close_work(task);
    os_timer_stop(&task->timer);
    drop_change(task);
    task_record_free(&task->record);
    free(task);
}

static uint32_t count(const struct node_tasks *tasks, bool finished)
{
    uint32_t found = 0;
    for (const struct node_task *task = tasks->first; task != NULL; task = task->next)
        found += node_task_finished(task) == finished;
    return found;
}

static uint32_t finished_of(const struct node_tasks *tasks, const struct ppn_node_id *asker)
{
    uint32_t found = 0;
    for (const struct node_task *task = tasks->first; task != NULL; task = task->next)
        found += node_task_finished(task) && ppn_node_id_equal(&task->record.asker, asker);
    return found;
}

static bool is_recent(const struct node_task *task, int64_t now_unix_ms)
{
    return llabs(now_unix_ms - task->record.updated_unix_ms) < (int64_t)NODE_TASKS_RECENT_S * 1000;
}

/* Picks the oldest task of the member that has the most tasks, so that no member can push out the
 * tasks of all others. Returns NULL if it spares them all. */
static struct node_task *next_to_erase(const struct node_tasks *tasks, bool spares_recent)
{
    int64_t now_unix_ms = os_clock_wall().unix_ms;
    const struct ppn_node_id *counted = NULL;
    struct node_task *oldest = NULL;
    uint32_t most = 0, own = 0;

    for (struct node_task *task = tasks->first; task != NULL; task = task->next) {
        if (!node_task_finished(task) || (spares_recent && is_recent(task, now_unix_ms)))
            continue;

        if (counted == NULL || !ppn_node_id_equal(counted, &task->record.asker))
            own = finished_of(tasks, &task->record.asker);
        counted = &task->record.asker;
        if (oldest == NULL || own > most ||
            (own == most && task->record.sequence < oldest->record.sequence)) {
            oldest = task;
            most = own;
        }
    }
    return oldest;
}

/* If the erasing fails, the next start loads the task again, and erases it later. */
static void trim_history(struct node_tasks *tasks)
{
    for (uint32_t left = count(tasks, true); left > NODE_TASKS_HISTORY_MIN; left--) {
        struct node_task *oldest = next_to_erase(tasks, left <= NODE_TASKS_HISTORY_MAX);
        struct store_batch batch;
        uint8_t key[KEY_SIZE];
        if (oldest == NULL)
            return;

        store_batch_init(&batch);
        store_batch_delete(&batch, STORE_META, key_of(oldest, key));
        store_commit(tasks->config.pool->store, &batch, NULL, NULL);
        free_task(oldest);
    }
}

void node_task_log_step(const char *kind, const char *step, const struct ppn_request_id *id)
{
    char text[PPN_UUID_TEXT];
    ppn_request_id_text(id, text);
    ppn_log(PPN_LOG_INFO, "task-step", "kind=%s step=%s id=%s", kind, step, text);
}

static void log_end(const struct task_record *record)
{
    char id[PPN_UUID_TEXT];
    ppn_request_id_text(&record->id, id);
    ppn_log(record->state == TASK_FAILED ? PPN_LOG_WARN : PPN_LOG_INFO, "task-end",
            "kind=%s state=%s id=%s text=\"%s\"", record->kind, task_state_name(record->state), id,
            record->failure.text);
}

/* ---- writing ---- */

/* The record as it will be after the change. It borrows the JSON values. */
static struct task_record changed_record(const struct node_task *task)
{
    const struct task_change *change = &task->change;
    struct task_record record = task->record;
    PPN_ASSERT(task->kind != NULL);
    if (change->end) {
        record.failure = change->failure;
        record.state = change->failure.code == PPN_OK                ? TASK_DONE
                       : change->failure.code == PPN_ERROR_CANCELLED ? TASK_CANCELLED
                                                                     : TASK_FAILED;
        record.data = change->data;
        return record;
    }
    memcpy(record.step, change->step, sizeof(record.step));
    memcpy(record.text, change->text, sizeof(record.text));
    record.no_return = record.no_return || change->no_return;
    record.data = change->data != NULL ? change->data : record.data;
    if (change->data != NULL)
        record.kind_version = task->kind->kind->version;
    return record;
}

/* Tells each caller of node_task_begin whether the first write succeeded. */
static void answer_askers(struct node_task *task, const struct ppn_failure *failure)
{
    uint32_t askers = task->asker_count;
    task->asker_count = 0;
    for (uint32_t i = 0; i < askers; i++)
        task->askers[i].done(task->askers[i].context, failure == NULL ? task : NULL, failure);
}

static void fail_change(struct node_task *task, const struct ppn_failure *failure)
{
    if (!task->stored) {
        answer_askers(task, failure);
        free_task(task);
        return;
    }
    drop_change(task);
    advance_soon(task);
    if (task->kind->kind->on_failure != NULL)
        task->kind->kind->on_failure(task->work, failure);
    else
        node_task_end(task, failure, NULL);
}

static void write_failed(struct node_task *task, enum ppn_error error)
{
    const char *node = task->tasks->config.pool->name;
    struct ppn_failure failure;
    if (!task->change.retry || error == PPN_ERROR_TOO_BIG) {
        (void)ppn_fail(
            &failure, error, "%s cannot record the task: %s%s", node, ppn_error_text(error),
            error == PPN_ERROR_NO_SPACE ? "; free up disk space there, and try again" : "");
        fail_change(task, &failure);
        return;
    }
    node_task_note(
        task, "%s cannot record the task (%s). The task continues as soon as it can be recorded",
        node, ppn_error_text(error));
    os_timer_after(&task->timer, ppn_ms(RETRY_MS));
}

static void apply_change(struct node_task *task)
{
    struct task_record record = changed_record(task);
    bool first = !task->stored, new_step = first || strcmp(record.step, task->record.step) != 0;
    json_incref(record.data);
    json_decref(task->record.data);
    task->record = record;
    task->stored = true;
    if (new_step || node_task_finished(task)) {
        node_task_progress(task, 0, 0);
        node_task_pause(task, NULL);
    }
    drop_change(task);
    advance_soon(task);
    if (node_task_finished(task))
        log_end(&task->record);
    else if (new_step)
        node_task_log_step(record.kind, record.step, &record.id);
    tell(task);
    answer_askers(task, NULL);
    if (node_task_finished(task))
        trim_history(task->tasks);
    else if (first)
        task_open_work(task);
    else
        task_run_step(task);
}

static void after_write(struct node_task *task, enum ppn_error error)
{
    if (!task->change.written) /* only a cancellation was written; it proceeds either way */
        advance_soon(task);
    else if (error != PPN_OK)
        write_failed(task, error);
    else
        apply_change(task);
}

static void on_written(void *context, enum ppn_error error)
{
    struct task_write *write = context;
    struct node_task *task = write->task;
    free(write);
    if (task == NULL)
        return;
    task->write = NULL;
    after_write(task, error);
}

static void write_task(struct node_task *task)
{
    struct store_batch batch;
    uint8_t key[KEY_SIZE];
    task->record.updated_unix_ms = os_clock_wall().unix_ms;
    task->record.sequence = ++task->tasks->sequence;
    task->cancel_unwritten = false;
    task->change.written = task->change.wanted;
    struct task_record record = task->change.wanted ? changed_record(task) : task->record;
    char *text = task_record_encode(&record);
    task->write = text != NULL ? malloc(sizeof(*task->write)) : NULL;
    if (task->write == NULL) {
        free(text);
        after_write(task, PPN_ERROR_NO_MEMORY);
        return;
    }
    task->write->task = task;
    store_batch_init(&batch);
    store_batch_put(&batch, STORE_META, key_of(task, key), ppn_slice(text, strlen(text)));
    free(text);
    store_commit(task->tasks->config.pool->store, &batch, on_written, task->write);
}

static bool fits(const json_t *data)
{
    return data == NULL ||
           json_dumpb(data, NULL, 0, JSON_COMPACT | JSON_ENCODE_ANY) <= TASK_DATA_MAX;
}

static bool end_waits(struct node_task *task)
{
    const struct node_tasks_config *config = &task->tasks->config;
    struct task_change *change = &task->change;
    change->waits =
        change->waits && !config->may_end(config->context, task, !change->asked, change->data);
    change->asked = true;
    if (change->waits)
        os_timer_after(&task->timer, ppn_ms(END_POLL_MS));
    return change->waits;
}

/* Does the next thing that is due. A task has one write at a time. */
static void advance(void *context)
{
    struct node_task *task = context;
    bool cancelling = node_task_cancelling(task) && task->kind != NULL;
    struct ppn_failure failure;
    if (task->write != NULL || end_waits(task))
        return;
    if (task->change.no_return && cancelling) {
        task->cancel_told = true;
        (void)ppn_fail(&failure, PPN_ERROR_CANCELLED, "it was cancelled");
        fail_change(task, &failure);
    } else if (!fits(task->change.data)) {
        write_failed(task, PPN_ERROR_TOO_BIG);
    } else if (task->change.wanted || (cancelling && task->cancel_unwritten)) {
        write_task(task);
    } else if (cancelling && !task->cancel_told && task->kind->kind->on_cancel != NULL) {
        task->cancel_told = true;
        task->kind->kind->on_cancel(task->work);
    } else {
        answer_askers(task, NULL);
    }
}

/* ---- what a kind asks for ---- */

void node_task_step(struct node_task *task, const struct node_task_step *step)
{
    const struct node_task_kind *kind = task->kind->kind;
    struct task_change *change = &task->change;
    PPN_ASSERT(!change->wanted && !node_task_finished(task));
    PPN_ASSERT(step->row < kind->step_count);
    const struct node_step_row *row = &kind->steps[step->row];
    const char *text = step->text != NULL ? step->text : row->text;
    *change = (struct task_change){.wanted = true,
                                   .data = step->state,
                                   .no_return = row->no_return,
                                   .retry = row->retry && task->stored};
    bool named = ppn_text_copy(change->step, sizeof(change->step), row->name);
    PPN_ASSERT(named);
    task_text_copy(change->text, sizeof(change->text), text != NULL ? text : row->name);
    task->row = step->row;
    os_timer_stop(&task->work_timer);
    advance_soon(task);
}

void node_task_go(struct node_task *task, unsigned row)
{
    node_task_step(task, &(struct node_task_step){.row = row});
}

void node_task_end(struct node_task *task, const struct ppn_failure *failure, json_t *result)
{
    struct task_change *change = &task->change;
    PPN_ASSERT(!change->wanted && !node_task_finished(task));
    PPN_ASSERT(failure == NULL || failure->code != PPN_OK);
    if (!fits(result)) {
        json_decref(result);
        result = NULL;
    }
    *change = (struct task_change){.wanted = true, .end = true, .retry = true, .data = result};
    const struct node_task_kind *kind = node_task_kind_of(task);
    change->waits =
        failure == NULL && (kind->replicated || kind->adds_snapshots || kind->removes_snapshots);
    if (failure != NULL) {
        change->failure.code = failure->code;
        change->failure.advice = failure->advice;
        task_text_copy(change->failure.text, sizeof(change->failure.text), failure->text);
    }
    task_close_work(task); /* done last, because `failure` may point into the work */
    advance_soon(task);
}

void task_rewrite(struct node_task *task)
{
    write_task(task);
    tell(task);
}

void node_task_progress(struct node_task *task, uint64_t done_bytes, uint64_t total_bytes)
{
    task->revision += task->done_bytes != done_bytes || task->total_bytes != total_bytes;
    task->done_bytes = done_bytes;
    task->total_bytes = total_bytes;
    task->revision += task->estimate.remaining_s > 0;
    task->estimate = (struct task_estimate){0};
}

void node_task_pause(struct node_task *task, const char *reason)
{
    const char *text = reason != NULL ? reason : "";

    task->revision += strcmp(task->pause, text) != 0;
    task_text_copy(task->pause, sizeof(task->pause), text);
}

void node_task_progress_timed(struct node_task *task, uint64_t done_bytes, uint64_t total_bytes)
{
    uint32_t before_s = task->estimate.remaining_s;
    task_estimate_update(&task->estimate, os_now(task->tasks->config.pool->loop), done_bytes,
                         total_bytes);

    task->revision += task->done_bytes != done_bytes || task->total_bytes != total_bytes ||
                      task->estimate.remaining_s != before_s;
    task->done_bytes = done_bytes;
    task->total_bytes = total_bytes;
}

__attribute__((format(printf, 3, 0))) static void add_note(struct node_task *task,
                                                           const struct ppn_advice *advice,
                                                           const char *format, va_list arguments)
{
    char text[TASK_TEXT_MAX + 1];
    json_t *notes = task->record.notes, *steps = task->record.notes_advice;
    ppn_vadvise(text, sizeof(text), advice, format, arguments);
    task_text_copy(text, sizeof(text), text);
    if (ppn_json_has(notes, text))
        return;
    if (json_array_size(notes) == TASK_NOTES_MAX) {
        (void)json_array_remove(notes, 0);
        (void)json_array_remove(steps, 0);
    }
    if (advice->next.action != PPN_ACTION_NONE) {
        steps = task->record.notes_advice = steps != NULL ? steps : json_array();
        for (size_t i = json_array_size(steps); i < json_array_size(notes); i++)
            (void)json_array_append_new(steps, json_object());
        (void)json_array_append_new(steps, ppn_advice_add(json_object(), advice));
    }
    (void)json_array_append_new(notes, json_string(text));
    task->revision++;
}

void node_task_note(struct node_task *task, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    add_note(task, &PPN_CAUSE(NONE), format, arguments);
    va_end(arguments);
}

void node_task_advise(struct node_task *task, struct ppn_advice advice, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    add_note(task, &advice, format, arguments);
    va_end(arguments);
}

enum ppn_error node_task_cancel(struct node_task *task, struct ppn_failure *failure)
{
    enum ppn_error error = task_check_cancel(task, failure);
    if (error != PPN_OK || task->record.state != TASK_RUNNING)
        return error;
    task->record.state = TASK_CANCELLING;
    task->cancel_unwritten = true;
    advance_soon(task);
    tell(task);
    return PPN_OK;
}

/* ---- beginning ---- */

static const struct task_kind *find_kind(const struct node_tasks *tasks, const char *name)
{
    for (uint32_t i = 0; i < tasks->kind_count; i++) {
        if (strcmp(tasks->kinds[i].kind->name, name) == 0)
            return &tasks->kinds[i];
    }
    return NULL;
}

void node_tasks_register(struct node_tasks *tasks, const struct node_task_kind *kind, void *context)
{
    PPN_ASSERT(tasks->kind_count < NODE_TASK_KINDS_MAX && find_kind(tasks, kind->name) == NULL);
    PPN_ASSERT(strlen(kind->name) <= PPN_TASK_KIND_MAX && kind->steps != NULL &&
               kind->open_work != NULL);
    tasks->kinds[tasks->kind_count++] = (struct task_kind){kind, context};
}

static enum ppn_error add_asker(struct node_task *task, node_task_fn *done, void *context,
                                struct ppn_failure *failure)
{
    if (done == NULL)
        return PPN_OK;
    if (task->asker_count == TASK_ASKERS_MAX)
        return ppn_fail(failure, PPN_ERROR_BUSY, "this task is being recorded; try again");
    task->askers[task->asker_count++] = (struct task_asker){done, context};
    return PPN_OK;
}

static enum ppn_error begin_again(struct node_task *task, const struct node_task_request *request,
                                  node_task_fn *done, void *context, struct ppn_failure *failure)
{
    if (strcmp(task->record.kind, request->kind->name) != 0 ||
        !ppn_request_id_equal(&task->record.vm, &request->vm) ||
        !ppn_node_id_equal(&task->record.asker, &request->asker))
        return ppn_fail(failure, PPN_ERROR_CONFLICT, NODE_TASK_ID_TAKEN);
    advance_soon(task);
    return add_asker(task, done, context, failure);
}

static enum ppn_error begin_new(struct node_tasks *tasks, const struct node_task_request *request,
                                node_task_fn *done, void *context, struct ppn_failure *failure)
{
    struct task_record record = {.id = request->id,
                                 .vm = request->vm,
                                 .kind_version = request->kind->version,
                                 .asker = request->asker,
                                 .created_unix_ms = os_clock_wall().unix_ms};
    enum ppn_error error = node_tasks_check_free(tasks, &request->vm, failure);
    if (error != PPN_OK)
        return error;
    if (count(tasks, false) >= NODE_TASKS_UNFINISHED_MAX)
        return ppn_fail_with(failure, PPN_ERROR_FULL, PPN_NEXT(LIST_TASKS),
                             "%s has %d unfinished tasks; see {next}", tasks->config.pool->name,
                             NODE_TASKS_UNFINISHED_MAX);
    (void)ppn_text_copy(record.kind, sizeof(record.kind), request->kind->name);
    task_text_copy(record.subject, sizeof(record.subject),
                   request->subject != NULL ? request->subject : "");
    record.notes = json_array();
    void *work = calloc(1, request->kind->work_size);
    struct node_task *task = record.notes != NULL && work != NULL ? add_task(tasks, &record) : NULL;
    if (task == NULL) {
        free(work);
        task_record_free(&record);
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    }
    if (request->work != NULL)
        memcpy(work, request->work, request->kind->work_size);
    task->work = work;
    task->kind = find_kind(tasks, request->kind->name);
    PPN_ASSERT(task->kind != NULL);
    json_incref(request->step.state);
    node_task_step(task, &request->step);
    return add_asker(task, done, context, failure);
}

enum ppn_error node_task_begin(struct node_tasks *tasks, const struct node_task_request *request,
                               node_task_fn *done, void *context, struct ppn_failure *failure)
{
    struct node_task *task = tasks->first;
    while (task != NULL && !ppn_request_id_equal(&task->record.id, &request->id))
        task = task->next;
    enum ppn_error error;
    if (ppn_request_id_equal(&request->id,
                             &(struct ppn_request_id){{0}})) /* zero stands for "none" */
        error = ppn_fail(failure, PPN_ERROR_INVALID, "the id of a task must not be all zeros");
    else if (task != NULL)
        error = begin_again(task, request, done, context, failure);
    else
        error = begin_new(tasks, request, done, context, failure);
    json_decref(request->step.state);
    return error;
}

/* ---- opening and closing ---- */

struct loading {
    struct node_tasks *tasks;
    enum ppn_error error;
};

static bool load_task(void *context, struct ppn_slice, struct ppn_slice value, enum ppn_error error)
{
    struct loading *loading = context;
    struct task_record record;
    if (error == PPN_OK)
        error = task_record_decode(value, &record);
    if (error != PPN_OK) {
        ppn_log(PPN_LOG_WARN, "task-unreadable", "text=\"a stored task is ignored: %s\"",
                ppn_error_text(error));
        return true;
    }
    struct node_task *task = add_task(loading->tasks, &record);
    if (task == NULL) {
        task_record_free(&record);
        loading->error = PPN_ERROR_NO_MEMORY;
        return false;
    }
    task->stored = true;
    if (record.sequence > loading->tasks->sequence)
        loading->tasks->sequence = record.sequence;
    return true;
}

enum ppn_error node_tasks_open(const struct node_tasks_config *config, struct node_tasks **tasks,
                               struct ppn_failure *failure)
{
    struct loading loading = {.tasks = calloc(1, sizeof(*loading.tasks))};
    *tasks = loading.tasks;
    if (loading.tasks == NULL)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    loading.tasks->config = *config;
    enum ppn_error error = store_scan(config->pool->store, STORE_META,
                                      ppn_slice(key_prefix, PREFIX_SIZE), load_task, &loading);
    error = error != PPN_OK ? error : loading.error;
    if (error == PPN_OK)
        return PPN_OK;
    node_tasks_close(loading.tasks);
    *tasks = NULL;
    return ppn_fail(failure, error, "the stored tasks cannot be read: %s", ppn_error_text(error));
}

void node_tasks_resume(struct node_tasks *tasks)
{
    for (struct node_task *task = tasks->first; task != NULL; task = task->next) {
        const struct task_kind *kind = find_kind(tasks, task->record.kind);
        char id[PPN_UUID_TEXT];
        if (node_task_finished(task) || task->kind != NULL)
            continue;
        if (kind == NULL || task->record.kind_version > kind->kind->version ||
            !task_find_row(kind->kind, task->record.step, &task->row)) {
            node_task_note(task, "Only a newer ppn-node can continue this task: upgrade %s",
                           tasks->config.pool->name);
            continue;
        }
        ppn_request_id_text(&task->record.id, id);
        ppn_log(PPN_LOG_INFO, "task-resumed", "kind=%s step=%s id=%s", task->record.kind,
                task->record.step, id);
        task->work = calloc(1, kind->kind->work_size);
        if (task->work == NULL) {
            node_fatal(tasks->config.pool, "tasks", "out of memory");
            return;
        }
        task->kind = kind;
        task->resumed = true;
        advance_soon(task);
        task_open_work(task);
    }
}

void node_tasks_close(struct node_tasks *tasks)
{
    struct ppn_failure stops;
    if (tasks == NULL)
        return;
    (void)ppn_fail(&stops, PPN_ERROR_CLOSED, "ppn-node is stopping");
    for (struct node_task *task = tasks->first; task != NULL; task = task->next) {
        answer_askers(task, &stops);
        task_close_work(task);
    }
    for (struct node_task *task = tasks->first, *next; task != NULL; task = next) {
        next = task->next;
        free_task(task);
    }
    free(tasks);
}
