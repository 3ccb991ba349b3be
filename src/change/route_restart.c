// SPDX-License-Identifier: ISC
#include <stdlib.h>
#include <string.h>

#include "api/api_json.h"
#include "node/api/action.h"
#include "node/api/vm_view.h"
#include "node/vms/own_vms.h"
#include "node/vms/startup_wait.h"

/* A restart is a task, so the VM comes back also if the asker or the daemon does not stay.
 *
 *   step "stop"    the guest is asked to shut down; a cancellation leaves it off
 *   step "start"   no return: it is started
 *
 * Asking for either a second time changes nothing, so a resumed task simply repeats its step. */

enum {
    POLL_MS = 50,
    RESUMED_PATIENCE_S = 60 /* a daemon that has just started lets no VM start at first */
};

struct restart {
    const struct node_flows *flows;
    struct node_task *task;
    struct ppn_instant room_until;
    bool asked; /* the start has been requested */
    struct os_timer timer;
};

static void close_restart(void *context, struct node_task *task)
{
    struct restart *restart = node_task_work(task);
    (void)context;
    os_timer_stop(&restart->timer);
    free(restart);
}

static void end(struct node_task *task, const struct ppn_failure *failure, json_t *result)
{
    close_restart(NULL, task);
    node_task_end(task, failure, result);
}

static void on_start_step(void *context, struct node_task *task, const struct ppn_failure *failure)
{
    struct restart *restart = node_task_work(task);
    (void)context;
    if (failure != NULL) {
        end(task, failure, NULL);
        return;
    }
    restart->asked = false;
    os_timer_after(&restart->timer, ppn_ms(0));
}

/* Words an error for the user. BUSY is passed through, and means that the caller polls again. */
static enum ppn_error refusal(const struct ppn_vm_info *info, enum ppn_error error,
                              struct ppn_failure *failure)
{
    if (error == PPN_ERROR_CONFLICT)
        return ppn_fail(failure, error, "VM %s is %s: this cannot be done to it now",
                        info->config.name, ppn_vm_state_name(info->status.state));
    return ppn_fail(failure, error, "VM %s: %s", info->config.name, ppn_error_text(error));
}

static enum ppn_error stop_guest(struct vm_host *host, const struct ppn_vm_info *info,
                                 struct ppn_failure *failure)
{
    bool off = info->status.state == PPN_VM_STOPPED || info->status.state == PPN_VM_FAILED;
    if (off)
        return PPN_OK;
    enum ppn_error error = vm_host_stop(host, &info->id, ppn_seconds(0));
    return refusal(info, error == PPN_OK ? PPN_ERROR_BUSY : error, failure);
}

static enum ppn_error start_guest(struct restart *restart, struct vm_host *host,
                                  const struct ppn_vm_info *info, struct ppn_failure *failure)
{
    char why[PPN_REASON_MAX + 1] = "";
    if (restart->asked)
        return vm_host_written(host, &info->id) ? PPN_OK : PPN_ERROR_BUSY;
    if (!vm_host_room(host, &info->id, why))
        return ppn_due(restart->room_until, os_now(restart->flows->pool->loop))
                   ? ppn_fail(failure, PPN_ERROR_REFUSED, "VM %s cannot start: %s",
                              info->config.name, why)
                   : PPN_ERROR_BUSY;
    enum ppn_error error = vm_host_start(host, &info->id);
    restart->asked = error == PPN_OK;
    return refusal(info, error == PPN_OK ? PPN_ERROR_BUSY : error, failure);
}

static json_t *result_of(const struct node_flows *flows, const struct node_vm *vm)
{
    struct node_vm_view_buffer buffer;
    struct api_vm_view view;
    node_view_vm(flows, vm, &buffer, &view);
    view.info.status.task[0] = '\0';
    return json_pack("{s:s++, s:o}", "message", vm->info.config.name, " ",
                     ppn_vm_state_name(vm->info.status.state), "vm", api_json_vm(&view));
}

static void go_on(void *context)
{
    struct restart *restart = context;
    struct node_task *task = restart->task;
    struct vm_host *host = node_own_vms_host(restart->flows->own_vms);
    struct node_vm vm = {.node = restart->flows->pool->identity.id};
    struct ppn_failure failure;
    bool stops = strcmp(node_task_step_name(task), "stop") == 0;
    enum ppn_error error;
    if (!vm_host_find(host, node_task_vm(task), &vm.info))
        error = ppn_fail(&failure, PPN_ERROR_NOT_FOUND, "VM %s is gone", node_task_subject(task));
    else if (stops)
        error = stop_guest(host, &vm.info, &failure);
    else
        error = start_guest(restart, host, &vm.info, &failure);
    if (error == PPN_ERROR_BUSY)
        os_timer_after(&restart->timer, ppn_ms(POLL_MS));
    else if (error != PPN_OK)
        end(task, &failure, NULL);
    else if (stops)
        node_task_step(task, &(struct node_task_step){.name = "start",
                                                      .text = "Starting it",
                                                      .no_return = true,
                                                      .retry = true,
                                                      .done = on_start_step});
    else
        end(task, NULL, result_of(restart->flows, &vm));
}

static void take_up(const struct node_flows *flows, struct node_task *task, int64_t patience_s)
{
    struct restart *restart = calloc(1, sizeof(*restart));
    if (restart == NULL) {
        node_task_end(task, &(struct ppn_failure){PPN_ERROR_NO_MEMORY, "out of memory"}, NULL);
        return;
    }
    restart->flows = flows;
    restart->task = task;
    restart->room_until = ppn_after(os_now(flows->pool->loop), ppn_seconds(patience_s));
    node_task_set_work(task, restart);
    os_timer_init(&restart->timer, flows->pool->loop, go_on, restart);
    os_timer_after(&restart->timer, ppn_ms(0));
}

static void start_restart(void *context, struct node_task *task)
{
    take_up(context, task, 0);
}

static void resume_restart(void *context, struct node_task *task)
{
    take_up(context, task, RESUMED_PATIENCE_S);
}

static void cancel_restart(void *context, struct node_task *task)
{
    struct ppn_failure failure;
    (void)context;
    (void)ppn_fail(&failure, PPN_ERROR_CANCELLED,
                   "the restart was cancelled: %s shuts down, and stays off",
                   node_task_subject(task));
    end(task, &failure, NULL);
}

static const struct node_task_kind restart_kind = {.name = "restart",
                                                   .version = 1,
                                                   .start = start_restart,
                                                   .resume = resume_restart,
                                                   .cancel = cancel_restart,
                                                   .close = close_restart};

static void run_restart(const struct node_call *call)
{
    node_startup_wait_skip(call->flows->startup_wait, &call->vm.info.id);
    node_call_begin_task(
        call, &restart_kind,
        &(struct node_task_step){.name = "stop", .text = "Waiting for the guest to shut down"});
}

const struct node_action node_action_restart = {
    .route = {.method = API_POST, .path = "vms/*/restart"},
    .feature = PPN_FEATURE_VM_CHANGES,
    .task = true,
    .kind = &restart_kind,
    .run = run_restart};
