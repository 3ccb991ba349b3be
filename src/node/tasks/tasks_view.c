// SPDX-License-Identifier: ISC

#include "lib/base/json.h"
#include "lib/base/step.h"
#include "lib/base/task_id.h"
#include "lib/model/vm.h"
#include "node/pool/pool.h"
#include "node/tasks/tasks_internal.h"

const struct ppn_request_id *node_task_id(const struct node_task *task)
{
    return &task->record.id;
}

const struct ppn_request_id *node_task_vm(const struct node_task *task)
{
    return &task->record.vm;
}

const struct ppn_node_id *node_task_asker(const struct node_task *task)
{
    return &task->record.asker;
}

const struct node_task_kind *node_task_kind_of(const struct node_task *task)
{
    return task->kind != NULL ? task->kind->kind : NULL;
}

const char *node_task_kind_name(const struct node_task *task)
{
    return task->record.kind;
}

const char *node_task_subject(const struct node_task *task)
{
    return task->record.subject;
}

const char *node_task_step_name(const struct node_task *task)
{
    return task->record.step;
}

const json_t *node_task_state(const struct node_task *task)
{
    return node_task_finished(task) ? NULL : task->record.data;
}

const char *node_task_state_text(const struct node_task *task, const char *key)
{
    const char *text = json_string_value(json_object_get(node_task_state(task), key));
    return text != NULL ? text : "";
}

unsigned node_task_row(const struct node_task *task)
{
    return task->row;
}

bool node_task_storing(const struct node_task *task)
{
    return task->change.wanted;
}

bool node_task_resumed(const struct node_task *task)
{
    return task->resumed;
}

uint32_t node_task_version(const struct node_task *task)
{
    return task->record.kind_version;
}

bool node_task_cancelling(const struct node_task *task)
{
    return task->record.state == TASK_CANCELLING;
}

bool node_task_finished(const struct node_task *task)
{
    return task_state_is_end(task->record.state);
}

uint64_t node_task_revision(const struct node_task *task)
{
    return task->revision;
}

void *node_task_work(const struct node_task *task)
{
    return task->opened ? task->work : NULL;
}

const struct node_task_origin *node_task_origin(const struct node_task *task)
{
    return &task->origin;
}

void node_task_set_origin(struct node_task *task, const struct node_task_origin *origin)
{
    task->origin = *origin;
    task->revision++;
}

struct node_task *node_tasks_next(const struct node_tasks *tasks, const struct node_task *task)
{
    struct node_task *next = task != NULL ? task->next : tasks->first;
    while (next != NULL && !next->stored)
        next = next->next;
    return next;
}

struct node_task *node_tasks_find(const struct node_tasks *tasks, const struct ppn_request_id *id)
{
    struct node_task *task = node_tasks_next(tasks, NULL);
    while (task != NULL && !ppn_request_id_equal(&task->record.id, id))
        task = node_tasks_next(tasks, task);
    return task;
}

struct node_task *node_tasks_holder(const struct node_tasks *tasks, const struct ppn_request_id *vm)
{
    static const struct ppn_request_id none;
    if (tasks == NULL || ppn_request_id_equal(vm, &none))
        return NULL;
    struct node_task *task = tasks->first;
    while (task != NULL &&
           (node_task_finished(task) || !ppn_request_id_equal(&task->record.vm, vm)))
        task = task->next;
    return task;
}

void node_tasks_mark(const struct node_tasks *tasks, struct ppn_vm_info *info)
{
    const struct node_task *task = node_tasks_holder(tasks, &info->id);
    (void)ppn_text_copy(info->status.task, sizeof(info->status.task),
                        task != NULL && task->stored ? task->record.kind : "");
}

