// SPDX-License-Identifier: ISC
#include "services/app/update_task.h"

#include "lib/base/step.h"
#include "node/membership/time.h"
#include "services/app/update_work.h"
#include "vm/core/vm_msg.h"
#include "vm/host/control/vm_write_log.h"
#include "vm/host/running/vm_command.h"
#include "vm/net/vm_address.h"
#include "vm/net/vm_nic.h"

/* Returns false if it must be called again. */
static bool store_result(const struct update_work *work, enum ppn_update_result result,
                         bool changed, const struct ppn_failure *failure)
{
    struct vm_host *host = work->flows->host;
    const struct ppn_request_id *vm = node_task_vm(work->task);
    struct ppn_last_update last = {.unix_ms = node_time_now(work->flows->time).unix_ms,
                                   .result = result};
    if (result != PPN_UPDATE_DONE) {
        (void)ppn_text_copy(last.note, sizeof(last.note), failure->text);
        last.advice = ppn_advice_pack(failure->advice);
    }
    update_make_printable(last.note);
    /* Keep the VM off, because a guest that runs on a half-reverted disk could also damage the
     * snapshots. */
    if (changed && result == PPN_UPDATE_FAILED && failure->code == PPN_ERROR_CORRUPT) {
        if (vm_host_kill(host, vm) == PPN_ERROR_BUSY)
            return false;
    } else if (changed && result != PPN_UPDATE_DONE && !update_want_running(work)) {
        return false;
    }
    /* A stored failure raises an alert. No alert is needed for an early failure of a manual update,
     * which the user sees anyway. None is needed either for a night that was skipped because of a
     * setup, unless the previous night was skipped too. */
    bool skipped = failure->code == PPN_ERROR_BUSY &&
                   last.unix_ms - node_update_last_ms(&update_record(work)->status) <
                       INT64_C(36) * BACKUP_HOUR_S * 1000;
    bool verified = json_is_true(json_object_get(node_task_state(work->task), "verified"));
    struct ppn_request_id snapshot = update_snapshot_id(work, VM_SNAPSHOT_TAKE);
    if (changed || result == PPN_UPDATE_DONE || (update_is_nightly(work) && !skipped))
        vm_host_set_last_update(host, vm, &last, verified ? &snapshot : NULL);
    return true;
}

static void finish(struct update_work *work)
{
    const json_t *state = node_task_state(work->task);
    const char *vm = node_task_subject(work->task);
    json_int_t result = json_integer_value(json_object_get(state, "result"));
    bool changed = json_is_true(json_object_get(state, "changed"));
    struct ppn_failure failure;
    node_task_read_failure(work->task, "the update failed", &failure);
    if (result != PPN_UPDATE_DONE && result != PPN_UPDATE_REVERTED)
        result = PPN_UPDATE_FAILED;
    if (!work->begun)
        work->begun = store_result(work, (enum ppn_update_result)result, changed, &failure);
    if (!work->begun || !vm_host_written(work->flows->host, node_task_vm(work->task)) ||
        (update_ports_closed(work) && !node_task_waited(work->task, ppn_seconds(UPDATE_RULES_S)))) {
        update_poll(work);
    } else if (result != PPN_UPDATE_DONE) {
        node_task_end(work->task, &failure, NULL);
    } else {
        json_t *message =
            changed ? json_sprintf("%s is updated. Its previous state is the snapshot %s.", vm,
                                   update_snapshot_name(work))
                    : json_sprintf("%s is up to date.", vm);
        node_task_end(work->task, NULL,
                      json_pack("{s:o, s:b}", "message", message, "changed", changed));
    }
}

static void on_guest(void *context)
{
    struct update_work *work = context;
    enum vm_hold_guest guest = vm_hold_guest(work->hold);
    if (guest == VM_HOLD_OFF || guest == VM_HOLD_GONE)
        update_stop_script(work);
}

static void (*const actions[UPDATE_STEPS])(struct update_work *) = {
    [UPDATE_CHECK] = update_run_script,
    [UPDATE_FETCH] = update_run_script,
    [UPDATE_TIDY] = update_remove_old_snapshots,
    [UPDATE_CLOSE] = update_flush,
    [UPDATE_SNAPSHOT] = update_take_snapshot,
    [UPDATE_INSTALL] = update_run_script,
    [UPDATE_REBOOT] = update_shut_down,
    [UPDATE_VERIFY] = update_verify,
    [UPDATE_REVERT] = update_revert,
    [UPDATE_OPEN] = finish,
};

/* After a restart of the daemon, this runs before the event loop does. So the first firewall rules
 * already close the ports, and the hold is taken before a guest or an increment can start. */
