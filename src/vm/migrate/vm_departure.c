// SPDX-License-Identifier: ISC
#include "vm/migrate/vm_departure.h"

#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/json.h"
#include "lib/base/number.h"
#include "lib/base/step.h"
#include "lib/image/image_qcow2_decode.h"
#include "lib/model/disk.h"
#include "lib/model/disk_fit.h"
#include "lib/model/space.h"
#include "lib/model/vm_fields.h"
#include "lib/os/os_file.h"
#include "vm/disk/vm_pack.h"
#include "vm/host/control/vm_write_log.h"
#include "vm/host/instance/vm_instance.h"
#include "vm/host/running/vm_memory_limits.h"
#include "vm/host/space/vm_thin.h"
#include "vm/host/state/vm_file.h"
#include "vm/host/state/vm_own_disk.h"
#include "vm/migrate/vm_migrate_internal.h"
#include "vm/migrate/vm_steps.h"
#include "vm/qemu/vm_tpm.h"

static struct vm_instance *instance_of(const struct vm_departure *departure)
{
    const struct vm_script *script = &departure->script;
    return script->scope->on_instance ? vm_instance_find(script->scope->host, &script->scope->id)
                                      : NULL;
}

enum ppn_error vm_departure_open(struct vm_host *host, const struct ppn_request_id *id,
                                 struct vm_departure **out, struct ppn_failure *failure)
{
    struct vm_instance *instance = vm_instance_find(host, id);
    if (!instance && vm_damaged_find(host, id))
        return ppn_fail_with(failure, PPN_ERROR_CONFLICT, PPN_NEXT(LIST_VMS),
                             "the VM's record is damaged; see {next}");
    if (!instance)
        return ppn_fail(failure, PPN_ERROR_NOT_FOUND, "no such VM on this node");
    if (instance->vm.record.removing || instance->vm.record.status.state == PPN_VM_TRASHED)
        return ppn_fail(failure, PPN_ERROR_CONFLICT, "the VM was removed");
    if (instance->departing || instance->preparation)
        return ppn_fail(failure, PPN_ERROR_BUSY, "the VM is being moved or created; try again");
    struct vm_departure *departure = calloc(1, sizeof(*departure));
    if (!departure)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    vm_scope_init(&departure->scope, &departure->script, host, id, instance->directory, departure);
    departure->scope.on_instance = true;
    departure->scope.inspection = &departure->inspection;
    departure->sending.disk_fd = departure->sending.memory_fd = -1;
    instance->departing = true;
    *out = departure;
    return PPN_OK;
}

void vm_departure_close(struct vm_departure *departure)
{
    if (!departure)
        return;
    struct vm_instance *instance = instance_of(departure);
    if (instance) {
        instance->departing = instance->catching_up = instance->moves_live = false;
        vm_thin_grant(instance, 0);
        vm_thin_release(instance);
        if (!instance->vm.record.transit.merging)
            vm_thin_restore(instance);
    }
    vm_send_cut(departure);
    vm_script_close(&departure->script);
    free(departure->packed);
    free(departure);
}

struct vm_departure_status vm_departure_status(const struct vm_departure *departure)
{
    const struct vm_instance *instance = instance_of(departure);
    const struct vm_sending *sending = &departure->sending;
    struct vm_departure_status status = {.sent_bytes = sending->disk_sent + sending->memory_sent,
                                         .total_bytes = sending->disk_total + sending->memory_total,
                                         .paused_ms = sending->paused_ms};
    if (!instance)
        return status;
    const struct vm_transit *transit = &instance->vm.record.transit;
    status.overlays = transit->overlays;
    status.top_bytes = vm_layer_used_bytes(instance->directory, transit->overlays);
    status.running = instance->vm.process != VM_PROCESS_NONE || instance->find_tries > 0;
    status.wanted = instance->vm.record.want_running;
    status.revision = instance->vm.record.config.revision;
    status.sealed = transit->sealed;
    status.merging = transit->merging;
    status.paused = instance->vm.pause == VM_PAUSE_FULL;
    status.mirror_lost = transit->mirror == VM_MIRROR_LOST;
    return status;
}

/* A guest that is paused by a disk error can neither flush its disk for a live move, nor shut
 * down. */
static enum ppn_error check_pause(const struct vm_instance *instance, struct ppn_failure *failure)
{
    const struct vm_record *record = &instance->vm.record;
    if (instance->vm.pause != VM_PAUSE_OTHER)
        return PPN_OK;
    if (record->status.balloon.exceeded)
        return ppn_fail_with(failure, PPN_ERROR_CONFLICT, PPN_NEXT(LIST_VMS),
                             "%s is paused until its machine has more free memory. First stop or "
                             "move another VM there; see {next}",
                             record->config.name);

