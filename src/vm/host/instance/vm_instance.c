// SPDX-License-Identifier: ISC
#include "vm/host/instance/vm_instance.h"

#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/assert.h"
#include "lib/base/log.h"
#include "lib/base/name.h"
#include "lib/os/os_file.h"
#include "vm/disk/vm_snapshots.h"
#include "vm/guest/vm_legacy.h"
#include "vm/host/running/vm_balloons.h"
#include "vm/host/running/vm_cds.h"
#include "vm/host/damage/vm_check.h"
#include "vm/host/running/vm_clock.h"
#include "vm/host/running/vm_disk_usage.h"
#include "vm/host/damage/vm_guard.h"
#include "vm/host/instance/vm_jobs.h"
#include "vm/host/running/vm_memory_limits.h"
#include "vm/host/running/vm_shutdown.h"
#include "vm/host/space/vm_thin.h"
#include "vm/qemu/vm_cgroup.h"
#include "vm/qemu/vm_log.h"
#include "vm/qemu/vm_quit.h"
#include "vm/qemu/vm_tpm.h"
#include "vm/host/running/vm_io_limits.h"
#include "vm/host/state/vm_keys.h"
#include "vm/host/damage/vm_damage.h"
#include "vm/host/damage/vm_read_errors.h"

static void forget_process(struct vm_instance *instance)
{
    vm_balloon_forget(instance);
    vm_cds_forget(instance);
    vm_io_limits_forget(instance);
    vm_clock_forget(instance);
    vm_disk_usage_forget(instance);
    vm_shutdown_forget(instance);
    vm_thin_forget(instance);
    vm_qmp_close(instance->qmp);
    instance->qmp = NULL;
    vm_console_close(instance->console);
    instance->console = NULL;
    vm_console_close(instance->channel);
    instance->channel = NULL;
    os_close(&instance->directory_fd);
    instance->exited = false;
    os_timer_stop(&instance->retry);
}

/* All of QEMU's events have been read, so the core can decide why it ended. */
static void process_over(struct vm_instance *instance)
{
    char words[PPN_REASON_MAX + 1];
    forget_process(instance);
    /* The kernel is killing the TPM, or reclaiming the control group's memory. */
    if (vm_tpm_alive(instance->directory) ||
        vm_memory_limits_busy(instance->host, &instance->vm.record.id)) {
        instance->exited = true;
        os_timer_after(&instance->retry, ppn_ms(VM_FIND_MS));
        return;
    }
    vm_launch_clean(&instance->vm.record.id);
    vm_last_words(instance->directory, words, sizeof(words));
    bool clean = instance->vm.guest_off || instance->vm.balloon.relaunching;
    vm_instance_event(instance, VM_EVENT_EXITED, words);
    if (!clean)
        vm_guard_check_in_background(instance);
}

static void on_process_end(void *context, const struct os_child_result *result)
{
    struct vm_instance *instance = context;
    (void)result;
    instance->process = NULL;
    if (!instance->qmp) {
        process_over(instance);
        return;
    }
    instance->exited = true;
    os_timer_after(&instance->retry, ppn_ms(VM_LAST_EVENTS_MS));
}

/* For an event that fits every state. */
static void tell(struct vm_instance *instance, const struct vm_event *event)
{
    enum ppn_error error = vm_instance_step(instance, event);
    PPN_ASSERT(error == PPN_OK);
}

static void on_negotiated(void *context)
{
    struct vm_instance *instance = context;
    if (instance->vm.record.config.demand.encrypted)
        vm_qmp_drop_secret(instance->qmp);
    vm_balloon_connected(instance);
}

static void on_running(void *context)
{
    vm_instance_event(context, VM_EVENT_RUNNING, NULL);
}

static void on_resumed(void *context)
{
    vm_clock_resumed(context);
}

static void on_paused(void *context, const char *why, bool disk_full)
{
    struct vm_instance *instance = context;
    struct vm_event event = {.kind = VM_EVENT_PAUSED, .text = why, .disk_full = disk_full};
    vm_thin_explain_pause(instance, &event);
    if (vm_damage_of(instance)->pausing && !event.disk_full)
        return; /* the repair resumes the guest in a moment */
    tell(instance, &event);
}

