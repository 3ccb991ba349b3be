// SPDX-License-Identifier: ISC
#pragma once

/* A task is long-running work that survives a closed terminal and a restart of the daemon. It lives
 * on the node that does the work. Its "kind" (move, clone) is a table of steps. This module stores
 * each step, runs its function, and owns the task's memory and timer. services/change/route_restart.c is an
 * example.
 *
 *     begin --> RUNNING --(step)*--> RUNNING, no return --(step)*--> DONE or FAILED
 *                  |--> DONE or FAILED
 *                  '--(cancel)--> CANCELLING --(step)*--> CANCELLED, FAILED or DONE
 *
 * Invariants:
 * 1. Work begins only after its step is on the disk. So after a crash, the task resumes at the last
 *    step that ran, or at the one that was being written, and never at an older one.
 * 2. An id identifies one task: beginning it again returns the existing task, as long as that task
 *    is still stored.
 * 3. At most one unfinished task holds a VM. The task holds the VM until its end is stored on the
 *    disk.
 * 4. A task that has accepted a cancellation never passes its point of no return, and a task that
 *    has passed that point is never cancelled.
 *
 *   what fails                        what follows
 *   the first write                   the asker gets the error; there is no task, the kind never ran
 *   the write of a step               `on_failure` gets the error, and the earlier step stays stored;
 *                                     with `retry` it is written again each second instead
 *   the write of a cancellation       the kind cancels anyway, since that may free the disk
 *   the write of the end              written again each second; the task says why it waits
 *   the daemon, or the machine        the stored step runs again; `on_cancel` too, if that was asked for
 *   the asker, or its connection      nothing: the task continues
 *   the kind, version or step is new  the task is shown and holds its VM, and is never run or erased
 *   the record is newer or damaged    it is logged, and never run or erased
 *
 * Unless its comment says otherwise, no function here calls a kind's callback, or a `done`, before
 * it returns. */

#include <jansson.h>
#include <stdint.h>

#include "lib/base/error.h"
#include "lib/base/id.h"
#include "lib/base/name.h"
#include "lib/base/time.h"

struct node_pool;
struct node_task;
struct node_tasks;
struct ppn_vm_info;

enum {
    NODE_TASKS_UNFINISHED_MAX = 512, /* one for each VM of a node, and as many without a VM */
    /* A node keeps the last NODE_TASKS_HISTORY_MIN finished tasks. It keeps more while they are
     * recent, because one command can begin a task for each VM before it reads the first result. */
    NODE_TASKS_HISTORY_MIN = 100,
    NODE_TASKS_HISTORY_MAX = NODE_TASKS_UNFINISHED_MAX,
    NODE_TASKS_RECENT_S = 24 * 3600,
    NODE_TASK_KINDS_MAX = 32
};

#define NODE_TASK_ID_TAKEN "another task has this id; choose a new UUID for each request"

/* ---- for the kinds ---- */

/* A row in a kind's table of steps. */
struct node_step_row {
    const char *name; /* "copy": stored, so it never changes; at most 31 characters */
    const char *text; /* for people: "Copying the disk"; if NULL, the name is shown */
    /* Called once the step is on the disk, and again after a restart of the daemon. The step's work
     * may then be not started, half done or complete. It must lead to node_task_go, _repeat or
     * _end, now or later. */
    void (*run)(void *work);
    /* The point of no return: from here on the task cannot be cancelled. If it is being cancelled
     * already, `on_failure` gets CANCELLED, and `on_cancel` is not called. */
    bool no_return;
    bool retry; /* a write that fails is repeated, unless it is the first of the task */
};

/* A task's "work" is what it keeps in memory: `work_size` bytes, zero at first. */
struct node_task_kind {
    const char *name; /* "move": in JSON and in the log; at most 15 characters */
    uint32_t version; /* of the kind's state; a task stored with a higher version never runs */
    bool replicated;  /* it changes its VM, so success waits for the replica to catch up */
    /* success waits until the replica has the same snapshot changes */
    bool adds_snapshots, removes_snapshots;
    const struct node_step_row *steps;
    unsigned step_count;
    size_t work_size;
    /* Fills in the work of a task that is new or resumed; `context` is from node_tasks_register.
     * Returns whether the step should run: false if this function has ended the task, or will
     * continue it in another way. A task is resumed before any VM autostarts, and possibly before
     * the mesh is up. */
    bool (*open_work)(void *work, struct node_task *task, void *context);
    bool resumes_at_once; /* a resumed step runs right after open_work, and not from the loop */
    /* Called if a step could not be stored. If this is NULL, the task ends with that failure. */
    void (*on_failure)(void *work, const struct ppn_failure *failure);
    /* Undo the work, with further steps if needed, and end with PPN_ERROR_CANCELLED. Called once,
     * after open_work and never while a step is being written. If this is NULL, the task cannot be
     * cancelled. */
    void (*on_cancel)(void *work);
    /* Called when the task ends or the daemon stops. Release whatever the work points to. May be
     * NULL. */
    void (*close_work)(void *work);
    /* If this is not NULL, the request waits for a short task, and is listed in the history under
     * this name. The task replaces the request in the history only if the answer names the task, or
     * if the task is resumed. */
    const char *request_action;
};