    return ppn_fail_with(failure, PPN_ERROR_CONFLICT, PPN_NEXT(START, record->config.name),
                         "%s is paused, and would lose what it could not write (%.110s). Resume it "
                         "first: {next}",
                         record->config.name, record->status.reason);
}

enum ppn_error vm_departure_check(const struct vm_departure *departure, struct ppn_failure *failure)
{
    const struct vm_instance *instance = instance_of(departure);
    const struct vm_record *record = &instance->vm.record;
    bool sendable =
        vm_merge_lacks_space(instance) && record->transit.overlays <= VM_OVERLAYS_KEPT_MAX;

    if (record->transit.overlays > 0 && !sendable)
        return ppn_fail(
            failure, PPN_ERROR_BUSY,
            "the disk of %s is still being merged after an earlier move; try again later",
            record->config.name);

    struct ppn_vm_info info = vm_info(&instance->vm);
    enum ppn_error error = check_pause(instance, failure);
    if (!error)
        error = ppn_disks_check_image(&info, failure);
    return error ? error : vm_pack_check(instance->directory, &record->config.demand, failure);
}

void vm_departure_set_live(struct vm_departure *departure, bool live)
{
    struct vm_instance *instance = instance_of(departure);
    if (instance)
        instance->moves_live = live;
}

char *vm_departure_record(const struct vm_departure *departure)
{
    const struct vm_instance *instance = instance_of(departure);
    return instance ? vm_file_text(&instance->vm.record) : NULL;
}

void vm_departure_path(const struct vm_departure *departure, uint32_t layer,
                       char path[static VM_PATH_MAX + 1])
{
    vm_move_path(departure->script.directory, layer, path);
}

static void begin(struct vm_departure *departure, vm_script_step *const *steps, vm_done_fn *done,
                  void *context)
{
    vm_send_cut(departure);
    vm_script_begin(
        &departure->script,
        &(struct vm_plan){.steps = steps, .repeat = true, .done = done, .context = context});
}

static void await_merge(struct vm_script *script)
{
    const struct ppn_failure *failure = vm_merge_failure(vm_instance_of(script));
    if (vm_move_waits(script) || !vm_transit_of(script).merging)
        return;
    if (failure)
        vm_script_fail(script, failure->code, "the overlays of a move are not merged yet: %s",
                       failure->text);
    else if (vm_record_of(script)->status.state == PPN_VM_TRASHED)
        vm_script_fail(script, PPN_ERROR_NOT_FOUND, "the VM was removed");
    else
        vm_script_wait(script, NULL);
}

/* ---- describe ---- */

static void ask_generation(struct vm_script *script)
{
    const struct vm_record *record = vm_record_of(script);
    struct ppn_vm_sizes sizes = ppn_vm_sizes_now(&record->config, &record->status);
    struct vm_machine *machine = ((struct vm_departure *)script->owner)->machine;
    *machine = (struct vm_machine){.kvm = record->kvm,
                                   .uefi = record->config.demand.firmware == PPN_FIRMWARE_UEFI,
                                   .memory_bytes = sizes.memory_bytes,
                                   .vcpus = sizes.vcpus};
    memcpy(machine->type, record->status.hardware.machine_type, sizeof(machine->type));
    if (!vm_has_process(script) || !vm_can_send(vm_instance_of(script)))
        vm_script_fail(script, PPN_ERROR_CONFLICT, "it is not running");
    else
        vm_control_query_ports(script);
}

static void ask_nics(struct vm_script *script)
{
    static const char prefix[] = VM_GENERATION_CHARDEV;
    struct vm_machine *machine = ((struct vm_departure *)script->owner)->machine;
    for (size_t i = 0; i < json_array_size(script->result); i++) {
        const char *label =
            json_string_value(json_object_get(json_array_get(script->result, i), "label"));
        if (label && strncmp(label, prefix, strlen(prefix)) == 0)
            machine->generation = (uint32_t)strtoul(label + strlen(prefix), NULL, 10);
    }
    vm_inspect_nics(script);
}

