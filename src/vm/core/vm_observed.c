// SPDX-License-Identifier: ISC
#include <stdio.h>
#include <string.h>

#include "lib/base/assert.h"
#include "lib/model/endpoint.h"
#include "lib/base/retry.h"
#include "vm/core/vm_internal.h"

/* Handles the shell's observations of a VM's process, guest and disk. */

#define FORCED_TEXT "the guest did not shut down, so it was switched off by force"

static void wait(struct vm *vm, struct ppn_instant start_at, const char *reason,
                 struct vm_update *update)
{
    vm->start_at = start_at;
    vm_set_reason(vm, reason);
    vm_change(vm, PPN_VM_WAITING, update);
}

/* The VM should run, but it ended or did not start. */
static void crashed(struct vm *vm, struct ppn_instant now, const char *reason,
                    struct vm_update *update)
{
    char text[PPN_REASON_MAX + 1];
    bool calm =
        vm->running.ns != PPN_NEVER.ns && ppn_between(vm->running, now).ns >= vm->config.calm.ns;
    if (!vm->record.served || vm->record.config.restart == PPN_RESTART_NEVER) {
        vm_stopped(vm, PPN_VM_FAILED, reason, update);
        return;
    }
    vm_process_ended(vm);
    vm->crashes = calm ? 1 : vm->crashes + 1;
    struct ppn_duration pause =
        ppn_doubled(vm->config.restart_first, vm->crashes - 1, vm->config.restart_max);
    /* Shorten a long cause, so that the end of the message fits. */
    int room = PPN_REASON_MAX - 40;
    (void)snprintf(text, sizeof(text), "%.*s; started again after %lld s", room, reason,
                   (long long)(pause.ns / 1000000000));
    wait(vm, ppn_after(now, pause), text, update);
}

static void host_went_off(struct vm *vm, struct ppn_instant now, struct vm_update *update)
{
    const char *reason =
        vm->forced ? FORCED_TEXT : "its machine is shutting down; it starts again with ppn-node";
    if (vm->halted)
        reason = vm->hold;
    if (vm->record.transit.sealed)
        reason = VM_MOVE_LOCKED_TEXT;
    vm_process_ended(vm);
    wait(vm, now, reason, update);
}

/* A start ended before there was a process. */
static void no_process(struct vm *vm, struct ppn_instant now, const char *reason,
                       struct vm_update *update)
{
    if (!vm->record.want_running)
        vm_stopped(vm, PPN_VM_STOPPED, NULL, update);
    else if (vm->host_off)
        host_went_off(vm, now, update);
    else
        crashed(vm, now, reason, update);
}

static void on_launch(struct vm *vm, struct ppn_instant now, const struct vm_event *event,
                      struct vm_update *update)
{
    if (vm->process != VM_PROCESS_LAUNCHING)
        return;
    if (event->kind == VM_EVENT_LAUNCH_FAILED) {
        bool is_reason = vm->record.want_running && !vm->host_off;
        if (vm->first_process)
            vm->record.disk = VM_DISK_FRESH;
        if ((event->locked || vm->damage.metadata) && !vm_ending(vm)) {
            vm_process_ended(vm);
            vm->locked |= event->locked;
            wait(vm, ppn_after(now, ppn_seconds(VM_LOOK_AGAIN_S)), event->text, update);
        } else {
            no_process(vm, now, event->text, update);
        }
        if (is_reason)
            vm->record.status.reason_advice = vm_event_advice(event);
        return;
    }
    vm->process = VM_PROCESS_ALIVE;
    (void)ppn_text_copy(vm->note, sizeof(vm->note), event->text ? event->text : "");
    vm->note_advice = vm_event_advice(event);
    if (vm_ending(vm)) {
        vm_kill_now(vm, update);
        return;
    }
    vm->boot = vm_boot_begin(now);
    vm->start_deadline = ppn_after(now, vm->config.start_timeout);
    vm_add_update(update, VM_UPDATE_CONNECT);
}

