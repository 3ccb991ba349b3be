// SPDX-License-Identifier: ISC
/* Runs a kind's table of steps, and owns the task's work and its timer. */

#include <stdlib.h>
#include <string.h>

#include "lib/base/advice_json.h"
#include "lib/base/assert.h"
#include "node/pool/pool.h"
#include "node/tasks/tasks_internal.h"

static struct os_loop *loop_of(const struct node_task *task)
{
    return task->tasks->config.pool->loop;
}

bool task_find_row(const struct node_task_kind *kind, const char *name, unsigned *row)
{
    for (*row = 0; *row < kind->step_count; ++*row) {
        if (strcmp(kind->steps[*row].name, name) == 0)
            return true;
    }
    return false;
}

void task_run_step(struct node_task *task)
{
    task->step_began = os_now(loop_of(task));
    task->kind->kind->steps[task->row].run(task->work);
}

void task_open_work(struct node_task *task)
{
    const struct node_task_kind *kind = task->kind->kind;
    task->opened = true;
    task->step_began = os_now(loop_of(task));
    if (!kind->open_work(task->work, task, task->kind->context))
        return;
    if (task->resumed && !kind->resumes_at_once)
        node_task_repeat(task, ppn_ms(0));
    else
        task_run_step(task);
}

void task_close_work(struct node_task *task)
{
    bool opened = task->opened;
    task->opened = false;
    if (opened && task->kind->kind->close_work != NULL)
        task->kind->kind->close_work(task->work);
    os_timer_stop(&task->work_timer);
    free(task->work);
    task->work = NULL;
}

void node_task_rewind(struct node_task *task, unsigned row)
{
    PPN_ASSERT(row < task->kind->kind->step_count);
    task->row = row;
}

void node_task_after(struct node_task *task, struct ppn_duration delay, void (*run)(void *work))
{
    PPN_ASSERT(task->opened && !task->change.wanted);
    os_timer_stop(&task->work_timer);
    os_timer_init(&task->work_timer, loop_of(task), run, task->work);
    os_timer_after(&task->work_timer, delay);
}

void node_task_repeat(struct node_task *task, struct ppn_duration delay)
{
    node_task_after(task, delay, task->kind->kind->steps[task->row].run);
}

bool node_task_waited(const struct node_task *task, struct ppn_duration timeout)
{
    return ppn_due(ppn_after(task->step_began, timeout), os_now(loop_of(task)));
}

json_t *node_task_add_failure(json_t *state, const struct ppn_failure *failure)
{
    (void)json_object_set_new(state, "error", json_string(ppn_error_name(failure->code)));
    (void)json_object_set_new(state, "text", json_string(failure->text));
    return ppn_advice_add(state, &failure->advice);
}

void node_task_read_failure(const struct node_task *task, const char *fallback,
                            struct ppn_failure *failure)
{
    if (!ppn_failure_read(node_task_state(task), "error", "text", failure))
        (void)ppn_fail(failure, PPN_ERROR_IO, "%s", fallback);
}