static void read_nics(struct vm_script *script)
{
    struct vm_machine *machine = ((struct vm_departure *)script->owner)->machine;
    machine->network = vm_inspect_nic_count(script) >= 1;
    machine->lan = vm_inspect_nic_count(script) >= 2;
    if (machine->network && script->scope->host->nic)
        (void)vm_nic_gateway_mac(script->scope->host->nic, vm_record_of(script)->slot,
                                 machine->gateway_mac);
}

static void read_usb(struct vm_script *script)
{
    struct vm_machine *machine = ((struct vm_departure *)script->owner)->machine;
    machine->usb = ppn_json_item(script->result, "name", VM_USB_CONTROLLER) != NULL;
}

static void read_cpu(struct vm_script *script)
{
    struct vm_departure *departure = script->owner;
    departure->machine->cpu = departure->inspection.cpu;
}

void vm_departure_describe(struct vm_departure *departure, struct vm_machine *machine,
                           vm_done_fn *done, void *context)
{
    static vm_script_step *const steps[] = {
        vm_step_settle, ask_generation, ask_nics, read_nics, vm_control_query_devices,
        read_usb,       vm_inspect_cpu, read_cpu, NULL};
    departure->machine = machine;
    begin(departure, steps, done, context);
}

/* ---- freeze ---- */

static void sync_frozen(struct vm_script *script)
{
    vm_sync_layer(script, script->scope->layer);
}

/* The frozen layer now has everything that a failed `send` mirrored, so sending it repairs the
 * target's disk. */
static void forget_mirror(struct vm_script *script)
{
    struct vm_transit transit = vm_transit_of(script);
    if (transit.mirror == VM_MIRROR_SENT)
        transit.mirror = VM_MIRROR_NONE;
    vm_transit_set(vm_instance_of(script), transit);
}

/* The move takes over the overlays of a merge that has no space, which would otherwise keep the VM
 * on the full machine. */
static void take_over_overlays(struct vm_script *script)
{
    struct vm_instance *instance = vm_instance_of(script);

    if (vm_merge_failure(instance) && vm_merge_lacks_space(instance)) {
        vm_merge_abandon(instance);
        ((struct vm_departure *)script->owner)->took_over = true;
    }
    await_merge(script);
}

/* A failed commit leaves the disk writable, and QEMU could flush its tables during the transfer.
 * The size of its clusters is not known here, so QEMU caches whole tables. */
static void reopen_read_only(struct vm_script *script)
{
    char text[VM_BLOCKDEV_TEXT];
    if (!vm_has_process(script) || !((struct vm_departure *)script->owner)->took_over)
        return;

    vm_layer_blockdev(0, vm_standalone(vm_record_of(script)) ? NULL : "base", true, true, text);
    vm_block_reopen(script, json_loads(text, 0, NULL));
}

void vm_departure_freeze(struct vm_departure *departure, uint32_t layer, vm_done_fn *done,
                         void *context)
{
    static vm_script_step *const steps[] = {take_over_overlays,
                                            vm_write_log_yield,
                                            vm_step_lift_limit,
                                            vm_step_fit_bitmaps,
                                            vm_step_add_overlay,
                                            vm_step_settle,
                                            reopen_read_only,
                                            vm_step_restore_limit,
                                            sync_frozen,
                                            forget_mirror,
                                            NULL};
    departure->scope.layer = layer;
    begin(departure, steps, done, context);
}

/* ---- the changes since a round ---- */

uint32_t vm_departure_snapshot_count(const struct vm_departure *departure)
{
    uint8_t header[QCOW2_V2_HEADER];
    int fd = -1;
    if (os_file_open_beneath(departure->script.directory, vm_layer(0).file, O_RDONLY, 0, &fd, NULL))
        return UINT32_MAX;
    ssize_t size = pread(fd, header, sizeof(header), 0);
    close(fd);
    if (size != (ssize_t)sizeof(header))
        return UINT32_MAX;
    return (uint32_t)qcow2_decode_header(ppn_slice(header, sizeof(header))).snapshots.count;
}

enum ppn_error vm_departure_allow_rounds(struct vm_departure *departure,
                                         struct ppn_failure *failure)
{
    struct vm_instance *instance = instance_of(departure);
    char path[VM_PATH_MAX + 1];
    if (instance)
        instance->catching_up = true;
    vm_departure_path(departure, VM_LAYER_CHANGES, path);
    return os_file_remove(path, failure);
}

void vm_departure_forbid_rounds(struct vm_departure *departure)
{
    struct vm_instance *instance = instance_of(departure);
    if (instance)
        instance->catching_up = false;
}

