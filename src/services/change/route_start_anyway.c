// SPDX-License-Identifier: ISC
/* ppn start --accept-damage: salvages a corrupt disk (vm/host/damage/vm_check.h), and starts the VM. The
 * mark is removed last, so a resumed task repeats an unfinished salvage, and skips a finished one. */

#include <inttypes.h>

#include "node/api/action.h"
#include "node/vms/startup_wait.h"
#include "vm/host/control/vm_hold.h"
#include "vm/host/damage/vm_check.h"
#include "vm/host/damage/vm_damage.h"
#include "vm/host/state/vm_scope.h"
#include "vm/host/vm_host.h"

struct work {
    const struct node_flows *flows;
    struct node_task *task;
    struct vm_hold *hold;
    struct vm_script script;
    struct vm_scope scope;
};

static void stop_guest(struct vm_script *script)
{
    const struct work *work = script->owner;
    enum vm_hold_guest guest = vm_hold_guest(work->hold);

    if (guest == VM_HOLD_GONE) {
        vm_script_fail(script, PPN_ERROR_NOT_FOUND, "the VM is no longer on this machine");
    } else if (guest != VM_HOLD_OFF) {
        vm_hold_stop(work->hold, ppn_seconds(0));
        vm_script_wait(script, NULL);
    }
}

static void report_loss(struct vm_script *script)
{
    const struct work *work = script->owner;
    const struct vm_check_run *run = script->data;

    if (run->lost_bytes > 0)
        node_task_note(work->task,
                       "The data in %" PRIu64 " KiB of the disk could not be recovered.",
                       run->lost_bytes >> 10);
    node_task_note(work->task, "Check the VM's files, because some may be damaged or missing.");
}

static void unmark(struct vm_script *script)
{
    vm_unmark_corrupt(vm_instance_of(script));
}

static void await_record(struct vm_script *script)
{
    if (!vm_damage_stored(vm_instance_of(script)))
        vm_script_wait(script, "the result cannot be stored; free some disk space, and try again");
}

static void salvage_if_marked(struct vm_script *script)
{
    static vm_script_step *const steps[] = {
        stop_guest, vm_salvage_metadata, vm_salvage_inner, report_loss, unmark, await_record, NULL};

    if (vm_damage_of(vm_instance_of(script))->metadata)
        vm_script_call(script, steps);
}

static void request_start(struct vm_script *script)
{
    const struct work *work = script->owner;

    vm_hold_allow_start(work->hold, true);
    if (vm_host_want(work->flows->host, &work->scope.id) != PPN_OK)
        vm_script_wait(script, "the VM is still shutting down; try again");
}

static void on_done(void *context, const struct ppn_failure *failure)
{
    struct work *work = context;
    const char *name = node_task_subject(work->task);

    vm_hold_release(work->hold);
    work->hold = NULL;
    node_task_end(work->task, failure,
                  failure ? NULL : json_pack("{s:s+}", "message", name, " is starting."));
}

static void salvage(void *context)
{
    static vm_script_step *const steps[] = {salvage_if_marked, request_start, NULL};
    struct work *work = context;
    struct vm_host *host = work->flows->host;
    const struct ppn_request_id *vm = node_task_vm(work->task);
    struct ppn_failure failure;

    if (vm_hold_take(host, vm, "its disk is being repaired", NULL, NULL, &work->hold, &failure)) {
        node_task_end(work->task, &failure, NULL);
        return;
    }

    vm_scope_init(&work->scope, &work->script, host, vm, vm_hold_directory(work->hold), work);
    work->scope.on_instance = true;
    vm_script_begin(&work->script,
                    &(struct vm_plan){.steps = steps, .done = on_done, .context = work});
}

static bool open_work(void *context, struct node_task *task, void *flows)
{
    struct work *work = context;
    work->flows = flows;
    work->task = task;
    return true;
}

static void close_work(void *context)
{
    struct work *work = context;
    if (work->script.loop)
        vm_script_close(&work->script);
    vm_hold_release(work->hold);
}

static const struct node_step_row rows[] = {
    {"salvage", "Repairing the disk's metadata", .run = salvage, .no_return = true}};

static const struct node_task_kind kind = {.name = "salvage",
                                           .version = 1,
                                           .replicated = true,
                                           .steps = rows,
                                           .step_count = 1,
                                           .work_size = sizeof(struct work),
                                           .open_work = open_work,
                                           .close_work = close_work};

static void run(const struct node_call *call)
{
    node_startup_wait_skip(call->flows->startup_wait, &call->vm.info.id);
    node_call_begin_task(call, &kind, &(struct node_task_step){.row = 0});
}

const struct node_action node_action_start_anyway = {.task = true, .kind = &kind, .run = run};
