// SPDX-License-Identifier: ISC
#pragma once

/* Shared by tasks.c, which stores tasks, task_steps.c, which runs them, and tasks_view.c, which
 * only reads them. */

#include "lib/os/os_loop.h"
#include "node/tasks/task_estimate.h"
#include "node/tasks/task_record.h"
#include "node/tasks/tasks.h"

enum { TASK_ASKERS_MAX = 4 /* retries of one request during its first write */ };

struct task_kind {
    const struct node_task_kind *kind;
    void *context;
};

struct task_asker {
    node_task_fn *done;
    void *context;
};

/* A step or the end that is not on the disk yet. */
struct task_change {
    bool wanted;
    bool written; /* the write that was last begun includes this change */
    bool end, no_return, retry;
    bool waits, asked; /* the end waits for `may_end`; `may_end` has been called */
    char step[TASK_STEP_MAX + 1];
    char text[TASK_TEXT_MAX + 1];
    struct ppn_failure failure;
    json_t *data;
};

struct node_task {
    struct node_tasks *tasks;
    struct node_task *next;
    const struct task_kind *kind; /* NULL if this daemon does not run the task */
    void *work;
    bool opened, resumed; /* `opened`: between open_work and close_work */
    unsigned row;
    struct ppn_instant step_began;
    struct os_timer work_timer;
    struct node_task_origin origin;
    struct task_record record; /* as on the disk; its notes and a cancellation may be newer */
    bool stored;               /* false until the first write is done */
    struct task_change change;
    struct task_write *write;
    bool cancel_unwritten, cancel_told;
    uint64_t done_bytes, total_bytes;
    struct task_estimate estimate;
    char pause[TASK_TEXT_MAX + 1]; /* see task_pause.h */
    uint64_t revision;
    uint32_t asker_count;
    struct task_asker askers[TASK_ASKERS_MAX];
    struct os_timer timer;
};

struct node_tasks {
    struct node_tasks_config config;
    void (*write_history)(void *context, const char *action, const char *subject, const char *note);
    struct node_task *first;
    int64_t sequence;
    uint32_t kind_count;
    struct task_kind kinds[NODE_TASK_KINDS_MAX];
};

/* Stores and announces the record as it is. No write may be pending. */
void task_rewrite(struct node_task *task);
bool task_find_row(const struct node_task_kind *kind, const char *name, unsigned *row);
void task_open_work(struct node_task *task);
void task_run_step(struct node_task *task);
/* Also frees work that was never opened. */
void task_close_work(struct node_task *task);

/* Returns what node_task_cancel would return, without cancelling. */
enum ppn_error task_check_cancel(const struct node_task *task,
                                 struct ppn_failure *failure) PPN_CHECK;