static void show_note(struct vm *vm)
{
    vm_set_reason(vm, vm->note);
    vm->record.status.reason_advice = vm->note_advice;
}

static void answered(struct vm *vm)
{
    vm->answers = true;
    vm->start_deadline = PPN_NEVER;
    vm->reconnect_at = PPN_NEVER;
}

/* Publishes a pause or a resume without waiting for the record, because the disk may be full. The
 * record need not hold it: a later daemon asks QEMU. */
static void served(struct vm *vm, enum ppn_vm_state state, const char *reason,
                   struct vm_update *update)
{
    bool first =
        vm->record.status.state != PPN_VM_RUNNING && vm->record.status.state != PPN_VM_PAUSED;
    vm->record.served = true;
    vm->record.status.saw_virtio = vm->record.status.devices.virtio != PPN_VIRTIO_OFF;
    vm->record.status.state = state;
    if (reason)
        vm_set_reason(vm, reason);
    else
        show_note(vm);
    vm_add_update(update, VM_UPDATE_PUBLISH);
    if (first)
        vm_add_update(update, VM_UPDATE_PERSIST);
}

static void on_running(struct vm *vm, struct ppn_instant now, struct vm_update *update)
{
    if (vm->process != VM_PROCESS_ALIVE || vm->killed)
        return;
    bool connected = !vm->answers;
    answered(vm);
    vm->ran = true;
    vm->pause = VM_PAUSE_NONE;
    if (vm->running.ns == PPN_NEVER.ns)
        vm->running = now;
    if (vm_ending(vm)) {
        if (connected)
            vm_press(vm, now, update);
    } else if (vm->record.status.state != PPN_VM_RUNNING) {
        served(vm, PPN_VM_RUNNING, NULL, update);
    }
}

static void on_paused(struct vm *vm, struct ppn_instant now, const struct vm_event *event,
                      struct vm_update *update)
{
    if (vm->process != VM_PROCESS_ALIVE || vm->killed)
        return;
    bool connected = !vm->answers;
    answered(vm);
    vm->ran = true;
    if (vm->running.ns == PPN_NEVER.ns)
        vm->running = now;
    if (!event->disk_full && (vm->record.transit.sealed || vm->record.transit.merging)) {
        if (connected && vm_ending(vm))
            vm_press(vm, now, update);
        return; /* the move made the guest stand, and decides when it goes on */
    }
    vm->pause = event->disk_full ? VM_PAUSE_FULL : VM_PAUSE_OTHER;
    vm->lacked_space |= vm->leaving && event->disk_full;
    if (vm_ending(vm)) {
        if (connected)
            vm_press(vm, now, update);
        return;
    }
    if (vm->record.status.state == PPN_VM_PAUSED && !strcmp(vm->record.status.reason, event->text))
        return;
    served(vm, PPN_VM_PAUSED, event->text, update);
}

static void on_begun(struct vm *vm, struct vm_update *update)
{
    vm->boot.resets = 0;
    vm->boot.seeded = true;
    vm_boot_reach(&vm->boot, VM_BOOT_SYSTEM);
    if (vm->record.status.no_cloud_init) { /* it came very late, or was installed afterwards */
        vm->record.status.no_cloud_init = vm->record.status.ready = false;
        vm->record.setup = VM_SETUP_BEGUN;
        vm->boot.watched = true;
        vm_change(vm, vm->record.status.state, update);
        return;
    }
    if (vm->record.status.ready || vm->record.setup != VM_SETUP_NONE)
        return;
    vm->record.setup = VM_SETUP_BEGUN;
    vm_add_update(update, VM_UPDATE_PERSIST);
    if (vm->boot.slow || vm->boot.silent) /* its note said that the image may lack cloud-init */
        vm_add_update(update, VM_UPDATE_PUBLISH);
    vm->boot.silent = false;
}

