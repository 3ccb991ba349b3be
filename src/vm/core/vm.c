// SPDX-License-Identifier: ISC
#include "vm/core/vm.h"

#include <stdio.h>
#include <string.h>

#include "lib/base/assert.h"
#include "lib/base/limits.h"
#include "lib/base/name.h"
#include "lib/base/step.h"
#include "vm/core/vm_internal.h"

struct vm_config vm_config_default(void)
{
    return (struct vm_config){
        .start_timeout = ppn_seconds(30),
        .stop_timeout = ppn_seconds(PPN_SHUTDOWN_S),
        .press_interval = ppn_seconds(5),
        .reconnect_interval = ppn_seconds(1),
        .restart_first = ppn_seconds(5),
        .restart_max = ppn_seconds(300),
        .calm = ppn_seconds(600),
        .trash_hours = 7 * 24,
    };
}

void vm_add_update(struct vm_update *update, enum vm_update_kind kind)
{
    PPN_ASSERT(update->count < VM_UPDATES_MAX);
    update->kinds[update->count++] = kind;
}

void vm_set_reason(struct vm *vm, const char *text)
{
    ppn_vm_explain(&vm->record.status, PPN_CAUSE(NONE), "%s", text ? text : "");
}

struct ppn_packed_advice vm_event_advice(const struct vm_event *event)
{
    return ppn_advice_pack(event->text && event->advice ? *event->advice : PPN_CAUSE(NONE));
}

/* Makes the event's text the reason. Returns whether that changes it. */
static bool take_reason(struct vm *vm, const struct vm_event *event)
{
    struct ppn_vm_status before = vm->record.status, *status = &vm->record.status;
    vm_set_reason(vm, event->text);
    status->reason_advice = vm_event_advice(event);
    return strcmp(before.reason, status->reason) != 0 ||
           strcmp(before.reason_advice.text, status->reason_advice.text) != 0;
}

void vm_change(struct vm *vm, enum ppn_vm_state state, struct vm_update *update)
{
    vm->record.status.state = state;
    vm_add_update(update, VM_UPDATE_PERSIST);
    vm_add_update(update, VM_UPDATE_PUBLISH);
}

static void no_deadlines(struct vm *vm)
{
    vm->start_deadline = PPN_NEVER;
    vm->stop_deadline = PPN_NEVER;
    vm->quit_deadline = PPN_NEVER;
    vm->press_at = PPN_NEVER;
    vm->reconnect_at = PPN_NEVER;
}

void vm_init(struct vm *vm, const struct vm_config *config, const struct vm_record *record)
{
    PPN_ASSERT(vm_record_check(record) == PPN_OK);
    memset(vm, 0, sizeof(*vm));
    vm->config = *config;
    vm->record = *record;
    vm->running = PPN_NEVER;
    vm->start_at = PPN_NEVER;
    no_deadlines(vm);
}

/* Whether the process must end, because of a request or a shutdown of the machine. */
bool vm_ending(const struct vm *vm)
{
    return !vm->record.want_running || vm->host_off;
}

/* Resets all state of the process that just ended. */
void vm_process_ended(struct vm *vm)
{
    if (vm->record.transit.mirror == VM_MIRROR_SENT)
        vm->record.transit.mirror = vm->guest_off ? VM_MIRROR_NONE : VM_MIRROR_LOST;
    vm->process = VM_PROCESS_NONE;
    vm->answers = false;
    vm->ran = false;
    vm->killed = false;
    vm->guest_off = false;
    vm->tpm_lost = false;
    vm->vss_fault = VM_VSS_NO_FAULT;
    vm->pause = VM_PAUSE_NONE;
    vm->host_off = false;
    vm->halted = false;
    vm->leaving = false;
    vm->lacked_space = false;
    vm->forced = false;
    vm->fenced = false;
    vm->boot = (struct vm_boot){0};
    vm->health = (struct vm_health){0};
    vm->report = (struct vm_report){0};
    vm_sizes_catch_up(vm);
    vm_balloon_process_ended(vm);
    vm->running = PPN_NEVER;
    no_deadlines(vm);
}

