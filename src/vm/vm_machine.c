// SPDX-License-Identifier: ISC
#include "vm/vm_machine.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/log.h"
#include "base/name.h"
#include "os/os_file.h"

struct vm_machine *vm_machine_find(const struct vm_host *host, const struct ppn_request_id *id)
{
    for (uint32_t i = 0; i < host->machine_count; i++)
        if (ppn_request_id_equal(&host->machines[i]->vm.record.id, id))
            return host->machines[i];
    return NULL;
}

static void forget_process(struct vm_machine *machine)
{
    vm_qmp_close(machine->qmp);
    machine->qmp = NULL;
    vm_console_close(machine->console);
    machine->console = NULL;
    vm_console_close(machine->channel);
    machine->channel = NULL;
    if (machine->directory_fd >= 0)
        close(machine->directory_fd);
    machine->directory_fd = -1;
    machine->exited = false;
    os_timer_stop(&machine->retry);
}

/* Everything QEMU had to say was heard, so the core may judge why it ended. */
static void process_over(struct vm_machine *machine)
{
    char words[PPN_REASON_MAX + 1];
    forget_process(machine);
    vm_launch_clean(&machine->vm.record.id);
    vm_last_words(machine->directory, words, sizeof(words));
    vm_machine_event(machine, VM_EVENT_EXITED, words);
}

static void on_process_end(void *context, const struct os_child_result *result)
{
    struct vm_machine *machine = context;
    (void)result;
    machine->process = NULL;
    if (!machine->qmp) {
        process_over(machine);
        return;
    }
    machine->exited = true;
    os_timer_after(&machine->retry, ppn_ms(VM_LAST_EVENTS_MS));
}

static void on_running(void *context)
{
    vm_machine_event(context, VM_EVENT_RUNNING, NULL);
}

static void on_paused(void *context, const char *why, bool disk_full)
{
    struct vm_machine *machine = context;
    struct vm_event event = {.kind = VM_EVENT_PAUSED, .text = why, .disk_full = disk_full};
    enum ppn_error error = vm_machine_step(machine, &event);
    PPN_ASSERT(error == PPN_OK);
}

static void on_begun(void *context)
{
    vm_machine_event(context, VM_EVENT_BEGUN, NULL);
}

static void on_ready(void *context, bool errors)
{
    struct vm_machine *machine = context;
    ppn_log(PPN_LOG_INFO, "vm-ready", "vm=%s result=%s", machine->vm.record.name,
            errors ? "errors" : "ok");
    vm_machine_event(machine, VM_EVENT_READY, NULL);
}

static void on_guest_off(void *context)
{
    vm_machine_event(context, VM_EVENT_GUEST_OFF, NULL);
}

static void on_guest_reset(void *context)
{
    vm_machine_event(context, VM_EVENT_GUEST_RESET, NULL);
}

static void on_lost(void *context)
{
    struct vm_machine *machine = context;
    machine->qmp = NULL;
    if (machine->exited)
        process_over(machine);
    else
        vm_machine_event(machine, VM_EVENT_QMP_LOST, NULL);
}