static void on_ready(struct vm *vm, bool errors, struct vm_update *update)
{
    enum vm_setup before = vm->record.setup;
    if (vm->boot.reported)
        return; /* else a guest could keep its machine's disk and the pool busy */
    /* A guest without cloud-init may report by itself. */
    bool no_cloud_init = !vm->boot.seeded && !vm->boot.cloud_init &&
                         (vm->record.status.no_cloud_init || (vm->boot.signs & VM_BOOT_LEASE) != 0);
    if (errors)
        vm->record.setup = VM_SETUP_FAILED;
    else if (before != VM_SETUP_INTERRUPTED)
        vm->record.setup = VM_SETUP_NONE;
    if (!vm->record.status.ready && vm->record.status.state == PPN_VM_RUNNING)
        show_note(vm); /* 0.2.0 stored its note on a slow boot there */
    if (!vm->record.status.ready || vm->record.setup != before ||
        vm->record.status.no_cloud_init != no_cloud_init)
        vm_change(vm, vm->record.status.state, update);
    else if (vm->boot.problem != PPN_PROBLEM_NONE)
        vm_add_update(update, VM_UPDATE_PUBLISH);
    vm->record.status.ready = true;
    vm->record.status.no_cloud_init = no_cloud_init;
    vm->boot = (struct vm_boot){.reported = true, .seeded = !no_cloud_init};
}

/* Whether a guest without cloud-init has finished its boot. 0.2.0 noted a begun setup for every
 * guest, so a lease overrules that note: with its seed applied, a guest asks for none. */
static bool up_without_cloud_init(const struct vm *vm, struct ppn_instant now)
{
    const struct vm_record *record = &vm->record;
    if (record->status.ready && !record->status.no_cloud_init)
        return false;
    return (record->setup == VM_SETUP_NONE || (vm->boot.signs & VM_BOOT_LEASE) != 0) &&
           vm_boot_settled(&vm->boot, now, record->kvm);
}

/* True: the record changed. */
static bool judge_network(struct vm *vm, struct ppn_instant now,
                          const struct vm_boot_sample *sample)
{
    struct vm_record *record = &vm->record;
    bool before = record->status.no_cloud_init;
    bool booted =
        sample->written_bytes > vm->boot.written_before || vm->boot.stage >= VM_BOOT_LOGIN;
    vm->boot.silent = booted && !record->status.ready &&
                      ppn_address_is_ipv4(record->status.address.ipv4) &&
                      vm_boot_silent(&vm->boot, now, record->kvm);
    if (vm->boot.seeded) {
        record->status.no_cloud_init = false;
    } else if (up_without_cloud_init(vm, now)) {
        if (!record->status.ready)
            show_note(vm);
        record->status.no_cloud_init = record->status.ready = true;
        record->setup = VM_SETUP_NONE;
        vm->boot.watched = false;
    }
    return record->status.no_cloud_init != before;
}

static void on_sample(struct vm *vm, struct ppn_instant now, const struct vm_boot_sample *sample,
                      struct vm_update *update)
{
    struct vm_boot before = vm->boot;
    /* The counters of a guest that has moved here began at its arrival. */
    bool counted = !(vm->boot.adopted && vm->record.status.ready);
    if (vm_ending(vm) && !vm->killed && counted && vm_boot_in_firmware(sample))
        vm_kill_now(vm, update); /* nothing in there hears the power button */
    if (ppn_demand_by_hand(&vm->record.config.demand) || vm->record.status.rescue_boot) {
        vm->boot.watched = false; /* an installer waits for a person, and restarts as it likes */
        return;
    }
    bool awaited = !vm->record.status.ready && vm_boot_unseeded(&vm->boot);
    if ((!vm->boot.watched && !awaited) || vm->record.status.state != PPN_VM_RUNNING)
        return;
    vm_boot_diagnose(&vm->boot, now, sample);
    /* Many guests report only their first boot, or none: silence alone is no fault. */
    vm->boot.watched = !vm->boot.slow || vm->boot.problem != PPN_PROBLEM_NONE;
    if (judge_network(vm, now, sample))
        vm_change(vm, vm->record.status.state, update);
    else if (vm->boot.problem != before.problem || vm->boot.slow != before.slow ||
             vm->boot.silent != before.silent)
        vm_add_update(update, VM_UPDATE_PUBLISH);
}

