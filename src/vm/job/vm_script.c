// SPDX-License-Identifier: ISC
#include "vm/job/vm_script.h"

#include <sodium.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/assert.h"
#include "lib/base/name.h"

static void stop_waiting(struct vm_script *script)
{
    vm_script_step *stop = script->stop;
    script->stop = NULL;
    if (stop)
        stop(script);
    os_timer_stop(&script->timer);
    vm_qmp_cancel(&script->call);
    vm_qmp_job_forget(&script->job);
    vm_img_cancel(script->img);
    script->img = NULL;
    if (script->work)
        script->work->unwanted = true;
    script->give_up_at = PPN_NEVER;
}

static void start_at(struct vm_script *script, vm_script_step *const *steps)
{
    stop_waiting(script);
    script->depth = 0;
    if (steps)
        vm_script_call(script, steps);
    vm_script_sleep(script, ppn_ms(0));
}

void vm_script_abort(struct vm_script *script, const struct ppn_failure *failure)
{
    if (!script->active)
        return;

    /* If QEMU has exited, a plan that allows it starts over, a limited number of times. */
    if (failure->code == PPN_ERROR_CLOSED && script->plan.repeat && !script->undoing &&
        script->repeats++ < VM_SCRIPT_REPEATS_MAX) {
        start_at(script, script->plan.steps);
        return;
    }

    /* The first failure is the one that is reported, and starts `undo`. A failure during `undo`
     * ends the script. */
    if (!script->failure.code)
        script->failure = *failure;
    start_at(script, script->undoing ? NULL : script->plan.undo);
    script->undoing = true;
}

void vm_script_fail(struct vm_script *script, enum ppn_error code, const char *format, ...)
{
    struct ppn_failure failure = {.code = code};
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(failure.text, sizeof(failure.text), format, arguments);
    va_end(arguments);
    vm_script_fail_with(script, &failure);
}

void vm_script_fail_with(struct vm_script *script, const struct ppn_failure *failure)
{
    /* *failure may belong to an operation that is stopped below */
    struct ppn_failure copy = *failure;
    uint32_t depth = script->active ? script->depth : 0;

    /* The innermost attempt catches the failure. Without one, the script is aborted. */
    while (depth > 0 && !script->frames[depth - 1].attempt)
        depth--;
    if (depth == 0) {
        vm_script_abort(script, &copy);
        return;
    }
    stop_waiting(script);
    script->caught = copy;
    script->depth = depth - 1;
    vm_script_sleep(script, ppn_ms(0));
}

static void finish(struct vm_script *script)
{
    struct ppn_failure failure = script->failure;
    script->active = false;
    if (script->plan.done)
        script->plan.done(script->plan.context, failure.code ? &failure : NULL);
}

/* Runs steps until one of them starts an operation, or the last list has ended. */
static void run(void *context)
{
    struct vm_script *script = context;
    if (script->work)
        return; /* an earlier plan's job still runs; its end calls this again */
    script->waiting = false;
    while (!script->waiting) {
        if (script->depth == 0) {
            finish(script);
            return;
        }
        vm_script_step *step = *script->frames[script->depth - 1].next++;
        if (!step)
            vm_script_return(script);
        else if (!script->before_step || script->before_step(script))
            step(script);
        if (!os_timer_armed(&script->timer))
            script->give_up_at = PPN_NEVER;
    }
}

void vm_script_init(struct vm_script *script, struct os_loop *loop, const char *directory,
                    void *owner)
{
    script->loop = loop;
    script->owner = owner;
    bool ok =
        ppn_text_copy(script->directory, sizeof(script->directory), directory ? directory : "");
    PPN_ASSERT(ok);
    os_timer_init(&script->timer, loop, run, script);
}

void vm_script_begin(struct vm_script *script, const struct vm_plan *plan)
{
    script->plan = *plan;
    script->failure = (struct ppn_failure){0};
    script->repeats = 0;
    script->undoing = false;
    script->active = true;
    start_at(script, plan->steps);
}

void vm_script_cancel(struct vm_script *script)
{
    stop_waiting(script);
    script->active = false;
}

void vm_script_close(struct vm_script *script)
{
    vm_script_cancel(script);
    if (script->work)
        script->work->script = NULL;
    json_decref(script->result);
    json_decref(script->kept);
    free(script->text);
    free(script->data);
}