static void on_begun(void *context)
{
    vm_instance_event(context, VM_EVENT_BEGUN, NULL);
}

static void on_ready(void *context, bool errors)
{
    struct vm_instance *instance = context;
    if (!instance->vm.boot.reported)
        ppn_log(PPN_LOG_INFO, "vm-ready", "vm=%s result=%s", instance->vm.record.config.name,
                errors ? "errors" : "ok");
    tell(instance, &(struct vm_event){.kind = VM_EVENT_READY, .errors = errors});
}

static void on_app(void *context, const struct vm_app_report *report)
{
    struct vm_instance *instance = context;
    vm_report_hear(&instance->vm.report, report, instance->vm.record.config.demand.encrypted);
    tell(instance, &(struct vm_event){.kind = VM_EVENT_APP, .errors = !report->ok});
}

static void on_hardware(void *context, const struct ppn_vm_hardware *hardware)
{
    struct vm_event event = {.kind = VM_EVENT_HARDWARE, .hardware = *hardware};
    tell(context, &event);
}

static void on_disk_counters(void *context, uint64_t read_bytes, uint64_t written_bytes)
{
    static uint8_t console[VM_BOOT_CONSOLE_BYTES];
    struct vm_instance *instance = context;
    uint64_t end = vm_log_end(vm_instance_log(instance).path, instance->log_base);
    uint64_t from = instance->log_boot, next = 0;
    size_t size = 0;
    if (end > from + sizeof(console))
        from = end - sizeof(console);
    if (vm_log_read(vm_instance_log(instance).path, instance->log_base, from, console,
                    sizeof(console), &size, &next))
        size = 0;
    struct vm_boot_sample sample = {.read_bytes = read_bytes,
                                    .written_bytes = written_bytes,
                                    .console_bytes = end,
                                    .console = ppn_slice(console, size)};
    tell(instance, &(struct vm_event){.kind = VM_EVENT_SAMPLE, .sample = sample});
}

static void on_guest_off(void *context)
{
    vm_instance_event(context, VM_EVENT_GUEST_OFF, NULL);
}

static void on_guest_reset(void *context)
{
    struct vm_instance *instance = context;
    instance->log_boot = vm_log_end(vm_instance_log(instance).path, instance->log_base);
    vm_balloon_guest_reset(instance);
    vm_instance_event(instance, VM_EVENT_GUEST_RESET, NULL);
}

static void on_corrupt(void *context)
{
    vm_mark_corrupt(context, "QEMU has found invalid metadata");
}

static void on_lost(void *context)
{
    struct vm_instance *instance = context;
    instance->qmp = NULL;
    if (instance->exited)
        process_over(instance);
    else
        vm_instance_event(instance, VM_EVENT_QMP_LOST, NULL);
}