static void on_hardware(struct vm *vm, const struct vm_event *event, struct vm_update *update)
{
    struct vm_record *record = &vm->record;
    bool same = !strcmp(record->status.hardware.machine_type, event->hardware.machine_type) &&
                !strcmp(record->status.hardware.cpu_model, event->hardware.cpu_model);
    if (same || !vm_hardware_valid(&event->hardware))
        return;
    record->status.hardware = event->hardware;
    vm_change(vm, record->status.state, update);
}

/* What QMP tells of the guest. It may arrive after the process has ended. */
static void on_guest(struct vm *vm, struct ppn_instant now, const struct vm_event *event,
                     struct vm_update *update)
{
    if (vm->process != VM_PROCESS_ALIVE)
        return;
    if (event->kind == VM_EVENT_GUEST_RESET)
        vm_health_reset(&vm->health, now);
    if (event->kind == VM_EVENT_BEGUN)
        on_begun(vm, update);
    else if (event->kind == VM_EVENT_READY)
        on_ready(vm, event->errors, update);
    else if (event->kind == VM_EVENT_APP)
        vm_health_hear(&vm->health, now, !event->errors);
    else if (event->kind == VM_EVENT_SAMPLE)
        on_sample(vm, now, &event->sample, update);
    else if (event->kind == VM_EVENT_HARDWARE)
        on_hardware(vm, event, update);
    else if (event->kind == VM_EVENT_GUEST_OFF)
        vm->guest_off = true;
    else
        vm_boot_reset(&vm->boot, now);
}

/* The folder came from a machine with a newer QEMU, or an upgrade dropped an old type. */
static bool lacks_machine_type(const struct vm *vm, const char *last_words)
{
    return !vm->ran && vm->record.status.hardware.machine_type[0] && last_words &&
           strstr(last_words, "-machine help");
}

static void start_with_default_type(struct vm *vm, struct ppn_instant now, struct vm_update *update)
{
    vm->record.status.hardware.machine_type[0] = 0;
    vm_process_ended(vm);
    wait(vm, now, "this QEMU does not have its machine type; it starts with QEMU's default",
         update);
}

static void relaunch(struct vm *vm, struct ppn_instant now, struct vm_update *update)
{
    vm_process_ended(vm);
    wait(vm, now, "the guest is rebooting", update);
}

static void on_exited(struct vm *vm, struct ppn_instant now, const struct vm_event *event,
                      struct vm_update *update)
{
    if (vm->process != VM_PROCESS_ALIVE)
        return;
    if (vm->guest_off && !vm_ending(vm) && vm->record.setup == VM_SETUP_BEGUN)
        vm->record.setup = VM_SETUP_NONE; /* its user-data may end with a power-off */
    if (vm->first_process && !vm->ran && !vm->killed && !vm->guest_off)
        vm->record.disk = VM_DISK_FRESH; /* QEMU refused to start, so no guest ran */
    if (!vm->record.want_running)
        vm_stopped(vm, PPN_VM_STOPPED, vm->forced ? FORCED_TEXT : NULL, update);
    else if (vm->host_off)
        host_went_off(vm, now, update);
    else if (vm->guest_off)
        vm_stopped(vm, PPN_VM_STOPPED, "the guest switched itself off", update);
    else if (vm->balloon.relaunching)
        relaunch(vm, now, update);
    else if (lacks_machine_type(vm, event->text))
        start_with_default_type(vm, now, update);
    else if (vm->killed)
        crashed(vm, now, "QEMU ran but did not answer, so it was ended", update);
    else
        crashed(vm, now, event->text && event->text[0] ? event->text : "QEMU ended unexpectedly",
                update);
}