static void launch(struct vm *vm, struct vm_update *update)
{
    vm->process = VM_PROCESS_LAUNCHING;
    vm->disk_checked = false;
    memset(vm->record.status.outdated_disks, 0, sizeof(vm->record.status.outdated_disks));
    vm->first_process = vm->record.disk != VM_DISK_KEPT;
    vm->record.status.added_cd_drives = ppn_demand_adds_cd_drives(&vm->record.config.demand);
    vm->record.status.rescue_boot = ppn_demand_boots_cd(&vm->record.config.demand);
    vm->record.status.windows_cpu = ppn_demand_has_windows_cpu(&vm->record.config.demand);
    vm->record.status.devices = vm->record.config.demand.devices;
    vm_lan_catch_up(&vm->record); /* a failover may have changed the VLAN */
    vm_balloon_launch(vm);
    vm->start_at = PPN_NEVER;
    /* From here on a crash leaves a disk on which something may have been written. */
    vm->record.disk = VM_DISK_KEPT;
    if (vm->record.status.ready)
        vm->record.setup = VM_SETUP_NONE;
    else if (vm->record.setup == VM_SETUP_BEGUN)
        vm->record.setup = VM_SETUP_INTERRUPTED;
    vm_set_reason(vm, NULL);
    vm_change(vm, PPN_VM_STARTING, update);
    vm_add_update(update, VM_UPDATE_LAUNCH);
}

void vm_kill_now(struct vm *vm, struct vm_update *update)
{
    PPN_ASSERT(vm->process == VM_PROCESS_ALIVE);
    if (vm->killed && vm->quit_deadline.ns == PPN_NEVER.ns)
        return;
    vm->killed = true;
    vm->stop_deadline = vm->quit_deadline = vm->press_at = PPN_NEVER;
    vm_add_update(update, VM_UPDATE_KILL);
}

static enum ppn_error on_start(struct vm *vm, struct vm_update *update)
{
    if (vm->record.removing || vm->record.status.state == PPN_VM_TRASHED)
        return PPN_ERROR_CONFLICT;
    if (vm->record.status.state == PPN_VM_PAUSED) {
        vm_add_update(update, VM_UPDATE_CONTINUE);
        return PPN_OK;
    }
    if (vm->record.status.state == PPN_VM_STARTING || vm->record.status.state == PPN_VM_RUNNING)
        return PPN_OK; /* as asked already */
    if (vm->process != VM_PROCESS_NONE)
        return PPN_ERROR_CONFLICT; /* still stopping */
    if (vm->kept_off)
        return PPN_ERROR_BUSY;
    vm->record.want_running = true;
    vm->crashes = 0;
    launch(vm, update);
    return PPN_OK;
}

/* The guest of a locked VM may already be running on the target, unless it is shutting down. */
static bool may_resume(const struct vm *vm)
{
    return !vm->record.transit.sealed || vm->leaving;
}

/* A QEMU that quits still writes to the disk, so it must be sound, and must still belong here. */
static void quit(struct vm *vm, struct ppn_instant now, struct vm_update *update)
{
    if (vm->killed)
        return;
    if (!vm->answers || !may_resume(vm) || vm->damage.metadata) {
        vm_kill_now(vm, update);
        return;
    }

    vm->killed = true;
    vm->stop_deadline = vm->press_at = PPN_NEVER;
    vm->quit_deadline = ppn_after(now, ppn_seconds(VM_QUIT_S));
    vm_add_update(update, VM_UPDATE_QUIT);
}

