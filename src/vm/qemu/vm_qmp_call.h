// SPDX-License-Identifier: ISC
#pragma once

/* Runs any QMP command, and waits for events and jobs, on the connection of vm_qmp.h.
 *
 * Like a timer, each struct here is embedded in its owner, starts as zeros, and must be cancelled
 * before it is freed. Cancelling is always allowed, also after the connection is gone. Starting
 * cannot fail: `qmp` may be NULL, and every failure is reported through the callback, from the
 * loop, never from inside the function that started it. A callback may start the same struct again,
 * or free it.
 *
 * QEMU is not trusted, since a guest may have taken it over: JSON given to a callback is at most
 * VM_QMP_LINE_MAX long and may have any shape. It is borrowed for the call. */

#include <jansson.h>
#include <stdint.h>

#include "lib/base/error.h"
#include "lib/base/time.h"
#include "lib/os/os_loop.h"
#include "lib/os/os_stall.h"

enum {
    VM_QMP_CALLS_MAX = 32, /* unanswered commands and watches of one connection */
    VM_QMP_TIMEOUT_S = 30,
    VM_QMP_JOB_ID_MAX = 63,
    VM_QMP_JOB_POLL_MS = 500
};

struct vm_qmp;

/* Either `result` or `failure` is NULL. REFUSED and NO_SPACE are QEMU's errors, with its message.
 * After CLOSED or TIMEOUT, QEMU may or may not have run the command. BUSY means that it was not
 * sent. */
typedef void vm_qmp_reply_fn(void *context, json_t *result, const struct ppn_failure *failure);

struct vm_qmp_command {
    const char *name;
    json_t *arguments; /* may be NULL; the call takes ownership: .arguments = json_pack(...) */
    int fd;            /* if above 0, passed along for getfd and add-fd; the caller still owns it */
    struct ppn_duration timeout; /* 0 means VM_QMP_TIMEOUT_S */
    bool patient; /* the timeout starts over while QEMU makes progress (os_stall.h) */
    vm_qmp_reply_fn *done;
    void *context;
};

/* name and data are NULL when the connection has ended, which ends the watch too. Events that occur
 * while there is no connection are lost, so query the state after connecting. */
typedef void vm_qmp_event_fn(void *context, const char *name, json_t *data);

/* A command or a watch. The fields are private. */
struct vm_qmp_call {
    struct vm_qmp *qmp;
    struct os_timer timer;
    int64_t id;
    vm_qmp_reply_fn *done;
    vm_qmp_event_fn *on_event;
    void *context;
    enum ppn_error error; /* the error that the timer passes to the callback */
    struct os_stall stall;
};

/* Names QEMU's process. Until then, no command is `patient`. */
void vm_qmp_set_process(struct vm_qmp *qmp, pid_t pid);

/* QEMU runs commands in the order of these calls. An earlier use of `call` is cancelled. */
void vm_qmp_execute(struct vm_qmp_call *call, struct os_loop *loop, struct vm_qmp *qmp,
                    const struct vm_qmp_command *command);
/* Reports all events from now on. */
void vm_qmp_watch(struct vm_qmp_call *call, struct os_loop *loop, struct vm_qmp *qmp,
                  vm_qmp_event_fn *on_event, void *context);
/* Returns the connection of a watch, or NULL once the connection has ended. */
static inline struct vm_qmp *vm_qmp_watched(const struct vm_qmp_call *watch)
{
    return watch->qmp;
}
/* No callback follows. QEMU still runs a command that was sent. */
void vm_qmp_cancel(struct vm_qmp_call *call);

/* ---- jobs; start them with "auto-dismiss": false, or their error is lost ---- */

enum vm_qmp_job_goal {
    VM_QMP_JOB_READY,    /* a mirror or an active commit has caught up */
    VM_QMP_JOB_CONCLUDED /* the job has ended */
};

struct vm_qmp_job_wait {
    const char *id; /* the string is copied */
    enum vm_qmp_job_goal goal;
    struct ppn_duration stall; /* TIMEOUT after this long without progress; 0 means no limit */
    void (*on_progress)(void *context, uint64_t done_bytes, uint64_t total_bytes); /* or NULL */
    /* failure is NULL if the goal is reached. NOT_FOUND means that there is no such job, and
     * CANCELLED that the job ended without an error before it was ready. Other codes are as for a
     * command. An ended job is dismissed. */
    void (*done)(void *context, const struct ppn_failure *failure);
    void *context;
};

/* The fields are private. */
struct vm_qmp_job {
    struct vm_qmp_job_wait wait;
    struct os_loop *loop;
    struct vm_qmp_call query, watch;
    struct os_timer poll;
    char id[VM_QMP_JOB_ID_MAX + 1];
    bool asking, changed;
    uint64_t done_bytes;
    struct ppn_instant moved;
    struct ppn_failure outcome;
};

/* Waits for a job by polling QEMU, so it also works for one that an earlier daemon started. */
void vm_qmp_job_await(struct vm_qmp_job *job, struct os_loop *loop, struct vm_qmp *qmp,
                      const struct vm_qmp_job_wait *wait);
/* Stops waiting, but does not cancel the job. It may be called from on_progress. */
void vm_qmp_job_forget(struct vm_qmp_job *job);
