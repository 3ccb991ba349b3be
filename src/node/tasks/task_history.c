// SPDX-License-Identifier: ISC
#include "node/tasks/task_history.h"

#include <stdarg.h>
#include <stdio.h>

#include "lib/base/assert.h"
#include "node/tasks/tasks_internal.h"

void node_tasks_set_history(struct node_tasks *tasks, node_tasks_history_fn *write)
{
    tasks->write_history = write;
}

void node_tasks_record(const struct node_tasks *tasks, const char *action, const char *subject,
                       const char *format, ...)
{
    char note[TASK_TEXT_MAX + 1];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(note, sizeof(note), format, arguments);
    va_end(arguments);

    if (tasks != NULL && tasks->write_history != NULL)
        tasks->write_history(tasks->config.context, action, subject, note);
}

void node_task_amend(struct node_task *task, json_t *result)
{
    PPN_ASSERT(node_task_finished(task));
    if (result == NULL || task->write != NULL) {
        json_decref(result);
        return;
    }

    json_decref(task->record.data);
    task->record.data = result;
    task_rewrite(task);
}