static void run_step(void *context)
{
    struct update_work *work = context;
    struct vm_host *host = work->flows->host;
    const struct vm_record *record = update_record(work);
    enum update_step step = update_step_of(work);
    bool resumed = node_task_resumed(work->task), cancelled = node_task_cancelling(work->task);
    bool gone = record == NULL || record->removing || record->status.state == PPN_VM_TRASHED;
    bool pauses = update_pauses_increments(step) || work->phase == UPDATE_PAUSING;
    bool holds = resumed || pauses || step == UPDATE_TIDY ||
                 (step == UPDATE_SNAPSHOT && work->phase <= UPDATE_ENDING_LOG);
    struct ppn_failure failure;
    if (work->slot < PPN_VMS_MAX)
        vm_nic_close_ports(vm_host_nic(host), work->slot, !gone && update_closes_ports(step),
                           VM_COMMAND_GID);
    if (gone) {
        (void)ppn_fail(&failure, PPN_ERROR_NOT_FOUND, "VM %s is no longer on this node",
                       node_task_subject(work->task));
        node_task_end(work->task, &failure, NULL);
        return;
    }
    if (holds && work->hold == NULL)
        (void)!vm_hold_take(host, &record->id, "it is being updated", on_guest, work, &work->hold,
                            &failure);
    if (work->hold != NULL)
        vm_hold_pause_increments(work->hold, pauses);
    vm_write_log_suspend(host, &record->id, work->phase != UPDATE_TAKING);
    if (holds && work->hold == NULL)
        update_poll(work); /* the VM's disk is being enlarged */
    else if (update_gives_up(step, resumed, cancelled))
        update_fail(work, cancelled ? PPN_ERROR_CANCELLED : PPN_ERROR_CLOSED,
                    cancelled ? "the update was cancelled"
                              : "its machine or ppn-node restarted during the update");
    else
        actions[step](work);
}

/* No step is a point of no return, because a cancelled update must still revert and open its ports. */
#define STEP(name, text) {name, text, .run = run_step, .retry = true}
static const struct node_step_row steps[UPDATE_STEPS] = {
    [UPDATE_CHECK] = STEP("check", "Checking that it answers"),
    [UPDATE_FETCH] = STEP("fetch", "Fetching the packages"),
    [UPDATE_TIDY] = STEP("tidy", "Removing the snapshots of the last update"),
    [UPDATE_CLOSE] = STEP("close", "Closing its ports"),
    [UPDATE_SNAPSHOT] = STEP("snapshot", "Taking a snapshot"),
    [UPDATE_INSTALL] = STEP("install", "Installing the update"),
    [UPDATE_REBOOT] = STEP("reboot", "Restarting it"),
    [UPDATE_VERIFY] = STEP("verify", "Waiting until it answers"),
    [UPDATE_REVERT] = STEP("revert", "Reverting to the snapshot"),
    [UPDATE_OPEN] = STEP("open", "Leaving its ports open"),
};

static bool open_work(void *context, struct node_task *task, void *flows)
{
    struct update_work *work = context;
    *work = (struct update_work){.flows = flows, .task = task, .slot = PPN_VMS_MAX};
    const struct vm_record *record = update_record(work);
    if (record != NULL) {
        work->slot = record->slot;
        work->app = record->config.demand.app.name[0] != '\0';
        work->quotes = !record->config.demand.encrypted; /* tasks are stored unencrypted */
    }
    return true;
}

static void cancel(void *context)
{
    struct update_work *work = context;
    if (work->op != NULL && update_step_of(work) != UPDATE_REVERT)
        vm_snapshot_cancel(work->op);
    update_stop_script(work);
}

/* This leaves the ports unchanged, because it is also called when the daemon stops. */
static void close_work(void *context)
{
    struct update_work *work = context;
    os_child_kill(work->child);
    vm_snapshot_abandon(work->op);
    if (work->phase != UPDATE_TAKING)
        vm_write_log_suspend(work->flows->host, node_task_vm(work->task), false);
    vm_hold_release(work->hold);
}

const struct node_task_kind node_update_kind = {.name = "update",
                                                .version = 1,
                                                .replicated = true,
                                                .adds_snapshots = true,
                                                .removes_snapshots = true,
                                                .steps = steps,
                                                .step_count = UPDATE_STEPS,
                                                .work_size = sizeof(struct update_work),
                                                .open_work = open_work,
                                                .resumes_at_once = true,
                                                .on_cancel = cancel,
                                                .close_work = close_work};

struct node_task_step node_update_first_step(bool nightly)
{
    return (struct node_task_step){.row = UPDATE_CHECK,
                                   .state = json_pack("{s:b}", "nightly", nightly)};
}

int64_t node_update_last_ms(const struct ppn_vm_status *status)
{
    return status->last_update.unix_ms ? status->last_update.unix_ms : status->created_unix_ms;
}

enum ppn_error node_update_check(const struct ppn_vm_info *vm, struct ppn_failure *why)
{
    if (ppn_demand_by_hand(&vm->config.demand) || vm->status.no_cloud_init)
        return ppn_fail(why, PPN_ERROR_CONFLICT,
                        "it has no cloud-init, so PPN has no account there; update it from inside");
    if (!vm_address_set(&vm->status.address))
        return ppn_fail(why, PPN_ERROR_CONFLICT, "it has no network interface");
    if (vm->status.state != PPN_VM_RUNNING)
        return ppn_fail_with(why, PPN_ERROR_CONFLICT, PPN_NEXT(LIST_VMS),
                             "it is not running; see {next}");
    if (!vm->status.ready)
        return ppn_fail(why, PPN_ERROR_CONFLICT,
                        "it is still setting itself up; try again when it has finished");
    return PPN_OK;
}