struct vm_qmp *vm_script_qmp(const struct vm_script *script)
{
    return script->qmp || !script->find_qmp ? script->qmp : script->find_qmp(script);
}

/* ---- choosing the next step ---- */

void vm_script_call(struct vm_script *script, vm_script_step *const *steps)
{
    PPN_ASSERT(script->depth < VM_SCRIPT_DEPTH);
    script->frames[script->depth++] = (struct vm_script_frame){.steps = steps, .next = steps};
}

void vm_script_attempt(struct vm_script *script, vm_script_step *const *steps)
{
    vm_script_call(script, steps);
    script->frames[script->depth - 1].attempt = true;
}

void vm_script_return(struct vm_script *script)
{
    if (script->frames[--script->depth].attempt)
        script->caught = (struct ppn_failure){0};
}

void vm_script_go_to(struct vm_script *script, vm_script_step *step)
{
    struct vm_script_frame *frame = &script->frames[script->depth - 1];
    uint32_t found = 0;
    for (vm_script_step *const *at = frame->steps; *at; at++) {
        if (*at == step) {
            frame->next = at;
            found++;
        }
    }
    PPN_ASSERT(found == 1);
}

void vm_script_again(struct vm_script *script)
{
    script->frames[script->depth - 1].next--;
}

/* ---- waiting ---- */

void vm_script_sleep(struct vm_script *script, struct ppn_duration time)
{
    script->waiting = true;
    os_timer_after(&script->timer, time);
}

void vm_script_wait(struct vm_script *script, const char *what)
{
    struct ppn_instant now = os_now(script->loop);
    if (script->give_up_at.ns == PPN_NEVER.ns)
        script->give_up_at = ppn_after(now, ppn_seconds(VM_SCRIPT_TIMEOUT_S));
    if (what && ppn_due(script->give_up_at, now)) {
        vm_script_fail(script, PPN_ERROR_TIMEOUT, "%s", what);
        return;
    }
    vm_script_again(script);
    vm_script_sleep(script, ppn_ms(VM_SCRIPT_POLL_MS));
}

void vm_script_suspend(struct vm_script *script, vm_script_step *stop)
{
    script->waiting = true;
    script->stop = stop;
}

void vm_script_resume(void *context, const struct ppn_failure *failure)
{
    struct vm_script *script = context;
    script->stop = NULL;
    if (failure)
        vm_script_fail_with(script, failure);
    else
        vm_script_sleep(script, ppn_ms(0));
}

/* ---- QEMU ---- */

static void advance(struct vm_script *script, const struct ppn_failure *failure)
{
    if (failure)
        vm_script_fail_with(script, failure);
    else
        run(script);
}

static void on_answer(void *context, const struct ppn_failure *failure)
{
    struct vm_script *script = context;
    bool unanswered =
        failure && (failure->code == PPN_ERROR_CLOSED || failure->code == PPN_ERROR_TIMEOUT ||
                    failure->code == PPN_ERROR_BUSY);
    script->refusal = failure ? *failure : (struct ppn_failure){0};
    advance(script, script->trying && !unanswered ? NULL : failure);
}

static void on_reply(void *context, json_t *result, const struct ppn_failure *failure)
{
    struct vm_script *script = context;
    json_decref(script->result);
    script->result = json_incref(result);
    on_answer(script, failure);
}

static void execute(struct vm_script *script, struct vm_qmp_command command, bool trying)
{
    if (script->on_command)
        script->on_command(script, command.name);
    command.timeout = script->command_timeout;
    command.patient = true;
    command.done = on_reply;
    command.context = script;
    script->waiting = true;
    script->trying = trying;
    vm_qmp_execute(&script->call, script->loop, vm_script_qmp(script), &command);
}

void vm_script_command(struct vm_script *script, const char *name, json_t *arguments)
{
    execute(script, (struct vm_qmp_command){.name = name, .arguments = arguments}, false);
}

void vm_script_try(struct vm_script *script, const char *name, json_t *arguments)
{
    execute(script, (struct vm_qmp_command){.name = name, .arguments = arguments}, true);
}

void vm_script_command_fd(struct vm_script *script, const char *name, json_t *arguments, int fd)
{
    execute(script, (struct vm_qmp_command){.name = name, .arguments = arguments, .fd = fd}, false);
}