void vm_press(struct vm *vm, struct ppn_instant now, struct vm_update *update)
{
    vm->press_at = ppn_after(now, vm->config.press_interval);
    if (vm->pause != VM_PAUSE_NONE && may_resume(vm))
        vm_add_update(update, VM_UPDATE_CONTINUE); /* a paused guest ignores the button */
    vm_add_update(update, VM_UPDATE_POWERDOWN);
}

struct ppn_duration vm_stop_timeout(const struct vm *vm, struct ppn_duration asked)
{
    if (asked.ns > 0)
        return asked;
    return vm->record.config.demand.windows ? ppn_seconds(PPN_SHUTDOWN_WINDOWS_S)
                                            : vm->config.stop_timeout;
}

/* The guest is asked to switch itself off, and killed when it does not. */
static void ask_to_end(struct vm *vm, struct ppn_instant now, struct ppn_duration timeout,
                       struct vm_update *update)
{
    vm_change(vm, PPN_VM_STOPPING, update);
    if (vm->process != VM_PROCESS_ALIVE || vm->killed)
        return; /* it is ending already, or ends as soon as the outcome of the launch is known */
    vm->stop_deadline = ppn_after(now, vm_stop_timeout(vm, timeout));
    if (vm->answers)
        vm_press(vm, now, update);
}

/* Stops a VM that waits to be started. */
static void give_up_waiting(struct vm *vm, struct vm_update *update)
{
    vm->start_at = PPN_NEVER;
    vm->record.want_running = false;
    vm_set_reason(vm, NULL);
    vm_change(vm, PPN_VM_STOPPED, update);
}

static enum ppn_error on_stop(struct vm *vm, struct ppn_instant now, struct ppn_duration timeout,
                              struct vm_update *update)
{
    if (vm->record.removing || vm->record.status.state == PPN_VM_PAUSED)
        return PPN_ERROR_CONFLICT; /* a paused guest would lose its unwritten data */
    if (vm->record.status.state == PPN_VM_WAITING) {
        give_up_waiting(vm, update);
        return PPN_OK;
    }
    if (vm->process == VM_PROCESS_NONE)
        return vm->record.status.state == PPN_VM_STOPPED ? PPN_OK : PPN_ERROR_CONFLICT;
    bool asked = vm_ending(vm);
    vm->record.want_running = false;
    if (asked && !vm->host_off)
        return PPN_OK; /* stopping already */
    vm->host_off = false;
    ask_to_end(vm, now, timeout, update);
    return PPN_OK;
}

static void on_host_off(struct vm *vm, struct ppn_instant now, bool for_move,
                        struct vm_update *update)
{
    vm->lacked_space &= for_move;
    vm->leaving &= for_move;
    if (!vm->record.want_running || vm->host_off || vm->process == VM_PROCESS_NONE)
        return;
    vm->host_off = true;
    vm->leaving = for_move;
    vm->lacked_space = for_move && vm->pause == VM_PAUSE_FULL;
    ask_to_end(vm, now, (struct ppn_duration){0}, update);
}

/* A move never forces off a guest that a full disk has held up, because it may have unwritten data. */
static void call_off_shutdown(struct vm *vm, struct vm_update *update)
{
    bool paused = vm->pause != VM_PAUSE_NONE;

    vm->host_off = vm->leaving = vm->lacked_space = false;
    vm->stop_deadline = vm->press_at = PPN_NEVER;
    vm_set_reason(vm, paused ? "it needs more disk space on its machine to shut down" : NULL);
    vm_change(vm, paused ? PPN_VM_PAUSED : PPN_VM_RUNNING, update);
}

static void on_halt(struct vm *vm, struct ppn_instant now, const struct vm_event *event,
                    struct vm_update *update)
{
    if (vm->process == VM_PROCESS_NONE)
        return;
    if (!vm_ending(vm)) {
        vm->host_off = vm->halted = true;
        if (event->force)
            vm_change(vm, PPN_VM_STOPPING, update);
        else
            ask_to_end(vm, now, event->stop_timeout, update);
    }
    if (event->force && vm->process == VM_PROCESS_ALIVE)
        vm_kill_now(vm, update);
}

