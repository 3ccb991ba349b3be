// SPDX-License-Identifier: ISC
/* Waits for a QEMU block job by polling. An event only triggers an early poll, so losing one is safe.
 *
 * A job whose filter is directly below a guest's disk device must not end by itself. If QEMU 7.2
 * removes that filter while it pauses the guest, for example on a full disk, it releases the wrong
 * node. The filter then stays forever, and no other job can start. So such a job is started with the
 * error policy "stop", and without "auto-finalize" if it can finish while the guest runs. This file
 * then ends it with a command, which QEMU does not run during a pause. */

#include <string.h>

#include "lib/base/assert.h"
#include "lib/base/json.h"
#include "lib/base/name.h"
#include "vm/qemu/vm_output.h"
#include "vm/qemu/vm_qmp_call.h"

void vm_qmp_job_forget(struct vm_qmp_job *job)
{
    vm_qmp_cancel(&job->query);
    vm_qmp_cancel(&job->watch);
    if (job->poll.loop)
        os_timer_stop(&job->poll);
}

static void finish(struct vm_qmp_job *job)
{
    struct ppn_failure outcome = job->outcome;
    vm_qmp_job_forget(job);
    job->wait.done(job->wait.context, outcome.code ? &outcome : NULL);
}

static void on_dismissed(void *context, json_t *, const struct ppn_failure *failure)
{
    (void)failure; /* the job's own outcome is what counts */
    finish(context);
}

static bool is(const json_t *object, const char *key, const char *text)
{
    const char *value = json_string_value(json_object_get(object, key));
    return value && strcmp(value, text) == 0;
}

static void command(struct vm_qmp_job *job, const char *name, vm_qmp_reply_fn *done)
{
    job->asking = true;
    vm_qmp_execute(&job->query, job->loop, job->watch.qmp,
                   &(struct vm_qmp_command){.name = name,
                                            .arguments = json_pack("{s:s}", "id", job->id),
                                            .patient = true,
                                            .done = done,
                                            .context = job});
}

static void concluded(struct vm_qmp_job *job, const json_t *state)
{
    const char *error = json_string_value(json_object_get(state, "error"));
    bool aborted = job->outcome.code != PPN_OK;
    if (!aborted && error)
        (void)vm_output_fail(&job->outcome, PPN_ERROR_REFUSED, "QEMU", error);
    else if (!aborted && job->wait.goal == VM_QMP_JOB_READY)
        (void)ppn_fail(&job->outcome, PPN_ERROR_CANCELLED, "QEMU's job ended before it was ready");
    command(job, "job-dismiss", on_dismissed);
}

/* The next poll shows what the command has achieved. */
static void on_ending(void *context, json_t *, const struct ppn_failure *failure)
{
    struct vm_qmp_job *job = context;
    job->asking = false;
    os_timer_after(&job->poll, ppn_ms(failure ? VM_QMP_JOB_POLL_MS : 0));
}

/* QEMU reports only whether the error was ENOSPC. The job is aborted once it has paused, so that it
 * has no requests left, and ends at once. */
static void abort_stopped(struct vm_qmp_job *job, const json_t *state)
{
    if (is(state, "io-status", "nospace"))
        (void)ppn_fail(&job->outcome, PPN_ERROR_NO_SPACE, "QEMU: No space left on device");
    else
        (void)ppn_fail(&job->outcome, PPN_ERROR_REFUSED, "QEMU could not read or write a block");
    command(job, "job-cancel", on_ending);
}

static void advance(struct vm_qmp_job *job, const json_t *state)
{
    struct ppn_instant now = os_now(job->loop);
    uint64_t done_bytes = ppn_json_count(state, "offset");
    if (done_bytes != job->done_bytes)
        job->moved = now;
    job->done_bytes = done_bytes;
    if (job->wait.stall.ns > 0 && ppn_due(ppn_after(job->moved, job->wait.stall), now)) {
        (void)ppn_fail(&job->outcome, PPN_ERROR_TIMEOUT, "QEMU's job makes no progress");
        finish(job);
        return;
    }
    os_timer_after(&job->poll, ppn_ms(job->changed ? 0 : VM_QMP_JOB_POLL_MS));
    if (job->wait.on_progress)
        job->wait.on_progress(job->wait.context, done_bytes, ppn_json_count(state, "len"));
}

static void on_jobs(void *context, json_t *result, const struct ppn_failure *failure)
{
    struct vm_qmp_job *job = context;
    const json_t *state = NULL;
    job->asking = false;
    for (size_t i = 0; i < json_array_size(result); i++)
        if (is(json_array_get(result, i), "device", job->id))
            state = json_array_get(result, i);

    bool failed = is(state, "io-status", "failed") || is(state, "io-status", "nospace");
    if (failure) {
        job->outcome = *failure;
        finish(job);
    } else if (!state) {
        (void)ppn_fail(&job->outcome, PPN_ERROR_NOT_FOUND, "QEMU has no job %s", job->id);
        finish(job);
    } else if (is(state, "status", "concluded")) {
        concluded(job, state);
    } else if (is(state, "status", "pending")) {
        command(job, "job-finalize", on_ending);
    } else if (failed && (is(state, "status", "paused") || is(state, "status", "standby"))) {
        abort_stopped(job, state);
    } else if (job->wait.goal == VM_QMP_JOB_READY && !failed && job->outcome.code == PPN_OK &&
               (is(state, "status", "ready") || is(state, "status", "standby"))) {
        finish(job);
    } else {
        advance(job, state);
    }
}

/* The query uses the watch's connection, which is NULL once the connection has ended. */
static void ask(void *context)
{
    struct vm_qmp_job *job = context;
    job->changed = job->asking;
    if (job->asking)
        return;
    job->asking = true;
    os_timer_stop(&job->poll);
    vm_qmp_execute(
        &job->query, job->loop, job->watch.qmp,
        &(struct vm_qmp_command){
            .name = "query-block-jobs", .patient = true, .done = on_jobs, .context = job});
}

static void on_event(void *context, const char *name, json_t *data)
{
    struct vm_qmp_job *job = context;
    if (!name || (strcmp(name, "JOB_STATUS_CHANGE") == 0 && is(data, "id", job->id)))
        ask(job);
}

void vm_qmp_job_await(struct vm_qmp_job *job, struct os_loop *loop, struct vm_qmp *qmp,
                      const struct vm_qmp_job_wait *wait)
{
    vm_qmp_job_forget(job);
    *job = (struct vm_qmp_job){.wait = *wait, .loop = loop, .moved = os_now(loop)};
    bool ok = ppn_text_copy(job->id, sizeof(job->id), wait->id);
    PPN_ASSERT(ok && wait->done);
    os_timer_init(&job->poll, loop, ask, job);
    vm_qmp_watch(&job->watch, loop, qmp, on_event, job);
    ask(job);
}
