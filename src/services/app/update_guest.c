// SPDX-License-Identifier: ISC

/* The steps of an update that run a script in the guest, or stop and start it. */

#include <string.h>

#include "lib/base/step.h"
#include "services/app/update_scripts.h"
#include "services/app/update_work.h"

enum {
    ANSWER_S = 600, /* from the guest's start until its check must pass */
    SLOWDOWN = 3    /* without KVM, all timeouts of the guest are this many times longer */
};

/* Returns whether the step runs again later. */
static bool tries_again(const struct update_work *work)
{
    bool again =
        work->deadline.ns != 0 && !ppn_due(work->deadline, os_now(work->flows->pool->loop));
    if (again)
        node_task_repeat(work->task, ppn_seconds(UPDATE_AGAIN_S));
    return again;
}

static void quote(const struct update_work *work, const char *said)
{
    enum { LINES_MAX = 4, LINE_MAX_BYTES = 200 };
    for (unsigned lines = 0; *said != '\0' && lines < LINES_MAX; lines++) {
        char line[LINE_MAX_BYTES + 1] = "";
        size_t size = strcspn(said, "\n");
        memcpy(line, said, size < LINE_MAX_BYTES ? size : LINE_MAX_BYTES);
        update_make_printable(line);
        if (size > 0)
            node_task_note(work->task, "The guest said: %s", line);
        said += size + (said[size] == '\n');
    }
}

static void on_script(void *context, const struct os_child_result *result)
{
    struct update_work *work = context;
    struct ppn_failure cause = {0};
    enum update_event event = update_script_event(update_step_of(work), work->app, result, &cause);
    work->child = NULL;
    if (event != UPDATE_FAILED ||
        (cause.code == PPN_ERROR_BUSY && update_step_of(work) == UPDATE_CHECK) ||
        !tries_again(work)) {
        if (work->quotes && (event == UPDATE_FAILED || event == UPDATE_ONLY_PACKAGES))
            quote(work, (const char *)result->out.data);
        update_advance(work, event, &cause);
    }
}

void update_run_script(struct update_work *work)
{
    const struct vm_record *record = update_record(work);
    struct os_loop *loop = work->flows->pool->loop;
    enum update_step step = update_step_of(work);
    struct vm_command command =
        update_script(step, work->app ? record->config.demand.app.name : "");
    uint32_t slowdown = record->kvm ? 1 : SLOWDOWN;
    struct ppn_failure failure = {.code = PPN_ERROR_CONFLICT, .text = "its guest stopped running"};
    enum ppn_error error = failure.code;
    command.timeout_s *= slowdown;
    if (record->status.state == PPN_VM_RUNNING) {
        if (work->deadline.ns == 0 &&
            (step == UPDATE_VERIFY || (step == UPDATE_CHECK && update_is_nightly(work))))
            work->deadline = ppn_after(os_now(loop), ppn_seconds((int64_t)ANSWER_S * slowdown));
        error = vm_command_run_in(work->flows->host, &record->id, &command, on_script, work,
                                  &work->child, &failure);
    }
    if (error != PPN_OK && !(record->want_running && tries_again(work)))
        update_advance(work, UPDATE_FAILED, &failure);
}

void update_stop_script(struct update_work *work)
{
    if (work->child == NULL)
        return;
    os_child_kill(work->child);
    work->child = NULL;
    node_task_repeat(work->task, ppn_ms(0));
}

/* Waits for the firewall, and then runs sync. */
void update_flush(struct update_work *work)
{
    if (update_ports_closed(work))
        update_run_script(work);
    else if (node_task_waited(work->task, ppn_seconds(UPDATE_RULES_S)))
        update_advance(work, UPDATE_FAILED,
                       PPN_ADVISED(PPN_ERROR_TIMEOUT, PPN_NEXT(STATUS),
                                   "its ports cannot be closed; see {next}"));
    else
        update_poll(work);
}

void update_shut_down(struct update_work *work)
{
    vm_hold_stop(work->hold, ppn_seconds(0));
    if (vm_hold_guest(work->hold) == VM_HOLD_OFF)
        update_advance(work, UPDATE_OK, NULL);
    else
        update_poll(work);
}

/* After a crash, or a shutdown while the daemon was not running, the status has a reason. After
 * `ppn kill` it has none. */
bool update_want_running(const struct update_work *work)
{
    const struct vm_record *record = update_record(work);
    return record->want_running || record->status.reason[0] == '\0' ||
           vm_host_want(work->flows->host, &record->id) != PPN_ERROR_BUSY;
}

void update_verify(struct update_work *work)
{
    if (!work->begun && vm_hold_guest(work->hold) != VM_HOLD_CHANGING &&
        update_want_running(work)) {
        work->begun = true;
        vm_hold_allow_start(work->hold, true);
    }
    /* The timeout does not run while the guest waits for its key or for memory. */
    const struct vm_record *record = update_record(work);
    if (!work->begun ||
        (work->deadline.ns == 0 && record->want_running && record->status.state != PPN_VM_RUNNING))
        update_poll(work);
    else
        update_run_script(work);
}