static void on_hold(struct vm *vm, const struct vm_event *event)
{
    (void)snprintf(vm->hold, sizeof(vm->hold), "%s", event->text ? event->text : "");
    vm->kept_off = vm->hold[0] && event->keep_off;
}

static enum ppn_error on_kill(struct vm *vm, struct ppn_instant now, bool may_quit,
                              struct vm_update *update)
{
    if (vm->record.removing && vm->process == VM_PROCESS_NONE)
        return PPN_ERROR_CONFLICT;
    if (vm->record.status.state == PPN_VM_WAITING) {
        give_up_waiting(vm, update);
        return PPN_OK;
    }
    if (vm->process == VM_PROCESS_NONE)
        return vm->record.status.state == PPN_VM_STOPPED ? PPN_OK : PPN_ERROR_CONFLICT;
    if (vm->record.want_running) {
        vm->record.want_running = false;
        vm_change(vm, PPN_VM_STOPPING, update);
    }
    if (vm->process == VM_PROCESS_ALIVE && may_quit)
        quit(vm, now, update);
    else if (vm->process == VM_PROCESS_ALIVE)
        vm_kill_now(vm, update);
    return PPN_OK;
}

static void on_remove(struct vm *vm, struct ppn_instant now, const struct vm_event *event,
                      struct vm_update *update)
{
    bool disowned = event->kind == VM_EVENT_DISOWN;
    bool paused = vm->record.status.state == PPN_VM_PAUSED; /* it cannot shut down */
    bool stopping = vm_ending(vm);
    if (vm->record.status.state == PPN_VM_TRASHED)
        return;
    if (!vm->record.removing) {
        vm->record.removing = true;
        vm->record.want_running = false;
        vm->start_at = PPN_NEVER;
        if (!disowned)
            vm->record.config.revision += VM_REMOVAL_REVISIONS;
        else if (vm->record.config.revision < event->revision)
            vm->record.config.revision = event->revision;
        if (disowned || vm->record.status.state != PPN_VM_STOPPED)
            (void)take_reason(vm, event);
        if (vm->process == VM_PROCESS_NONE)
            vm_removed(vm, update);
        else if (disowned || paused || stopping)
            vm_change(vm, PPN_VM_STOPPING, update);
        else
            ask_to_end(vm, now, (struct ppn_duration){0}, update);
    }
    if (vm->process == VM_PROCESS_ALIVE && (disowned || paused)) {
        vm->forced = !disowned;
        vm_kill_now(vm, update);
    }
}

/* No process, and none is wanted. */
void vm_stopped(struct vm *vm, enum ppn_vm_state state, const char *reason,
                struct vm_update *update)
{
    vm_process_ended(vm);
    vm->record.want_running = false;
    if (vm->record.removing) {
        if (reason)
            vm_set_reason(vm, reason);
        vm_removed(vm, update);
        return;
    }
    vm_set_reason(vm, reason);
    vm_change(vm, state, update);
}

static void on_time(struct vm *vm, struct ppn_instant now, struct vm_update *update)
{
    if (ppn_due(vm->start_deadline, now)) {
        vm->start_deadline = PPN_NEVER;
        /* The last command of a task may keep QEMU busy for longer than the daemon was away. */
        bool tasked = vm->hold[0] || vm->record.transit.overlays > 0;
        if ((tasked || vm->fenced) && vm->boot.adopted && !vm->answers)
            vm->start_deadline = ppn_after(now, vm->config.start_timeout);
        else if (vm->process == VM_PROCESS_ALIVE && !vm->answers)
            vm_kill_now(vm, update);
    }
    if (ppn_due(vm->stop_deadline, now) && vm->lacked_space && vm->record.want_running)
        call_off_shutdown(vm, update);
    if (ppn_due(vm->stop_deadline, now) && vm->process == VM_PROCESS_ALIVE) {
        vm->forced = true;
        quit(vm, now, update);
    }
    if (ppn_due(vm->quit_deadline, now))
        vm_kill_now(vm, update);
    if (ppn_due(vm->press_at, now)) {
        vm->press_at = PPN_NEVER;
        if (vm->answers)
            vm_press(vm, now, update);
    }
    if (ppn_due(vm->reconnect_at, now)) {
        vm->reconnect_at = PPN_NEVER;
        vm_add_update(update, VM_UPDATE_CONNECT);
    }
}