/* Call this before node_tasks_resume. `kind` must stay valid. */
void node_tasks_register(struct node_tasks *tasks, const struct node_task_kind *kind,
                         void *context);

/* Reports the first write of a task. `failure` is NULL if the task is on the disk. */
typedef void node_task_fn(void *context, struct node_task *task, const struct ppn_failure *failure);

/* A step to store. */
struct node_task_step {
    unsigned row;     /* index in the kind's table */
    const char *text; /* if NULL, the row's text is used */
    /* Replaces the kind's state, up to 256 KiB. The task takes ownership of it. NULL keeps the
     * state. */
    json_t *state;
};

struct node_task_request {
    struct ppn_request_id id; /* chosen by the client */
    const struct node_task_kind *kind;
    struct ppn_request_id vm;   /* the VM that the task holds, or zero */
    const char *subject;        /* the name of that VM, or of the image or node that it is about */
    struct ppn_node_id asker;   /* may see and cancel the task, as may members with `operate` */
    struct node_task_step step; /* the first step */
    const void *work; /* if not NULL, copied into the work; for data that must not be stored */
};

/* Stores and starts a task. If this returns OK, `done` (which may be NULL) is called once, before
 * the kind's open_work; if the write fails, it gets no task. A known id returns that task and
 * starts nothing. Fails with CONFLICT if another task holds the VM, or the id belongs to different
 * work. It may also return FULL, BUSY or NO_MEMORY. */
enum ppn_error node_task_begin(struct node_tasks *tasks, const struct node_task_request *request,
                               node_task_fn *done, void *context,
                               struct ppn_failure *failure) PPN_CHECK;

/* Stops the timer, stores the step, logs it, and runs it. Wait until the step runs before going to
 * another step or ending the task. Going to the current step stores and runs it again. A new step
 * resets the progress. */
void node_task_go(struct node_task *task, unsigned row);
/* The same, with a text or a state. */
void node_task_step(struct node_task *task, const struct node_task_step *step);
/* For open_work: makes the task continue at this row, whichever row is stored. */
void node_task_rewind(struct node_task *task, unsigned row);
/* These functions set the task's only timer, to run the current step again or to call another
 * function. */
void node_task_repeat(struct node_task *task, struct ppn_duration delay);
void node_task_after(struct node_task *task, struct ppn_duration delay, void (*run)(void *work));
/* Whether this long has passed since the step was stored or resumed. */
bool node_task_waited(const struct node_task *task, struct ppn_duration timeout);
/* Ends the task. It calls close_work and frees the work, so the kind must use neither afterwards.
 * `failure` is NULL on success, and has the code CANCELLED after a cancellation. The task takes
 * ownership of `result`, which may be NULL; `ppn` prints its "message". The state is dropped. */
void node_task_end(struct node_task *task, const struct ppn_failure *failure, json_t *result);

/* For a step that cleans up after a failure. The first function adds that failure to a state, which
 * it returns, and the second reads it back from the stored state. `fallback` is the text to use if
 * none is stored. */
json_t *node_task_add_failure(json_t *state, const struct ppn_failure *failure);
void node_task_read_failure(const struct node_task *task, const char *fallback,
                            struct ppn_failure *failure);

/* Reports progress within the current step; a total of 0 means unknown. Cheap, and not stored. */
void node_task_progress(struct node_task *task, uint64_t done_bytes, uint64_t total_bytes);
/* The same, and the task also shows the time remaining. Call it regularly, even without progress. */
void node_task_progress_timed(struct node_task *task, uint64_t done_bytes, uint64_t total_bytes);
/* Adds a sentence that the client sees once, and that stays with the task. It is stored with the
 * next step. The same sentence is not added twice, and only the last 16 are kept. */