static bool open_directory(struct vm_instance *instance)
{
    if (instance->directory_fd < 0)
        instance->directory_fd =
            open(instance->directory, O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    return instance->directory_fd >= 0;
}

static void connect_qmp(struct vm_instance *instance)
{
    static const struct vm_qmp_handler handler = {.on_negotiated = on_negotiated,
                                                  .on_running = on_running,
                                                  .on_resumed = on_resumed,
                                                  .on_paused = on_paused,
                                                  .on_begun = on_begun,
                                                  .on_ready = on_ready,
                                                  .on_app = on_app,
                                                  .on_hardware = on_hardware,
                                                  .on_disk_counters = on_disk_counters,
                                                  .on_read_error = vm_read_error_event,
                                                  .on_guest_off = on_guest_off,
                                                  .on_guest_reset = on_guest_reset,
                                                  .on_corrupt = on_corrupt,
                                                  .on_lost = on_lost};
    struct ppn_failure failure = {0};
    char path[VM_SOCKET_PATH];
    if (instance->qmp || !instance->process)
        return;
    if (!open_directory(instance)) {
        vm_instance_event(instance, VM_EVENT_QMP_LOST, NULL);
        return;
    }
    instance->tidied = false;
    vm_socket_path(instance->directory_fd, VM_MONITOR_SOCKET, path);
    if (vm_qmp_open(instance->host->loop, path, instance->uuid, &handler, instance, &instance->qmp,
                    &failure)) {
        ppn_log(PPN_LOG_WARN, "vm-qmp", "vm=%s %s", instance->vm.record.config.name, failure.text);
        vm_instance_event(instance, VM_EVENT_QMP_LOST, NULL);
    } else if (instance->process) {
        vm_qmp_set_process(instance->qmp, os_child_pid(instance->process));
    }
}

static void launch(struct vm_instance *instance)
{
    struct ppn_failure text = {0};
    if (vm_guard_begin_launch(instance, vm_instance_continue)) {
        instance->pending |= 1u << VM_UPDATE_LAUNCH;
        return;
    }
    struct vm_event outcome = vm_instance_launch(instance, on_process_end, &text);
    if (outcome.kind != VM_EVENT_TIME) {
        vm_guard_reset(instance);
        tell(instance, &outcome);
        return;
    }
    instance->wants_tap = true;
    instance->pending |= 1u << VM_UPDATE_LAUNCH;
}

static void remove_files(struct vm_instance *instance)
{
    if (vm_job_remove(instance, vm_instance_files_removed))
        os_timer_after(&instance->retry, ppn_ms(VM_WRITE_RETRY_MS));
}

void vm_instance_files_removed(struct vm_instance *instance, enum ppn_error error)
{
    if (error == PPN_ERROR_CANCELLED)
        return;
    if (error) {
        ppn_log(PPN_LOG_ERROR, "vm-remove", "vm=%s %s", instance->uuid, ppn_error_text(error));
        os_timer_after(&instance->retry, ppn_ms(VM_WRITE_RETRY_MS));
        return;
    }
    vm_instance_event(instance, VM_EVENT_FILES_REMOVED, NULL);
}

static void write_later(struct vm_instance *instance)
{
    instance->pending |= 1u << VM_UPDATE_PERSIST;
    os_timer_after(&instance->write_again, ppn_ms(VM_WRITE_RETRY_MS));
}

static void write_record(struct vm_instance *instance)
{
    if (vm_job_record(instance, vm_instance_recorded))
        write_later(instance);
}

static void publish(struct vm_instance *instance)
{
    struct ppn_vm_info info = vm_info(&instance->vm);
    instance->host->hooks.changed(instance->host->context, &info);
}

void vm_instance_note_freeze(struct vm_instance *instance, const struct vm_freeze *freeze)
{
    if (instance == NULL || instance->process == NULL)
        return;

    enum vm_vss_fault before = instance->vm.vss_fault;
    instance->vm.vss_fault = vm_freeze_vss_fault(freeze, before);
    if (instance->vm.vss_fault != before)
        publish(instance);
}

static void continue_guest(struct vm_instance *instance)
{
    struct ppn_failure why = {0};
    if (instance->qmp && !instance->vm.record.status.balloon.exceeded &&
        vm_instance_may_run(instance, &why))
        vm_qmp_continue(instance->qmp);
}

static void carry(struct vm_instance *instance, enum vm_update_kind kind)
{
    switch (kind) {
    case VM_UPDATE_PERSIST:
        write_record(instance);
        return;
    case VM_UPDATE_PUBLISH:
        publish(instance);
        return;
    case VM_UPDATE_LAUNCH:
        launch(instance);
        return;
    case VM_UPDATE_CONNECT:
        connect_qmp(instance);
        return;
    case VM_UPDATE_CONTINUE:
        continue_guest(instance);
        return;
    case VM_UPDATE_POWERDOWN:
        vm_shutdown_ask(instance);
        return;
    case VM_UPDATE_QUIT:
        if (instance->process)
            vm_quit(instance->process, instance->directory);
        return;
    case VM_UPDATE_KILL:
        if (instance->process && vm_quit_was_asked(instance->directory))
            ppn_log(PPN_LOG_WARN, "vm-quit-failed",
                    "vm=%s text=\"QEMU has not quit and is killed, so its whole disk must be read\"",
                    instance->vm.record.config.name);
        if (instance->process)
            os_child_signal(instance->process, SIGKILL);
        return;
    case VM_UPDATE_REMOVED:
        instance->host->hooks.removed(instance->host->context, &instance->vm.record.id);
        return;
    case VM_UPDATE_REMOVE_FILES:
        instance->pending &= ~(1u << VM_UPDATE_PERSIST);
        remove_files(instance);
        return;
    case VM_UPDATE_FORGET:
        os_defer(instance->host->loop, &instance->drop);
        return;
    case VM_UPDATE_KINDS:
        PPN_UNREACHABLE();
    }
}

static bool pends(const struct vm_instance *instance, enum vm_update_kind kind)
{
    return instance->pending & 1u << kind;
}

/* One job at a time touches the VM's directory. */
static bool may_carry(const struct vm_instance *instance, enum vm_update_kind kind)
{
    if (instance->merging && (kind == VM_UPDATE_CONTINUE || kind == VM_UPDATE_LAUNCH))
        return false;
    if (vm_damage_of(instance)->pausing && kind == VM_UPDATE_CONTINUE)
        return false;
    /* A launch that nobody wants any more does not wait: it fails. */
    if (instance->fenced && kind == VM_UPDATE_LAUNCH && instance->vm.record.want_running &&
        !instance->vm.host_off)
        return false;
    if (kind == VM_UPDATE_LAUNCH && vm_guard_delays_launch(instance))
        return false;
    if (kind < VM_UPDATE_REMOVE_FILES)
        return true;
    if (instance->job || (kind == VM_UPDATE_LAUNCH &&
                          (instance->wants_tap || !vm_disk_may(instance, VM_USE_LAUNCH))))
        return false;
    if (kind == VM_UPDATE_PERSIST)
        return !os_timer_armed(&instance->write_again);
    return kind == VM_UPDATE_REMOVE_FILES || !pends(instance, VM_UPDATE_PERSIST);
}

void vm_instance_continue(struct vm_instance *instance)
{
    if (instance->carrying)
        return;
    instance->carrying = true;
    for (uint32_t kind = 0; kind < VM_UPDATE_KINDS; kind++) {
        if (!pends(instance, kind) || !may_carry(instance, kind))
            continue;
        instance->pending &= ~(1u << kind);
        carry(instance, kind);
        kind = UINT32_MAX; /* restart the loop: new updates may be pending */
    }
    instance->carrying = false;
    vm_cds_reconcile(instance);
    vm_io_limits_reconcile(instance);
    if (instance->host->growth_look && vm_disk_due(&instance->vm))
        os_defer(instance->host->loop, instance->host->growth_look);
    if (instance->host->write_log_look)
        os_defer(instance->host->loop, instance->host->write_log_look);
    if (instance->host->increment_look)
        os_defer(instance->host->loop, instance->host->increment_look);
}

bool vm_instance_written(const struct vm_instance *instance)
{
    return !instance->job && !pends(instance, VM_UPDATE_PERSIST);
}

static void tell_hold(struct vm_instance *instance)
{
    if (instance->host->tell_hold)
        instance->host->tell_hold(instance);
}

enum ppn_error vm_instance_step(struct vm_instance *instance, const struct vm_event *event)
{
    struct vm_update update;
    struct ppn_instant now = os_now(instance->host->loop);
    bool was_trashed = instance->vm.record.status.state == PPN_VM_TRASHED;
    enum ppn_error error = vm_step(&instance->vm, now, event, &update);
    if (!was_trashed && instance->vm.record.status.state == PPN_VM_TRASHED)
        instance->spared_until = ppn_after(now, ppn_seconds(VM_TRASH_SPARED_S));
    for (uint32_t i = 0; i < update.count; i++)
        instance->pending |= 1u << update.kinds[i];
    os_timer_at(&instance->timer, vm_deadline(&instance->vm));
    instance->host->on_step(instance->host);
    tell_hold(instance);
    vm_instance_continue(instance);
    return error;
}

void vm_instance_event(struct vm_instance *instance, enum vm_event_kind kind, const char *text)
{
    struct vm_event event = {.kind = kind, .text = text};
    tell(instance, &event);
}

void vm_instance_no_room(struct vm_instance *instance, const struct ppn_failure *why)
{
    tell(instance,
         &(struct vm_event){.kind = VM_EVENT_NO_ROOM, .text = why->text, .advice = &why->advice});
}

void vm_instance_record(struct vm_instance *instance)
{
    PPN_ASSERT(instance->pending == 0);
    instance->pending = 1u << VM_UPDATE_PERSIST | 1u << VM_UPDATE_PUBLISH;
    vm_instance_continue(instance);
}

static void on_deadline(void *context)
{
    vm_instance_event(context, VM_EVENT_TIME, NULL);
}

static void on_write_again(void *context)
{
    vm_instance_continue(context);
}

/* One timer for the few things that are tried again; at most one of them is pending. */
static void on_retry(void *context)
{
    struct vm_instance *instance = context;
    if (instance->exited) {
        process_over(instance);
    } else if (instance->find_tries > 0) {
        vm_instance_adopt(instance);
    } else if (instance->vm.record.removing && !instance->job && !instance->process) {
        remove_files(instance);
    }
}

static void restored(struct vm_instance *instance, enum vm_event_kind how)
{
    bool ran = instance->vm.record.want_running;
    vm_thin_measure(instance);
    vm_thin_review(instance->host);
    const char *text = instance->arrived ? "it has moved here, and is starting" : NULL;
    bool quitting = how == VM_EVENT_RESTORED_ALIVE && vm_quit_was_asked(instance->directory);
    tell(instance, &(struct vm_event){.kind = how, .text = text, .quit = quitting});
    /* The guest may have crashed, or QEMU may have reported corruption while no daemon listened. */
    if (ran && !instance->arrived)
        vm_guard_check_in_background(instance);
    else if (ran && how == VM_EVENT_RESTORED_DEAD)
        vm_guard_trust(instance);
    if (instance->removal.kind != VM_EVENT_TIME)
        tell(instance, &instance->removal);
}

void vm_instance_adopt(struct vm_instance *instance)
{
    pid_t pid = 0;
    int pidfd = -1;
    struct ppn_failure failure = {0};
    if (!vm_process_alive(instance->directory)) {
        instance->find_tries = 0;
        restored(instance, VM_EVENT_RESTORED_DEAD);
        return;
    }
    /* An interrupted launch may not have reached its exec yet. */
    enum ppn_error error =
        vm_process_find(&instance->vm.record.id, instance->directory,
                        vm_host_uid(instance->host, instance->vm.record.slot), &pid, &pidfd);
    if (error && vm_is_legacy(instance->vm.record.login_secret))
        error = vm_process_find(&instance->vm.record.id, instance->directory,
                                VM_LEGACY_UID_BASE + instance->vm.record.slot, &pid, &pidfd);
    if (!error)
        error = os_child_adopt(instance->host->loop, pid, pidfd, on_process_end, instance,
                               &instance->process, &failure);
    if (!error) {
        instance->find_tries = 0;
        vm_cgroup_adopt(instance->uuid);
        ppn_log(PPN_LOG_INFO, "vm-adopted", "vm=%s pid=%d", instance->vm.record.config.name,
                (int)pid);
        uint64_t end = vm_log_end(vm_instance_log(instance).path, instance->log_base);
        instance->log_boot = end > VM_ADOPTED_LOG_BYTES ? end - VM_ADOPTED_LOG_BYTES : 0;
        instance->clock.behind = instance->arrived; /* it stood still in the switch */
        instance->io_limits.unknown = true;
        restored(instance, VM_EVENT_RESTORED_ALIVE);
    } else if (++instance->find_tries <= VM_FIND_TRIES) {
        os_timer_after(&instance->retry, ppn_ms(VM_FIND_MS));
    } else {
        ppn_log(PPN_LOG_ERROR, "vm-adopt", "vm=%s its lock is held by an unknown process",
                instance->vm.record.config.name);
        instance->find_tries = 0;
        restored(instance, VM_EVENT_RESTORED_DEAD);
    }
}

static void drop_later(void *context)
{
    struct vm_instance *instance = context;
    struct vm_host *host = instance->host;
    struct ppn_request_id id = instance->vm.record.id;
    vm_instance_drop(instance);
    host->hooks.removed(host->context, &id);
}

void vm_instance_leave(struct vm_instance *instance)
{
    os_child_kill(instance->process);
    instance->process = NULL;
    forget_process(instance);
    os_defer(instance->host->loop, &instance->drop);
}

void vm_instance_recorded(struct vm_instance *instance, const struct ppn_failure *failure)
{
    struct vm_preparation *preparation = instance->preparation;
    char *problem = instance->host->write_problem;
    instance->preparation = NULL;
    if (failure && failure->code == PPN_ERROR_CANCELLED)
        return;
    if (failure && strcmp(problem, failure->text) != 0)
        ppn_log(PPN_LOG_ERROR, "vm-record", "vm=%s %s", instance->vm.record.config.name,
                failure->text);
    (void)ppn_text_copy(problem, PPN_FAILURE_TEXT_MAX, failure ? failure->text : "");
    if (preparation && failure) {
        preparation->on_recorded(preparation, failure); /* the instance is gone */
        return;
    }
    if (failure)
        write_later(instance);
    vm_instance_continue(instance);
    if (preparation)
        preparation->on_recorded(preparation, NULL);
}

struct vm_instance *vm_instance_add(struct vm_host *host, const struct vm_record *record)
{
    PPN_ASSERT(host->instance_count < PPN_VMS_MAX);
    struct vm_instance *instance = calloc(1, sizeof(*instance));
    if (!instance)
        return NULL;
    struct vm_config config = vm_config_default();
    instance->host = host;
    instance->directory_fd = -1;
    vm_init(&instance->vm, &config, record);
    instance->vm.record.accounted_epoch = ppn_vm_epoch(&record->ownership);
    instance->balloon.announced = record->status.balloon;
    instance->vm.locked =
        record->config.demand.encrypted && !vm_keys_have(host, &record->config.lock, NULL);
    ppn_request_id_text(&record->id, instance->uuid);
    vm_host_directory(host, &record->id, instance->directory);
    if (!vm_damage_open(instance)) {
        free(instance);
        return NULL;
    }
    vm_instance_read_snapshots(instance);
    os_timer_init(&instance->timer, host->loop, on_deadline, instance);
    os_timer_init(&instance->retry, host->loop, on_retry, instance);
    os_timer_init(&instance->write_again, host->loop, on_write_again, instance);
    os_closure_init(&instance->drop, drop_later, instance);
    host->instances[host->instance_count++] = instance;
    tell_hold(instance);
    return instance;
}

void vm_instance_drop(struct vm_instance *instance)
{
    struct vm_host *host = instance->host;
    uint32_t at = 0;
    while (at < host->instance_count && host->instances[at] != instance)
        at++;
    PPN_ASSERT(at < host->instance_count);
    if (instance->job)
        vm_job_orphan(instance->job);
    host->instance_count--;
    memmove(host->instances + at, host->instances + at + 1,
            (host->instance_count - at) * sizeof(host->instances[0]));
    forget_process(instance);
    vm_guard_reset(instance);
    os_timer_stop(&instance->timer);
    os_timer_stop(&instance->write_again);
    os_defer_cancel(host->loop, &instance->drop);
    if (instance->process)
        os_child_abandon(instance->process);
    tell_hold(instance);
    vm_damage_close(instance);
    free(instance);
}

static int compare(const void *a, const void *b)
{
    const struct vm_instance *const *first = a, *const *second = b;
    return memcmp((*first)->vm.record.id.bytes, (*second)->vm.record.id.bytes,
                  PPN_REQUEST_ID_SIZE); /* ids start with their time */
}

void vm_instances_sort(struct vm_host *host)
{
    qsort(host->instances, host->instance_count, sizeof(host->instances[0]), compare);
}