static enum ppn_error on_port(struct vm *vm, const struct vm_event *event, struct vm_update *update)
{
    enum ppn_error error = event->kind == VM_EVENT_PUBLISH
                               ? vm_publish(&vm->record, event->publication)
                               : vm_unpublish(&vm->record, event->publication);
    if (!error)
        vm_change(vm, vm->record.status.state, update);
    return error;
}

/* A VM that waits may have waited for this. */
static void on_own(struct vm *vm, struct ppn_instant now, const struct ppn_vm_ownership *ownership,
                   struct vm_update *update)
{
    vm->record.ownership = *ownership;
    if (vm->start_at.ns != PPN_NEVER.ns)
        vm->start_at = now;
    vm_change(vm, vm->record.status.state, update);
}

static enum ppn_error on_want(struct vm *vm, struct ppn_instant now, struct vm_update *update)
{
    if (vm->record.removing || vm->record.status.state == PPN_VM_TRASHED ||
        vm->process != VM_PROCESS_NONE)
        return on_start(vm, update);
    vm->record.want_running = true;
    vm->crashes = 0;
    vm->start_at = now;
    vm_change(vm, PPN_VM_WAITING, update);
    return PPN_OK;
}

static enum ppn_error on_change(struct vm *vm, const struct vm_event *event,
                                struct vm_update *update)
{
    enum ppn_error error = vm_reconfigure(vm, event->config, event->ownership);
    if (!error)
        vm_change(vm, vm->record.status.state, update);
    return error;
}

static enum ppn_error asked(struct vm *vm, struct ppn_instant now, const struct vm_event *event,
                            struct vm_update *update)
{
    bool lets_nothing_run = event->kind == VM_EVENT_KILL || event->kind == VM_EVENT_DISOWN ||
                            event->kind == VM_EVENT_OWN;
    if (vm->record.transit.sealed && !lets_nothing_run)
        return PPN_ERROR_BUSY;
    if (vm->hold[0] && (event->kind == VM_EVENT_REMOVE || event->kind == VM_EVENT_RESTORE ||
                        event->kind == VM_EVENT_PURGE))
        return PPN_ERROR_BUSY;
    switch ((int)event->kind) {
    case VM_EVENT_START:
        return on_start(vm, update);
    case VM_EVENT_STOP:
        return on_stop(vm, now, event->stop_timeout, update);
    case VM_EVENT_KILL:
        return on_kill(vm, now, event->quit, update);
    case VM_EVENT_OWN:
        if (vm->record.removing && vm->process == VM_PROCESS_NONE)
            return PPN_ERROR_CONFLICT; /* its folder is being deleted */
        on_own(vm, now, event->ownership, update);
        return PPN_OK;
    case VM_EVENT_WANT:
        return on_want(vm, now, update);
    case VM_EVENT_RESTORE:
        return vm_restore(vm, event->text, update);
    case VM_EVENT_PURGE:
        return vm_purge(vm, event->text, update);
    case VM_EVENT_CHANGE:
        return on_change(vm, event, update);
    case VM_EVENT_PUBLISH:
    case VM_EVENT_UNPUBLISH:
        return on_port(vm, event, update);
    default:
        on_remove(vm, now, event, update);
        return PPN_OK;
    }
}