void vm_departure_fit_changes(struct vm_departure *departure, const struct ppn_request_id *point,
                              vm_done_fn *done, void *context)
{
    static vm_script_step *const steps[] = {vm_step_settle, vm_changes_fit, NULL};
    departure->point = *point;
    begin(departure, steps, done, context);
}

void vm_departure_write_changes(struct vm_departure *departure, const struct ppn_request_id *point,
                                vm_done_fn *done, void *context)
{
    static vm_script_step *const steps[] = {vm_changes_write, vm_changes_release_guest, NULL};
    departure->point = *point;
    begin(departure, steps, done, context);
}

/* ---- pack ---- */

static enum ppn_error write_pack(struct vm_work *work)
{
    const uint64_t *epoch = work->data;
    enum ppn_error error = vm_pack_write(work->directory, work->text, &work->failure);
    return error ? error : vm_pack_add_timeline(work->directory, *epoch, &work->failure);
}

static void pack(struct vm_script *script)
{
    struct vm_departure *departure = script->owner;
    if (!departure->packed)
        departure->packed = malloc(sizeof(*departure->packed));
    char *text = departure->packed ? vm_departure_record(departure) : NULL;
    uint64_t *epoch = text ? malloc(sizeof(*epoch)) : NULL;
    if (!epoch) {
        free(text);
        vm_script_fail(script, PPN_ERROR_NO_MEMORY, "out of memory");
        return;
    }
    *epoch = ppn_vm_epoch(&vm_record_of(script)->ownership);
    memcpy(departure->packed, vm_record_of(script), sizeof(*departure->packed));
    vm_script_work(script, &(struct vm_work){.run = write_pack, .text = text, .data = epoch});
}

void vm_departure_pack(struct vm_departure *departure, vm_done_fn *done, void *context)
{
    static vm_script_step *const steps[] = {pack, NULL};
    begin(departure, steps, done, context);
}

/* ---- lock, resume and merge ---- */

/* A shutdown may be the VM's only way off this machine, so it may use all unreserved space. */
static uint64_t shutdown_bytes(struct ppn_disk_figures disk)
{
    uint64_t with_own_reservation = ppn_disk_allowance(PPN_WORK_THIN, disk);

    disk.free_bytes = ppn_minus(disk.free_bytes, disk.reserved_bytes);
    disk.root_bytes = 0; /* otherwise the guest could write that much into reserved space */
    uint64_t unreserved = ppn_disk_allowance(PPN_WORK_EVACUATION, disk);
    return ppn_max(ppn_max(with_own_reservation, unreserved), VM_SHUTDOWN_BYTES);
}

static void lock_vm(struct vm_script *script)
{
    struct vm_instance *instance = vm_instance_of(script);
    struct vm_transit transit = vm_transit_of(script);
    struct ppn_failure failure;
    if (check_pause(instance, &failure)) {
        vm_script_fail_with(script, &failure);
        return;
    }

    transit.sealed = true;
    vm_transit_set(instance, transit);

    struct ppn_disk_figures disk = vm_host_disk_figures(instance->host, &script->scope->id);
    vm_thin_grant(instance, shutdown_bytes(disk));
    (void)!vm_instance_step(instance,
                            &(struct vm_event){.kind = VM_EVENT_HOST_OFF, .for_move = true});
}

/* Windows may take longer to shut down than a step may wait, so the wait counts from the shutdown's
 * deadline. */
static void await_off(struct vm_script *script)
{
    const struct vm *vm = &vm_instance_of(script)->vm;
    if (vm->process == VM_PROCESS_NONE && !vm_process_alive(script->directory))
        return;
    if (vm->process == VM_PROCESS_ALIVE && vm->record.status.state != PPN_VM_STOPPING) {
        vm_script_fail_with(script,
                            PPN_ADVISED(PPN_ERROR_NO_SPACE, ppn_space_advice(NULL),
                                        "it had too little disk space to shut down, and "
                                        "was not forced off; free up space on its machine"));
        return;
    }
    if (vm->stop_deadline.ns != PPN_NEVER.ns)
        script->give_up_at = ppn_after(vm->stop_deadline, ppn_seconds(VM_SCRIPT_TIMEOUT_S));
    vm_script_wait(script, "the VM's QEMU does not exit");
}

static void sync_top(struct vm_script *script)
{
    vm_sync_layer(script, vm_transit_of(script).overlays);
}

void vm_departure_lock(struct vm_departure *departure, vm_done_fn *done, void *context)
{
    static vm_script_step *const steps[] = {
        await_merge, vm_write_log_yield, vm_step_settle, lock_vm,
        await_off,   vm_step_written,    sync_top,       NULL};
    begin(departure, steps, done, context);
}