static bool open_directory(struct vm_machine *machine)
{
    if (machine->directory_fd < 0)
        machine->directory_fd =
            open(machine->directory, O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    return machine->directory_fd >= 0;
}

static void connect_qmp(struct vm_machine *machine)
{
    static const struct vm_qmp_handler handler = {.on_running = on_running,
                                                  .on_paused = on_paused,
                                                  .on_begun = on_begun,
                                                  .on_ready = on_ready,
                                                  .on_guest_off = on_guest_off,
                                                  .on_guest_reset = on_guest_reset,
                                                  .on_lost = on_lost};
    struct ppn_failure failure = {0};
    char path[VM_SOCKET_PATH];
    if (machine->qmp || !machine->process)
        return;
    if (!open_directory(machine)) {
        vm_machine_event(machine, VM_EVENT_QMP_LOST, NULL);
        return;
    }
    vm_socket_path(machine->directory_fd, "qmp.sock", path);
    if (vm_qmp_open(machine->host->loop, path, machine->uuid, &handler, machine, &machine->qmp,
                    &failure)) {
        ppn_log(PPN_LOG_WARN, "vm-qmp", "vm=%s %s", machine->vm.record.name, failure.text);
        vm_machine_event(machine, VM_EVENT_QMP_LOST, NULL);
    }
}

static bool image_of(struct vm_machine *machine, struct vm_image *image)
{
    struct vm_host *host = machine->host;
    return host->hooks.image(host->context, &machine->vm.record.image_hash, image);
}

/* Its file is named, since an image of the same name may be another version. */
static void without_image(struct vm_machine *machine, enum vm_event_kind kind)
{
    const uint8_t *hash = machine->vm.record.image_hash.bytes;
    char text[PPN_REASON_MAX + 1];
    (void)snprintf(text, sizeof(text),
                   "its base image is missing here: copy images/%02x%02x%02x%02x* from the machine "
                   "or the backup where the VM was, and restart ppn-node",
                   hash[0], hash[1], hash[2], hash[3]);
    vm_machine_event(machine, kind, text);
}

/* Opens its cards; text says what it starts without. False: they can be opened soon. */
static bool open_cards(struct vm_machine *machine, struct vm_launch *what,
                       char text[static PPN_REASON_MAX + 1])
{
    struct vm_nic *nic = machine->host->nic;
    const struct vm_record *record = &machine->vm.record;
    struct ppn_failure failure = {0};
    const char *lacks = "without a network";
    if (!nic || !vm_address_set(&record->address))
        return true;
    vm_nic_guest(nic, record->slot, &record->address);
    enum ppn_error error = vm_nic_attach(nic, record->slot, &what->tap_fd, &failure);
    if (error == PPN_ERROR_BUSY && !failure.text[0])
        return false;
    if (!error && vm_address_on_lan(&record->address)) {
        error = vm_nic_attach_lan(nic, record->slot, &what->lan_fd, &failure);
        lacks = "when it started";
    }
    if (error) {
        ppn_log(PPN_LOG_WARN, "vm-no-network", "vm=%s %s", record->name, failure.text);
        (void)snprintf(text, PPN_REASON_MAX + 1, "%s: %.*s", lacks, PPN_REASON_MAX - 20,
                       failure.text);
    }
    return true;
}

static void launch(struct vm_machine *machine)
{
    struct vm_host *host = machine->host;
    struct ppn_failure failure = {0};
    struct vm_image image;
    if (!image_of(machine, &image)) {
        without_image(machine, VM_EVENT_LAUNCH_FAILED);
        return;
    }
    char lacks[PPN_REASON_MAX + 1] = "";
    struct vm_launch what = {
        .loop = host->loop,
        .directory = machine->directory,
        .record = &machine->vm.record,
        .image = &image,
        .program = host->program,
        .cpu = host->cpu,
        .tap_fd = -1,
        .lan_fd = -1,
        .uid = vm_host_uid(host, machine->vm.record.slot),
        .on_exit = on_process_end,
        .context = machine,
    };
    if (!open_cards(machine, &what, lacks)) {
        machine->wants_tap = true;
        machine->pending |= 1u << VM_UPDATE_LAUNCH;
        return;
    }
    enum ppn_error error = vm_launch(&what, &machine->process, &failure);
    if (what.tap_fd >= 0)
        close(what.tap_fd);
    if (what.lan_fd >= 0)
        close(what.lan_fd);
    if (error)
        vm_machine_event(machine, VM_EVENT_LAUNCH_FAILED, failure.text);
    else
        vm_machine_event(machine, VM_EVENT_LAUNCHED, lacks[0] ? lacks : NULL);
}

static void on_disk(void *context, const struct os_child_result *result)
{
    struct vm_machine *machine = context;
    struct ppn_failure failure = {0};
    machine->disk = NULL;
    if (os_child_ok(result)) {
        vm_machine_event(machine, VM_EVENT_DISK_MADE, NULL);
        return;
    }
    vm_disk_failure(result, &failure);
    vm_machine_event(machine, VM_EVENT_DISK_FAILED, failure.text);
}

bool vm_disk_aside(const char *directory, uint32_t number, char path[OS_PATH_MAX])
{
    int size = snprintf(path, OS_PATH_MAX, "%s/disk.aside-%u.qcow2", directory, number + 1);
    return size > 0 && size < OS_PATH_MAX;
}

/* The disk of a first boot that was cut off may still hold what somebody wants. False: so many were
 * cut off that this one goes on as it is. */
static bool set_aside(const struct vm_machine *machine)
{
    char disk[OS_PATH_MAX], aside[OS_PATH_MAX];
    if (os_path_join(disk, sizeof(disk), machine->directory, "disk.qcow2"))
        return false;
    for (uint32_t i = 0; i < VM_DISKS_ASIDE_MAX; i++)
        if (vm_disk_aside(machine->directory, i, aside) && !os_file_exists(aside))
            return rename(disk, aside) == 0 || errno == ENOENT;
    return false;
}

static void make_disk(struct vm_machine *machine)
{
    struct ppn_failure failure = {0};
    struct vm_image image;
    if (!image_of(machine, &image)) {
        without_image(machine, VM_EVENT_DISK_FAILED);
        return;
    }
    if (!set_aside(machine)) {
        vm_machine_event(machine, VM_EVENT_DISK_MADE, NULL);
        return;
    }
    if (vm_disk_create(machine->host, machine->directory, &image, machine->vm.record.disk_bytes,
                       on_disk, machine, &machine->disk, &failure))
        vm_machine_event(machine, VM_EVENT_DISK_FAILED, failure.text);
}

static void remove_files(struct vm_machine *machine)
{
    if (vm_job_remove(machine))
        os_timer_after(&machine->retry, ppn_ms(VM_WRITE_RETRY_MS));
}

void vm_machine_files_removed(struct vm_machine *machine, enum ppn_error error)
{
    if (error == PPN_ERROR_CANCELLED)
        return;
    if (error) {
        ppn_log(PPN_LOG_ERROR, "vm-remove", "vm=%s %s", machine->uuid, ppn_error_text(error));
        os_timer_after(&machine->retry, ppn_ms(VM_WRITE_RETRY_MS));
        return;
    }
    vm_machine_event(machine, VM_EVENT_FILES_REMOVED, NULL);
}

static void write_later(struct vm_machine *machine)
{
    machine->pending |= 1u << VM_UPDATE_PERSIST;
    os_timer_after(&machine->write_again, ppn_ms(VM_WRITE_RETRY_MS));
}

static void write_record(struct vm_machine *machine)
{
    if (vm_job_record(machine))
        write_later(machine);
}

static void publish(struct vm_machine *machine)
{
    struct ppn_vm_info info = vm_info(&machine->vm);
    machine->host->hooks.changed(machine->host->context, &info);
}

static void carry(struct vm_machine *machine, enum vm_update_kind kind)
{
    switch (kind) {
    case VM_UPDATE_PERSIST:
        write_record(machine);
        return;
    case VM_UPDATE_PUBLISH:
        publish(machine);
        return;
    case VM_UPDATE_MAKE_DISK:
        make_disk(machine);
        return;
    case VM_UPDATE_LAUNCH:
        launch(machine);
        return;
    case VM_UPDATE_CONNECT:
        connect_qmp(machine);
        return;
    case VM_UPDATE_CONTINUE:
        if (machine->qmp)
            vm_qmp_continue(machine->qmp);
        return;
    case VM_UPDATE_POWERDOWN:
        if (machine->qmp)
            vm_qmp_powerdown(machine->qmp);
        return;
    case VM_UPDATE_KILL:
        if (machine->process)
            os_child_signal(machine->process, SIGKILL);
        return;
    case VM_UPDATE_REMOVED:
        machine->host->hooks.removed(machine->host->context, &machine->vm.record.id);
        return;
    case VM_UPDATE_REMOVE_FILES:
        machine->pending &= ~(1u << VM_UPDATE_PERSIST);
        remove_files(machine);
        return;
    case VM_UPDATE_FORGET:
        os_defer(machine->host->loop, &machine->drop);
        return;
    case VM_UPDATE_KINDS:
        PPN_UNREACHABLE();
    }
}

static bool pends(const struct vm_machine *machine, enum vm_update_kind kind)
{
    return machine->pending & 1u << kind;
}

/* One job at a time touches the VM's directory. */
static bool may_carry(const struct vm_machine *machine, enum vm_update_kind kind)
{
    if (kind < VM_UPDATE_REMOVE_FILES)
        return true;
    if (machine->job || (kind == VM_UPDATE_LAUNCH && machine->wants_tap))
        return false;
    if (kind == VM_UPDATE_PERSIST)
        return !os_timer_armed(&machine->write_again);
    return kind == VM_UPDATE_REMOVE_FILES || !pends(machine, VM_UPDATE_PERSIST);
}

void vm_machine_continue(struct vm_machine *machine)
{
    if (machine->carrying)
        return;
    machine->carrying = true;
    for (uint32_t kind = 0; kind < VM_UPDATE_KINDS; kind++) {
        if (!pends(machine, kind) || !may_carry(machine, kind))
            continue;
        machine->pending &= ~(1u << kind);
        carry(machine, kind);
        kind = UINT32_MAX; /* from the first one again: it may have brought new ones */
    }
    machine->carrying = false;
}

bool vm_machine_written(const struct vm_machine *machine)
{
    return !machine->job && !pends(machine, VM_UPDATE_PERSIST);
}

enum ppn_error vm_machine_step(struct vm_machine *machine, const struct vm_event *event)
{
    struct vm_update update;
    enum ppn_error error = vm_step(&machine->vm, os_now(machine->host->loop), event, &update);
    for (uint32_t i = 0; i < update.count; i++)
        machine->pending |= 1u << update.kinds[i];
    os_timer_at(&machine->timer, vm_deadline(&machine->vm));
    vm_care_look(machine->host);
    vm_machine_continue(machine);
    return error;
}

void vm_machine_event(struct vm_machine *machine, enum vm_event_kind kind, const char *text)
{
    struct vm_event event = {.kind = kind, .text = text};
    enum ppn_error error = vm_machine_step(machine, &event);
    PPN_ASSERT(error == PPN_OK);
}

void vm_machine_record(struct vm_machine *machine)
{
    PPN_ASSERT(machine->pending == 0);
    machine->pending = 1u << VM_UPDATE_PERSIST | 1u << VM_UPDATE_PUBLISH;
    vm_machine_continue(machine);
}

static void on_deadline(void *context)
{
    vm_machine_event(context, VM_EVENT_TIME, NULL);
}

static void on_write_again(void *context)
{
    vm_machine_continue(context);
}

/* One timer for the few things that are tried again; at most one of them is under way. */
static void on_retry(void *context)
{
    struct vm_machine *machine = context;
    if (machine->exited) {
        process_over(machine);
    } else if (machine->find_tries > 0) {
        vm_machine_adopt(machine);
    } else if (machine->vm.record.removing && !machine->job && !machine->process) {
        remove_files(machine);
    }
}

static void restored(struct vm_machine *machine, enum vm_event_kind how)
{
    vm_machine_event(machine, how, NULL);
    if (machine->remove_asked)
        vm_machine_event(machine, VM_EVENT_REMOVE, machine->remove_reason);
}

void vm_machine_adopt(struct vm_machine *machine)
{
    pid_t pid = 0;
    int pidfd = -1;
    struct ppn_failure failure = {0};
    if (!vm_process_alive(machine->directory)) {
        machine->find_tries = 0;
        restored(machine, VM_EVENT_RESTORED_DEAD);
        return;
    }
    /* A launch that was cut off may not have reached its exec yet. */
    enum ppn_error error = vm_process_find(
        &machine->vm.record.id, vm_host_uid(machine->host, machine->vm.record.slot), &pid, &pidfd);
    if (!error)
        error = os_child_adopt(machine->host->loop, pid, pidfd, on_process_end, machine,
                               &machine->process, &failure);
    if (!error) {
        machine->find_tries = 0;
        ppn_log(PPN_LOG_INFO, "vm-adopted", "vm=%s pid=%d", machine->vm.record.name, (int)pid);
        restored(machine, VM_EVENT_RESTORED_ALIVE);
    } else if (++machine->find_tries <= VM_FIND_TRIES) {
        os_timer_after(&machine->retry, ppn_ms(VM_FIND_MS));
    } else {
        ppn_log(PPN_LOG_ERROR, "vm-adopt", "vm=%s its lock is held by an unknown process",
                machine->vm.record.name);
        machine->find_tries = 0;
        restored(machine, VM_EVENT_RESTORED_DEAD);
    }
}

static void drop_later(void *context)
{
    struct vm_machine *machine = context;
    struct vm_host *host = machine->host;
    struct ppn_request_id id = machine->vm.record.id;
    vm_machine_drop(machine);
    host->hooks.removed(host->context, &id);
}

void vm_machine_recorded(struct vm_machine *machine, const struct ppn_failure *failure)
{
    struct vm_preparation *preparation = machine->preparation;
    char *problem = machine->host->write_problem;
    machine->preparation = NULL;
    if (failure && failure->code == PPN_ERROR_CANCELLED)
        return;
    if (failure && strcmp(problem, failure->text) != 0)
        ppn_log(PPN_LOG_ERROR, "vm-record", "vm=%s %s", machine->vm.record.name, failure->text);
    (void)ppn_text_copy(problem, PPN_FAILURE_TEXT_MAX, failure ? failure->text : "");
    if (preparation && failure) {
        vm_preparation_recorded(preparation, failure); /* the machine is gone */
        return;
    }
    if (failure)
        write_later(machine);
    vm_machine_continue(machine);
    if (preparation)
        vm_preparation_recorded(preparation, NULL);
}

struct vm_machine *vm_machine_add(struct vm_host *host, const struct vm_record *record)
{
    PPN_ASSERT(host->machine_count < PPN_VMS_MAX);
    struct vm_machine *machine = calloc(1, sizeof(*machine));
    if (!machine)
        return NULL;
    struct vm_config config = vm_config_default();
    machine->host = host;
    machine->directory_fd = -1;
    vm_init(&machine->vm, &config, record);
    ppn_request_id_text(&record->id, machine->uuid);
    vm_host_directory(host, &record->id, machine->directory);
    os_timer_init(&machine->timer, host->loop, on_deadline, machine);
    os_timer_init(&machine->retry, host->loop, on_retry, machine);
    os_timer_init(&machine->write_again, host->loop, on_write_again, machine);
    os_closure_init(&machine->drop, drop_later, machine);
    host->machines[host->machine_count++] = machine;
    return machine;
}

void vm_machine_drop(struct vm_machine *machine)
{
    struct vm_host *host = machine->host;
    uint32_t at = 0;
    while (at < host->machine_count && host->machines[at] != machine)
        at++;
    PPN_ASSERT(at < host->machine_count);
    if (machine->job)
        vm_job_orphan(machine->job);
    host->machine_count--;
    memmove(host->machines + at, host->machines + at + 1,
            (host->machine_count - at) * sizeof(host->machines[0]));
    forget_process(machine);
    os_timer_stop(&machine->timer);
    os_timer_stop(&machine->write_again);
    os_defer_cancel(host->loop, &machine->drop);
    if (machine->process)
        os_child_abandon(machine->process);
    os_child_kill(machine->disk);
    free(machine);
}

static int compare(const void *a, const void *b)
{
    const struct vm_machine *const *first = a, *const *second = b;
    return memcmp((*first)->vm.record.id.bytes, (*second)->vm.record.id.bytes,
                  PPN_REQUEST_ID_SIZE); /* ids start with their time */
}

void vm_machines_sort(struct vm_host *host)
{
    qsort(host->machines, host->machine_count, sizeof(host->machines[0]), compare);
}