static void on_key(struct vm *vm, struct ppn_instant now, const struct vm_event *event,
                   struct vm_update *update)
{
    bool changed = vm->locked != event->locked;
    vm->locked = event->locked;
    if (vm->record.status.state == PPN_VM_WAITING && !vm->kept_off && !vm->record.transit.sealed) {
        if (changed && !vm->locked) {
            vm->start_at = now;
            vm_set_reason(vm, NULL);
        }
        if (event->text && take_reason(vm, event))
            changed = true;
    }
    if (changed)
        vm_add_update(update, VM_UPDATE_PUBLISH);
}

static void decided(struct vm *vm, struct ppn_instant now, const struct vm_event *event,
                    struct vm_update *update)
{
    bool waits = vm->record.status.state == PPN_VM_WAITING;
    switch ((int)event->kind) {
    case VM_EVENT_AUTOSTART:
        if (waits && !vm->kept_off && !vm->record.transit.sealed)
            launch(vm, update);
        return;
    case VM_EVENT_NO_ROOM:
        if (!waits)
            return;
        vm->start_at = ppn_after(now, ppn_seconds(VM_LOOK_AGAIN_S));
        if (take_reason(vm, event))
            vm_add_update(update, VM_UPDATE_PUBLISH);
        return;
    case VM_EVENT_ROOM:
        if (vm->pause == VM_PAUSE_FULL && vm->answers && may_resume(vm))
            vm_add_update(update, VM_UPDATE_CONTINUE);
        return;
    case VM_EVENT_HOLD:
        on_hold(vm, event);
        return;
    case VM_EVENT_HALT:
        on_halt(vm, now, event, update);
        return;
    case VM_EVENT_TRANSIT:
        vm->record.transit = event->transit;
        vm_add_update(update, VM_UPDATE_PERSIST);
        return;
    case VM_EVENT_ENCRYPT:
        vm_encrypt(vm, event->sealed);
        vm_change(vm, vm->record.status.state, update);
        return;
    case VM_EVENT_KEY:
        on_key(vm, now, event, update);
        return;
    case VM_EVENT_HOUR:
        if (!vm->hold[0])
            vm_trash_hour(vm, update);
        return;
    default:
        on_host_off(vm, now, event->for_move, update);
        return;
    }
}

enum ppn_error vm_step(struct vm *vm, struct ppn_instant now, const struct vm_event *event,
                       struct vm_update *update)
{
    *update = (struct vm_update){0};
    enum ppn_error error = PPN_OK;
    PPN_ASSERT(event->kind < VM_EVENT_KINDS);
    if (event->kind == VM_EVENT_TIME)
        on_time(vm, now, update);
    else if (event->kind <= VM_EVENT_UNPUBLISH)
        error = asked(vm, now, event, update);
    else if (event->kind <= VM_EVENT_HOUR)
        decided(vm, now, event, update);
    else
        vm_observed(vm, now, event, update);
    PPN_ASSERT(error == PPN_OK || update->count == 0);
    bool runs = vm->record.status.state == PPN_VM_RUNNING;
    bool app_runs = runs && vm->record.config.demand.app.name[0] != '\0';
    if (error == PPN_OK && vm_report_judge(&vm->report, now, runs))
        vm_add_update(update, VM_UPDATE_PUBLISH);
    if (error == PPN_OK && vm_health_judge(&vm->health, now, app_runs, vm->record.kvm))
        vm_add_update(update, VM_UPDATE_PUBLISH);
    PPN_ASSERT(!vm->record.removing || !vm->record.want_running);
    return error;
}

struct ppn_instant vm_deadline(const struct vm *vm)
{
    struct ppn_instant at = ppn_earlier(vm->start_deadline, vm->stop_deadline);
    at = ppn_earlier(at, vm->quit_deadline);
    at = ppn_earlier(at, vm_health_deadline(&vm->health));
    at = ppn_earlier(at, vm_report_deadline(&vm->report));
    return ppn_earlier(at, ppn_earlier(vm->press_at, vm->reconnect_at));
}