void vm_departure_resume(struct vm_departure *departure, vm_done_fn *done, void *context)
{
    static vm_script_step *const steps[] = {vm_step_resume, NULL};
    begin(departure, steps, done, context);
}

static void merge(struct vm_script *script)
{
    char path[VM_PATH_MAX + 1];
    struct vm_transit transit = vm_transit_of(script);
    if (transit.overlays > 0 || transit.merging) {
        const struct vm_departure *departure = script->owner;
        vm_thin_release(vm_instance_of(script)); /* the merge resumes the guest */
        vm_merge_want(vm_instance_of(script), departure->tracks ? &departure->point : NULL);
        return;
    }
    /* layers that were created, but not recorded */
    for (uint32_t layer = 1; layer <= VM_LAYER_PACK; layer++) {
        vm_move_path(script->directory, layer, path);
        (void)!os_delete(path, NULL);
    }
    vm_changes_release_guest(script);
}

void vm_departure_merge(struct vm_departure *departure, vm_done_fn *done, void *context)
{
    static vm_script_step *const steps[] = {vm_step_resume, merge, await_merge, vm_step_written,
                                            NULL};
    begin(departure, steps, done, context);
}

void vm_departure_track(struct vm_departure *departure, const struct ppn_request_id *point)
{
    departure->point = *point;
    departure->tracks = true;
}

/* ---- leave ---- */

static void move_out(struct vm_script *script)
{
    struct vm_host *host = script->scope->host;
    struct vm_instance *instance = vm_instance_of(script);
    struct ppn_failure failure = {0};
    char path[VM_PATH_MAX + 1];
    if (!instance)
        return; /* an earlier attempt got this far */
    if (instance->find_tries > 0) {
        vm_script_wait(script, NULL);
        return;
    }
    if (instance->process)
        os_child_signal(instance->process, SIGKILL);
    if (host->nic)
        vm_nic_away(host->nic, instance->vm.record.slot, true);
    vm_move_directory(host->moves->outgoing, &script->scope->id, path);
    if (!vm_host_make_folder(host, host->moves->outgoing, 0700, &failure) &&
        !vm_move_delete(path, &failure) && rename(script->directory, path) != 0)
        (void)os_fail(&failure, "cannot move %s", script->directory);
    if (failure.code) {
        vm_script_fail_with(script, &failure);
        return;
    }
    if (host->nic)
        vm_nic_no_guest(host->nic, instance->vm.record.slot);
    vm_instance_leave(instance);
    script->scope->on_instance = false;
    memcpy(script->directory, path, sizeof(path));
}

static void sync_move(struct vm_script *script)
{
    struct vm_work work = {.run = vm_sync_directories};
    memcpy(work.other, script->scope->host->root, sizeof(work.other));
    vm_script_work(script, &work);
}

static void await_exit(struct vm_script *script)
{
    if (vm_process_alive(script->directory) || vm_tpm_alive(script->directory))
        vm_script_wait(script, "the VM's QEMU does not exit");
    else if (vm_memory_limits_busy(script->scope->host, &script->scope->id))
        vm_script_wait(script, "the VM's disk cache is still being written");
    else
        vm_launch_clean(&script->scope->id);
}

void vm_departure_leave(struct vm_departure *departure, vm_done_fn *done, void *context)
{
    static vm_script_step *const steps[] = {move_out, sync_move, await_exit, NULL};
    begin(departure, steps, done, context);
}

void vm_host_outgoing(const struct vm_host *host, const struct ppn_request_id *id,
                      char path[static VM_PATH_MAX + 1])
{
    vm_move_directory(host->moves->outgoing, id, path);
}

enum ppn_error vm_host_forget(struct vm_host *host, const struct ppn_request_id *id,
                              struct ppn_failure *failure)
{
    char path[VM_PATH_MAX + 1];
    vm_host_outgoing(host, id, path);
    return vm_move_delete(path, failure);
}

bool vm_host_left(const struct vm_host *host, const struct ppn_request_id *id,
                  struct ppn_vm_info *info)
{
    char path[VM_PATH_MAX + 1];
    struct vm_record record;
    vm_host_outgoing(host, id, path);
    if (vm_file_read(path, VM_FILE_NAME, &record, NULL))
        return false;
    *info = (struct ppn_vm_info){
        .id = *id, .config = record.config, .ownership = record.ownership, .status = record.status};
    return true;
}
