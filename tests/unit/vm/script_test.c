// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <string.h>
#include <unistd.h>

#include "vm/job/vm_script.h"

/* Each step leaves a letter in `trace`. There is no QEMU, so every command fails. */

static struct os_loop *loop;
static struct vm_script script;
static struct ppn_failure outcome;
static char trace[32];

static void set_up(void)
{
    cr_assert_eq(os_loop_open(&loop, NULL), PPN_OK);
    vm_script_init(&script, loop, NULL, NULL);
}

static void tear_down(void)
{
    vm_script_close(&script);
    os_loop_close(loop);
}

TestSuite(script, .init = set_up, .fini = tear_down);

static void note(char letter)
{
    cr_assert_lt(strlen(trace), sizeof(trace) - 1);
    trace[strlen(trace)] = letter;
}

static void a(struct vm_script *s)
{
    (void)s;
    note('a');
}

static void b(struct vm_script *s)
{
    (void)s;
    note('b');
}

static void undone(struct vm_script *s)
{
    (void)s;
    note('u');
}

static void on_done(void *context, const struct ppn_failure *failure)
{
    (void)context;
    outcome = failure ? *failure : (struct ppn_failure){0};
    os_loop_stop(loop);
}

static void begin_and_run(vm_script_step *const *steps)
{
    static vm_script_step *const undo[] = {undone, NULL};
    vm_script_begin(&script, &(struct vm_plan){.steps = steps, .undo = undo, .done = on_done});
    os_loop_run(loop);
}

static void back_to_b(struct vm_script *s)
{
    if (strlen(trace) < 4)
        vm_script_go_to(s, b);
}

Test(script, a_loop_goes_back_to_the_step_that_it_names)
{
    begin_and_run((vm_script_step *const[]){a, b, back_to_b, a, NULL});
    cr_assert_str_eq(trace, "abbba");
    cr_assert_eq(outcome.code, PPN_OK);
}

static void ask(struct vm_script *s)
{
    vm_script_send(s, "stop", NULL);
    vm_script_command(s, "query-status", NULL);
}

Test(script, a_failure_leaves_out_the_rest_and_is_undone)
{
    begin_and_run((vm_script_step *const[]){a, ask, b, NULL});
    cr_assert_str_eq(trace, "au");
    cr_assert_eq(outcome.code, PPN_ERROR_CLOSED);
}

static void attempt_to_ask(struct vm_script *s)
{
    static vm_script_step *const steps[] = {a, ask, b, NULL};
    vm_script_attempt(s, steps);
}

static void attempt_b(struct vm_script *s)
{
    static vm_script_step *const steps[] = {b, NULL};
    vm_script_attempt(s, steps);
}

static void note_caught(struct vm_script *s)
{
    note(s->caught.code ? '!' : '.');
}

Test(script, an_attempt_catches_its_failure)
{
    begin_and_run(
        (vm_script_step *const[]){attempt_to_ask, note_caught, attempt_b, note_caught, NULL});
    cr_assert_str_eq(trace, "a!b.");
    cr_assert_eq(outcome.code, PPN_OK);
}

static void pause_loop(struct vm_script *s)
{
    vm_script_suspend(s, a);
    os_loop_stop(loop);
}

static void attempt_to_pause(struct vm_script *s)
{
    static vm_script_step *const steps[] = {pause_loop, b, pause_loop, b, NULL};
    vm_script_attempt(s, steps);
}

Test(script, an_abort_stops_the_operation_and_passes_an_attempt)
{
    begin_and_run((vm_script_step *const[]){attempt_to_pause, b, NULL});
    vm_script_resume(&script, NULL);
    os_loop_run(loop);
    vm_script_abort(&script, &PPN_FAILURE(PPN_ERROR_CANCELLED, "cancelled"));
    os_loop_run(loop);
    cr_assert_str_eq(trace, "bau");
    cr_assert_eq(outcome.code, PPN_ERROR_CANCELLED);
}

static void occupy_thread(void *worker)
{
    while (!os_worker_stopping(worker))
        (void)usleep(1000);
}

static void ignore_end(void *context, bool cancelled)
{
    (void)context;
    (void)cancelled;
}

static enum ppn_error note_work(struct vm_work *work)
{
    (void)work;
    note('w');
    return PPN_OK;
}

static void queue_work(struct vm_script *s)
{
    vm_script_work(s, &(struct vm_work){.run = note_work});
    os_loop_stop(loop);
}

Test(script, work_that_never_ran_is_a_failure)
{
    cr_assert_eq(os_worker_open(loop, 1, &script.worker, NULL), PPN_OK);
    cr_assert_eq(os_worker_submit(script.worker, occupy_thread, ignore_end, script.worker), PPN_OK);
    begin_and_run((vm_script_step *const[]){queue_work, b, NULL});
    os_worker_close(script.worker);
    os_loop_run(loop);
    cr_assert_str_eq(trace, "u");
    cr_assert_eq(outcome.code, PPN_ERROR_CANCELLED);
}
