// SPDX-License-Identifier: ISC
#include "api/api_json.h"
#include "lib/base/step.h"
#include "node/api/action.h"
#include "node/api/vm_view.h"
#include "node/vms/own_vms.h"
#include "node/vms/startup_wait.h"
#include "vm/host/damage/vm_check.h"

/* A restart is a task, so the VM starts again even if the client disconnects or the daemon
 * restarts. Cancelling it leaves the VM off. Requesting a stop or a start twice is harmless, so a
 * resumed task simply repeats its step. */

enum {
    POLL_MS = 50,
    RESUMED_TIMEOUT_S = 60 /* a daemon does not start VMs right after its own start */
};

enum step { STOP, START, STEPS };

struct restart {
    const struct node_flows *flows;
    struct node_task *task;
    struct ppn_instant memory_wait_until;
    bool asked; /* the start has been requested */
};

/* Returns false if the VM is gone, and the task has ended. */
static bool find_vm(const struct restart *restart, struct node_vm *vm)
{
    struct node_task *task = restart->task;
    struct ppn_failure failure;
    *vm = (struct node_vm){.node = restart->flows->pool->identity.id};
    if (vm_host_find(restart->flows->host, node_task_vm(task), &vm->info))
        return true;
    (void)ppn_fail(&failure, PPN_ERROR_NOT_FOUND, "VM %s no longer exists",
                   node_task_subject(task));
    node_task_end(task, &failure, NULL);
    return false;
}

/* `error` is the host's answer to a stop or a start. */
static void poll_or_fail(struct node_task *task, const struct ppn_vm_info *info,
                         enum ppn_error error)
{
    struct ppn_failure failure;
    if (error == PPN_OK || error == PPN_ERROR_BUSY) {
        node_task_repeat(task, ppn_ms(POLL_MS));
        return;
    }
    if (error == PPN_ERROR_CONFLICT)
        (void)ppn_fail_with(&failure, error, ppn_vm_state_advice(info->status.state),
                            "VM %s is %s: this is not possible in that state", info->config.name,
                            ppn_vm_state_name(info->status.state));
    else
        (void)ppn_fail(&failure, error, "VM %s: %s", info->config.name, ppn_error_text(error));
    node_task_end(task, &failure, NULL);
}

static void stop_guest(void *work)
{
    const struct restart *restart = work;
    struct node_vm vm;
    if (!find_vm(restart, &vm))
        return;
    if (vm.info.status.state == PPN_VM_STOPPED || vm.info.status.state == PPN_VM_FAILED)
        node_task_go(restart->task, START);
    else
        poll_or_fail(restart->task, &vm.info,
                     vm_host_stop(restart->flows->host, &vm.info.id, ppn_seconds(0)));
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

static void start_guest(void *work)
{
    struct restart *restart = work;
    struct vm_host *host = restart->flows->host;
    struct ppn_failure why = {0};
    struct ppn_failure failure;
    struct node_vm vm;
    if (!find_vm(restart, &vm))
        return;
    if (restart->asked && vm_host_written(host, &vm.info.id)) {
        node_task_end(restart->task, NULL, result_of(restart->flows, &vm));
    } else if (!restart->asked && vm_host_room(host, &vm.info.id, &why)) {
        enum ppn_error error = vm_host_start(host, &vm.info.id);
        restart->asked = error == PPN_OK;
        poll_or_fail(restart->task, &vm.info, error);
    } else if (restart->asked ||
               !ppn_due(restart->memory_wait_until, os_now(restart->flows->pool->loop))) {
        node_task_repeat(restart->task, ppn_ms(POLL_MS));
    } else {
        (void)ppn_fail_with(&failure, PPN_ERROR_REFUSED, why.advice, "VM %s cannot start: %s",
                            vm.info.config.name, why.text);
        node_task_end(restart->task, &failure, NULL);
    }
}

static const struct node_step_row steps[STEPS] = {
    [STOP] = {"stop", "Waiting for the guest to shut down", .run = stop_guest},
    [START] = {"start", "Starting the VM", .run = start_guest, .no_return = true, .retry = true},
};

static bool open_restart(void *work, struct node_task *task, void *flows)
{
    struct restart *restart = work;
    restart->flows = flows;
    restart->task = task;
    restart->memory_wait_until =
        ppn_after(os_now(restart->flows->pool->loop),
                  ppn_seconds(node_task_resumed(task) ? RESUMED_TIMEOUT_S : 0));
    return true;
}

static void cancel_restart(void *work)
{
    const struct restart *restart = work;
    struct ppn_failure failure;
    (void)ppn_fail(&failure, PPN_ERROR_CANCELLED,
                   "the restart was cancelled: %s is shutting down, and will stay off",
                   node_task_subject(restart->task));
    node_task_end(restart->task, &failure, NULL);
}

static const struct node_task_kind restart_kind = {.name = "restart",
                                                   .version = 1,
                                                   .replicated =
                                                       true, /* the VM may have been off */
                                                   .steps = steps,
                                                   .step_count = STEPS,
                                                   .work_size = sizeof(struct restart),
                                                   .open_work = open_restart,
                                                   .on_cancel = cancel_restart};

static void run_restart(const struct node_call *call)
{
    struct ppn_failure corrupt;
    if (vm_check_mark(call->flows->host, &call->vm.info.id, &corrupt) != PPN_OK) {
        api_reply_failure(call->request, &corrupt); /* the VM would not start again */
        return;
    }
    node_startup_wait_skip(call->flows->startup_wait, &call->vm.info.id);
    node_call_begin_task(call, &restart_kind, &(struct node_task_step){.row = STOP});
}

const struct node_action node_action_restart = {
    .task = true, .kind = &restart_kind, .run = run_restart};