void node_task_note(struct node_task *task, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* The same with a next step (lib/base/step.h). */
void node_task_advise(struct node_task *task, struct ppn_advice advice, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* Logs "task-step kind=KIND step=STEP id=ID". node_task_step does that automatically; this is for
 * the side of a task that runs on another node. */
void node_task_log_step(const char *kind, const char *step, const struct ppn_request_id *id);

const struct ppn_request_id *node_task_id(const struct node_task *task);
const struct ppn_request_id *node_task_vm(const struct node_task *task);
const struct ppn_node_id *node_task_asker(const struct node_task *task);
/* Returns NULL for a stored task that this program cannot run. */
const struct node_task_kind *node_task_kind_of(const struct node_task *task);
const char *node_task_kind_name(const struct node_task *task);
const char *node_task_subject(const struct node_task *task);
/* Return the stored step and state. The state is valid until the next step is stored. */
const char *node_task_step_name(const struct node_task *task);
const json_t *node_task_state(const struct node_task *task);
/* A string in that state, or "". */
const char *node_task_state_text(const struct node_task *task, const char *key);
/* The row that runs, or that is being stored. */
unsigned node_task_row(const struct node_task *task);
bool node_task_storing(const struct node_task *task);
/* Whether an earlier daemon began the task. */
bool node_task_resumed(const struct node_task *task);
/* The kind's version that wrote the state. */
uint32_t node_task_version(const struct node_task *task);
bool node_task_cancelling(const struct node_task *task);
bool node_task_finished(const struct node_task *task);
/* Rises whenever node_task_json would differ, while this daemon runs. */
uint64_t node_task_revision(const struct node_task *task);
/* Returns NULL before open_work and after the end. */
void *node_task_work(const struct node_task *task);

/* ---- for the daemon ---- */

struct node_tasks_config {
    struct node_pool *pool;
    void *context;
    /* The task began, ended, or has a new step or state. Not called for progress or notes. */
    void (*changed)(void *context, const struct node_task *task);
    /* Polled for a task whose success waits for the replica, until it returns true; only then does
     * the task end. It may add a note, and fields to the result. */
    bool (*may_end)(void *context, struct node_task *task, bool first, json_t *result);
};

/* Loads the stored tasks, which hold their VMs from now on. */
enum ppn_error node_tasks_open(const struct node_tasks_config *config, struct node_tasks **tasks,
                               struct ppn_failure *failure) PPN_CHECK;
/* Call this once, when all kinds are registered. Unlike the other functions, it calls their
 * open_work before it returns. */
void node_tasks_resume(struct node_tasks *tasks);
/* Call this before the kinds close. It calls their close_work, and `done` of tasks not yet stored. */
void node_tasks_close(struct node_tasks *tasks);

/* Returns NULL if there is none. A pointer to a task is valid until the next iteration of the
 * loop. */
struct node_task *node_tasks_find(const struct node_tasks *tasks, const struct ppn_request_id *id);
/* Iterates over the tasks, oldest first. Start with NULL. */
struct node_task *node_tasks_next(const struct node_tasks *tasks, const struct node_task *task);
/* The task that holds the VM, or NULL. */
struct node_task *node_tasks_holder(const struct node_tasks *tasks,
                                    const struct ppn_request_id *vm);
/* Sets status.task of a VM of this node. */
void node_tasks_mark(const struct node_tasks *tasks, struct ppn_vm_info *info);
/* Returns CONFLICT if a task holds the VM. The error names the task, and says how to wait for it or
 * cancel it. */
enum ppn_error node_tasks_check_free(const struct node_tasks *tasks,
                                     const struct ppn_request_id *vm,
                                     struct ppn_failure *failure) PPN_CHECK;

/* Requests cancellation. It also succeeds if the task is already being cancelled, or was cancelled.
 * Fails with CONFLICT if the task is finished or past its point of no return, and with VERSION if
 * only a newer ppn-node can run it. */
enum ppn_error node_task_cancel(struct node_task *task, struct ppn_failure *failure) PPN_CHECK;

/* Links a task to its history entry. The history stores this, and sets it again after a restart. */
struct node_task_origin {
    uint64_t entry;             /* the number of the entry, or 0 if there is none yet */
    int64_t unix_ms;            /* the time of that entry */
    char via[8];                /* as in api/api_actor.h; "" if no person is known */
    char who[PPN_NAME_MAX + 1]; /* as in api/api_actor.h */
};
const struct node_task_origin *node_task_origin(const struct node_task *task);
void node_task_set_origin(struct node_task *task, const struct node_task_origin *origin);

/* Returns the task as the API shows it, without the kind's state, or NULL if memory runs out. */
json_t *node_task_json(const struct node_task *task);