enum ppn_error task_check_cancel(const struct node_task *task, struct ppn_failure *failure)
{
    const struct task_record *record = &task->record;
    if (record->state == TASK_CANCELLED)
        return PPN_OK;
    if (node_task_finished(task) || task->change.end)
        return ppn_fail(failure, PPN_ERROR_CONFLICT, "the %s of %s has already ended", record->kind,
                        record->subject);
    if (task->kind == NULL)
        return ppn_fail(failure, PPN_ERROR_VERSION,
                        "only a newer ppn-node can end the %s of %s: upgrade %s", record->kind,
                        record->subject, task->tasks->config.pool->name);
    if (record->state == TASK_RUNNING &&
        (record->no_return || task->change.no_return || task->kind->kind->on_cancel == NULL))
        return ppn_fail(failure, PPN_ERROR_CONFLICT,
                        "the %s of %s has gone too far to be cancelled, and will run to the end",
                        record->kind, record->subject);
    return PPN_OK;
}

static bool is_cancellable(const struct node_task *task)
{
    return task->record.state == TASK_RUNNING && task_check_cancel(task, NULL) == PPN_OK;
}

enum ppn_error node_tasks_check_free(const struct node_tasks *tasks,
                                     const struct ppn_request_id *vm, struct ppn_failure *failure)
{
    const struct node_task *task = node_tasks_holder(tasks, vm);
    char id[PPN_UUID_TEXT];
    if (task == NULL)
        return PPN_OK;
    ppn_request_id_text(&task->record.id, id);
    const char *shown = ppn_task_short_id(id);
    if (!is_cancellable(task))
        return ppn_fail_with(failure, PPN_ERROR_CONFLICT, PPN_NEXT(WAIT_TASK, shown),
                             "VM %s is busy with a task (%s); wait for it: {next}",
                             task->record.subject, task->record.kind);
    return ppn_fail_with(failure, PPN_ERROR_CONFLICT,
                         PPN_NEXT_OR(PPN_STEP(WAIT_TASK, shown), PPN_STEP(CANCEL_TASK, shown)),
                         "VM %s is busy with a task (%s); wait for it: {next}, or end it: {other}",
                         task->record.subject, task->record.kind);
}

static json_t *bytes_json(uint64_t bytes)
{
    return json_integer(bytes > INT64_MAX ? INT64_MAX : (json_int_t)bytes);
}

json_t *node_task_json(const struct node_task *task)
{
    const struct node_pool *pool = task->tasks->config.pool;
    char node_id[PPN_HEX_MAX], scratch[PPN_FINGERPRINT_TEXT];
    bool own = ppn_node_id_equal(&task->record.asker, &pool->identity.id);
    const char *asker = own ? pool->name : node_member_name(pool, &task->record.asker, scratch);
    ppn_hex(pool->identity.id.bytes, sizeof(pool->identity.id.bytes), node_id);
    json_t *json = task_record_json(&task->record);
    bool made =
        ppn_json_put(json, "node", json_string(pool->name)) &&
        ppn_json_put(json, "node_id", json_string(node_id)) &&
        ppn_json_put(json, "asked_by", json_string(asker)) &&
        ppn_json_put(json, "who", json_string(task->origin.who)) &&
        ppn_json_put(json, "via", json_string(task->origin.via[0] ? task->origin.via : "pool")) &&
        ppn_json_put(json, "finished", json_boolean(node_task_finished(task))) &&
        ppn_json_put(json, "cancellable", json_boolean(is_cancellable(task)));
    if (made && (task->done_bytes > 0 || task->total_bytes > 0))
        made = ppn_json_put(json, "done_bytes", bytes_json(task->done_bytes)) &&
               ppn_json_put(json, "total_bytes", bytes_json(task->total_bytes));
    if (made && task->pause[0] != '\0')
        made = ppn_json_put(json, "text", json_sprintf("Waiting: %s", task->pause));
    if (made && task->estimate.remaining_s > 0)
        made = ppn_json_put(json, "remaining_s", json_integer(task->estimate.remaining_s));
    if (made && node_task_finished(task) && task->record.data != NULL)
        made = ppn_json_put(json, "result", json_incref(task->record.data));
    if (made)
        return json;
    json_decref(json);
    return NULL;
}