static void on_qmp_lost(struct vm *vm, struct ppn_instant now)
{
    if (vm->process != VM_PROCESS_ALIVE)
        return;
    vm->answers = false;
    vm->press_at = PPN_NEVER;
    vm->reconnect_at = vm->killed ? PPN_NEVER : ppn_after(now, vm->config.reconnect_interval);
}

static void restored_alive(struct vm *vm, struct ppn_instant now, bool quitting,
                           struct vm_update *update)
{
    vm->process = VM_PROCESS_ALIVE;
    if (quitting || vm->record.status.state == PPN_VM_TRASHED) {
        vm_kill_now(vm, update);
        return;
    }
    vm->boot = vm_boot_begin(now);
    vm->boot.adopted = true;
    if (vm->record.status.ready)
        vm_boot_reach(&vm->boot, VM_BOOT_UP);
    if (vm->record.want_running)
        vm->start_deadline = ppn_after(now, vm->config.start_timeout);
    else
        vm->stop_deadline = ppn_after(now, vm_stop_timeout(vm, ppn_seconds(0)));
    vm_add_update(update, VM_UPDATE_CONNECT);
}

static void restored_dead(struct vm *vm, struct ppn_instant now, const char *arrived,
                          struct vm_update *update)
{
    vm_process_ended(vm);
    if (vm->record.removing)
        vm_removed(vm, update);
    else if (!vm->record.want_running && vm->record.status.state == PPN_VM_STOPPING)
        vm_stopped(vm, PPN_VM_STOPPED, NULL, update);
    else if (!vm->record.want_running)
        vm_add_update(update, VM_UPDATE_PUBLISH);
    else if (arrived || vm->record.transit.sealed)
        wait(vm, now, arrived ? arrived : VM_MOVE_LOCKED_TEXT, update);
    else if (vm->record.served && vm->record.config.restart == PPN_RESTART_NEVER)
        vm_stopped(vm, PPN_VM_STOPPED, "its machine went off, and the VM has --restart never",
                   update);
    else
        wait(vm, now, "its machine went off; the VM is starting again", update);
}

void vm_observed(struct vm *vm, struct ppn_instant now, const struct vm_event *event,
                 struct vm_update *update)
{
    switch ((int)event->kind) {
    case VM_EVENT_RESTORED_ALIVE:
        restored_alive(vm, now, event->quit, update);
        return;
    case VM_EVENT_RESTORED_DEAD:
        restored_dead(vm, now, event->text, update);
        return;
    case VM_EVENT_LAUNCHED:
    case VM_EVENT_LAUNCH_FAILED:
        on_launch(vm, now, event, update);
        return;
    case VM_EVENT_RUNNING:
        on_running(vm, now, update);
        return;
    case VM_EVENT_PAUSED:
        on_paused(vm, now, event, update);
        return;
    case VM_EVENT_BEGUN:
    case VM_EVENT_READY:
    case VM_EVENT_APP:
    case VM_EVENT_SAMPLE:
    case VM_EVENT_HARDWARE:
    case VM_EVENT_GUEST_OFF:
    case VM_EVENT_GUEST_RESET:
        on_guest(vm, now, event, update);
        return;
    case VM_EVENT_TPM_LOST:
        vm->tpm_lost = vm->process == VM_PROCESS_ALIVE;
        if (vm->tpm_lost)
            vm_add_update(update, VM_UPDATE_PUBLISH);
        return;
    case VM_EVENT_DISK_SIZE:
        if (vm_disk_measured(vm, event->disk_bytes) && !vm->record.removing)
            vm_change(vm, vm->record.status.state, update);
        return;
    case VM_EVENT_QMP_LOST:
        on_qmp_lost(vm, now);
        return;
    case VM_EVENT_EXITED:
        on_exited(vm, now, event, update);
        return;
    default:
        if (vm->record.removing && vm->process == VM_PROCESS_NONE)
            vm_add_update(update, VM_UPDATE_FORGET);
        return;
    }
}