void vm_script_send(struct vm_script *script, const char *name, json_t *arguments)
{
    struct vm_qmp_call call = {0};
    struct vm_qmp_command command = {.name = name, .arguments = arguments, .done = on_reply};
    vm_qmp_execute(&call, script->loop, vm_script_qmp(script), &command);
    vm_qmp_cancel(&call);
}

void vm_script_job(struct vm_script *script, const char *id, enum vm_qmp_job_goal goal,
                   void (*on_progress)(void *context, uint64_t done_bytes, uint64_t total_bytes))
{
    struct vm_qmp_job_wait wait = {
        .id = id, .goal = goal, .on_progress = on_progress, .done = on_answer, .context = script};
    script->waiting = true;
    script->trying = false;
    vm_qmp_job_await(&script->job, script->loop, vm_script_qmp(script), &wait);
}

void vm_script_job_gone(struct vm_script *script, const char *id)
{
    vm_script_job(script, id, VM_QMP_JOB_CONCLUDED, NULL);
    script->trying = true;
}

/* ---- files ---- */

static void on_img(void *context, int exit_code, struct ppn_slice out,
                   const struct ppn_failure *failure)
{
    struct vm_script *script = context;
    script->img = NULL;
    script->exit_code = exit_code;
    /* A failure with exit code 0 is a failed flush, which no caller may tolerate. */
    if (exit_code != 0 && exit_code == script->img_exit_tolerated)
        failure = NULL;
    json_decref(script->result);
    script->result = failure ? NULL : json_loadb((const char *)out.data, out.size, 0, NULL);
    advance(script, failure);
}

static void run_img(struct vm_script *script, struct vm_img_config *config, bool waits)
{
    struct ppn_failure failure = {0};
    config->loop = script->loop;
    config->directory = script->directory[0] ? script->directory : NULL;
    config->done = on_img;
    config->context = script;
    script->exit_code = 0;
    enum ppn_error error = vm_img_run(config, &script->img, &failure);
    if (error == PPN_ERROR_BUSY && waits)
        vm_script_wait(script, failure.text);
    else if (error)
        vm_script_fail(script, error, "%s", failure.text);
    else
        script->waiting = true;
}

void vm_script_img(struct vm_script *script, struct vm_img_config *config, int exit_tolerated)
{
    script->img_exit_tolerated = exit_tolerated;
    run_img(script, config, true);
}

void vm_script_img_now(struct vm_script *script, struct vm_img_config *config)
{
    script->img_exit_tolerated = 0;
    run_img(script, config, false);
}

static void do_work(void *context)
{
    struct vm_work *work = context;
    enum ppn_error error = work->run(work);
    if (error && !work->failure.text[0])
        (void)ppn_fail(&work->failure, error, "%s: %s", work->directory, ppn_error_text(error));
    work->failure.code = error;
}

static void free_work(struct vm_work *work)
{
    if (work)
        sodium_memzero(work, sizeof(*work));
    free(work);
}

static void on_work(void *context, bool cancelled)
{
    struct vm_work *work = context;
    struct vm_script *script = work->script;
    struct ppn_failure failure = work->failure;
    bool wanted = script && !work->unwanted;
    if (cancelled)
        (void)ppn_fail(&failure, PPN_ERROR_CANCELLED, "ppn-node is stopping");
    if (wanted) {
        free(script->text);
        free(script->data);
        script->text = work->text;
        script->data = work->data;
    } else {
        free(work->text);
        free(work->data);
    }
    free_work(work);
    if (!script)
        return;
    script->work = NULL;
    if (wanted)
        advance(script, failure.code ? &failure : NULL);
    else if (script->active)
        vm_script_sleep(script, ppn_ms(0));
}

void vm_script_work(struct vm_script *script, const struct vm_work *wanted)
{
    struct vm_work *work = malloc(sizeof(*work));
    if (work) {
        *work = *wanted;
        work->script = script;
        memcpy(work->directory, script->directory, sizeof(work->directory));
    }
    if (!work || os_worker_submit(script->worker, do_work, on_work, work)) {
        free(wanted->text);
        free(wanted->data);
        free_work(work);
        if (wanted->patient)
            vm_script_wait(script, NULL);
        else
            vm_script_fail(script, PPN_ERROR_BUSY, "this node is too busy; try again");
        return;
    }
    script->work = work;
    script->waiting = true;
}
