// SPDX-License-Identifier: ISC
#include "vm/migrate/vm_listen.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "lib/model/vm_fields.h"
#include "lib/os/os_file.h"
#include "lib/os/os_stream.h"
#include "vm/arrival/vm_arrival_internal.h"
#include "vm/host/running/vm_cds.h"
#include "vm/host/state/vm_encrypted.h"
#include "vm/job/vm_control.h"
#include "vm/migrate/vm_flusher.h"
#include "vm/migrate/vm_migrate_internal.h"

#define SERVER_SOCKET "nbd.sock"

struct vm_listener {
    struct vm_machine machine;
    struct vm_compat_check *compat;
    struct vm_inspection inspection;
    char cpu[VM_CPU_TEXT];
    int disk_fd, memory_fd, server_fd; /* -1 if not open */
    struct vm_relay *relay;
    struct vm_flusher *flusher;
    struct vm_qmp_call events, aside;
};

static void close_listener(struct vm_listener *listener)
{
    vm_compat_check_cancel(listener->compat);
    vm_qmp_cancel(&listener->events);
    vm_qmp_cancel(&listener->aside);
    vm_relay_close(listener->relay);
    vm_flusher_close(listener->flusher);
    os_close(&listener->server_fd);
    os_close(&listener->disk_fd);
    os_close(&listener->memory_fd);
    free(listener);
}

static struct vm_listener *listener_of(const struct vm_script *script)
{
    return ((const struct vm_arrival *)script->owner)->listener;
}

void vm_listen_reject_guest(const struct vm_arrival *arrival)
{
    if (arrival->listener && arrival->listener->relay && !arrival->loaded && !arrival->accepting)
        vm_arrival_kill(arrival);
}

static void on_fitted(void *context, const struct ppn_failure *failure)
{
    struct vm_arrival *arrival = context;
    struct vm_listener *listener = arrival->listener;
    struct vm_script *script = &arrival->script;
    const struct vm_record *record = &arrival->expected.record;
    /* Use the CPU type of the running guest, because the type in the config may have changed since
     * the boot. */
    struct vm_cpu_request request = {.type = vm_cpu_type_of(record->status.hardware.cpu_model),
                                     .kvm = listener->machine.kvm,
                                     .host = script->scope->host->cpu,
                                     .hyperv =
                                         record->config.demand.windows &&
                                         listener->machine.generation >= VM_DEVICES_CPU_TYPES};
    char model[VM_CPU_MODEL_TEXT];
    vm_cpu_model(&request, model);
    if (failure)
        vm_script_fail_with(script, failure);
    else
        vm_machine_cpu(&listener->machine, vm_compat_check_offer(listener->compat), model,
                       listener->cpu);
    listener->compat = NULL;
}

static void fit(struct vm_script *script)
{
    struct vm_arrival *arrival = script->owner;
    struct vm_listener *listener = arrival->listener;
    struct vm_record *record = &arrival->expected.record;
    const struct vm_machine *machine = &listener->machine;
    struct ppn_failure failure = {0};
    struct ppn_vm_sizes sizes = ppn_vm_sizes_now(&record->config, &record->status);
    if (arrival->layers == 0 || machine->memory_bytes != sizes.memory_bytes ||
        machine->vcpus != sizes.vcpus ||
        strcmp(machine->type, record->status.hardware.machine_type) != 0)
        vm_script_fail(script, PPN_ERROR_CONFLICT,
                       "the running guest does not match the VM's record");
    else if (vm_host_fits(script->scope->host, machine, record->kvm, on_fitted, arrival,
                          &listener->compat, &failure))
        vm_script_fail_with(script, &failure);
}

static void await_fit(struct vm_script *script)
{
    if (listener_of(script)->compat)
        vm_script_wait(script, NULL);
}

/* QEMU gets exactly the NICs that the guest has. */
static enum ppn_error match_nics(const struct vm_arrival *arrival, struct vm_launch *what,
                                 const char *lacks, struct ppn_failure *failure)
{
    const struct vm_machine *machine = &arrival->listener->machine;
    if (!machine->network)
        os_close(&what->tap_fd);
    if (!machine->lan)
        os_close(&what->lan_fd);
    if ((machine->network && what->tap_fd < 0) || (machine->lan && what->lan_fd < 0))
        return ppn_fail(failure, PPN_ERROR_CONFLICT,
                        "the target does not have a network interface for it: %s", lacks);
    if (machine->network && !ppn_all_zero(machine->gateway_mac, sizeof(machine->gateway_mac)))
        (void)vm_nic_set_gateway_mac(arrival->scope.host->nic, what->record->slot,
                                     machine->gateway_mac);
    return PPN_OK;
}

static void launch(struct vm_script *script)
{
    struct vm_arrival *arrival = script->owner;
    struct vm_listener *listener = arrival->listener;
    struct vm_host *host = script->scope->host;
    struct ppn_failure failure = {0};
    struct os_child *child = NULL;
    struct vm_image image;
    char lacks[PPN_REASON_MAX + 1] = "";
    struct vm_launch what = {.loop = host->loop,
                             .directory = script->directory,
                             .record = &arrival->expected.record,
                             .image = &image,
                             .program = host->program,
                             .incoming_cpu = listener->cpu,
                             .generation = listener->machine.generation,
                             .usb = listener->machine.usb,
                             .tap_fd = -1,
                             .lan_fd = -1,
                             .uid = vm_host_uid(host, arrival->expected.record.slot)};
    if (vm_host_check_on(host, &failure) != PPN_OK) {
        failure.code = PPN_ERROR_CONFLICT;
        vm_script_fail_with(script, &failure);
        return;
    }
    if (!vm_host_image(host, what.record, &image)) {
        vm_script_fail(script, PPN_ERROR_CONFLICT, "the VM's base image is not on this node");
        return;
    }
    if (!vm_host_open_nics(host, &what, true, lacks)) {
        vm_script_wait(script, "the target's network for VMs is not ready");
        return;
    }
    vm_cds_open(host, &what);
    if (match_nics(arrival, &what, lacks, &failure) ||
        vm_host_launch(host, &what, &child, &failure))
        vm_script_fail_with(script, &failure);
    else
        os_child_abandon(child);
    vm_cds_close(&what);
    os_close(&what.tap_fd);
    os_close(&what.lan_fd);
}

static void check_start(struct vm_script *script)
{
    char words[PPN_REASON_MAX + 1];
    if (vm_qmp_negotiated(script->qmp))
        return;
    vm_last_words(script->directory, words, sizeof(words));
    vm_script_fail(script, PPN_ERROR_IO, "on the target, %s", words[0] ? words : "QEMU ended");
}

static bool has_all(const char *features, const char *wanted)
{
    char word[VM_WORD_MAX + 1];
    while (vm_words_next(&wanted, word))
        if (!vm_words_have(features, word))
            return false;
    return true;
}

static void check_cpu(struct vm_script *script)
{
    const struct vm_listener *listener = listener_of(script);
    const char *given = listener->inspection.cpu.features, *wanted = listener->machine.cpu.features;
    if (!has_all(given, wanted) || !has_all(wanted, given))
        vm_script_fail(script, PPN_ERROR_CONFLICT,
                       "the target's QEMU cannot give the guest its CPU");
}

/* Gives QEMU the listening socket of its NBD server. The folder's mode lets only the daemon
 * connect. */
static void pass_server(struct vm_script *script)
{
    struct vm_arrival *arrival = script->owner;
    struct vm_listener *listener = arrival->listener;
    struct ppn_failure failure = {0};
    char path[VM_SOCKET_PATH];
    vm_socket_path(arrival->directory_fd, SERVER_SOCKET, path);
    if (os_listen_unix(path, 0600, (gid_t)-1, &listener->server_fd, &failure))
        vm_script_fail_with(script, &failure);
    else
        vm_control_pass_fd(script, VM_DISK_FD, listener->server_fd);
}

static void start_server(struct vm_script *script)
{
    os_close(&listener_of(script)->server_fd);
    vm_script_command(script, "nbd-server-start",
                      json_pack("{s:{s:s, s:{s:s}}, s:i}", "addr", "type", "fd", "data", "str",
                                VM_DISK_FD, "max-connections", 1));
}

static void export_disk(struct vm_script *script)
{
    struct vm_layer top = vm_layer(vm_arrival_top(script->owner));
    vm_script_command(script, "block-export-add",
                      json_pack("{s:s, s:s, s:s, s:s, s:b}", "type", "nbd", "id", "move",
                                "node-name", top.node, "name", VM_EXPORT, "writable", true));
}

static void join_server(struct vm_script *script)
{
    struct vm_arrival *arrival = script->owner;
    struct vm_listener *listener = arrival->listener;
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    char top[VM_PATH_MAX + 1];
    vm_move_path(script->directory, vm_arrival_top(arrival), top);
    vm_socket_path(arrival->directory_fd, SERVER_SOCKET, address.sun_path);
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0 || connect(fd, (const struct sockaddr *)&address, sizeof(address)) != 0) {
        vm_script_fail(script, os_errno(errno), "QEMU's NBD server: %s", strerror(errno));
        os_close(&fd);
        return;
    }
    (void)unlink(address.sun_path);
    listener->relay = vm_relay_open(script->loop, listener->disk_fd, fd);
    listener->disk_fd = -1;
    listener->flusher = vm_flusher_open(script->loop, script->scope->host->mover, top);
    if (!listener->relay || !listener->flusher)
        vm_script_fail(script, PPN_ERROR_NO_MEMORY, "out of memory");
}

static void set_capabilities(struct vm_script *script)
{
    vm_script_command(script, "migrate-set-capabilities",
                      json_pack("{s:[{s:s, s:b}, {s:s, s:b}, {s:s, s:b}]}", "capabilities",
                                "capability", "events", "state", true, "capability", "return-path",
                                "state", true, "capability", "late-block-activate", "state", true));
}

static void pass_memory(struct vm_script *script)
{
    vm_control_pass_fd(script, VM_MEMORY_FD, listener_of(script)->memory_fd);
}

static void on_server_stopped(void *context, json_t *, const struct ppn_failure *failure)
{
    struct vm_arrival *arrival = context;
    arrival->loaded = !failure;
}

/* The NBD server is stopped while the source signs its release, so that only `cont` is left. */
static void on_event(void *context, const char *name, json_t *data)
{
    struct vm_arrival *arrival = context;
    struct vm_listener *listener = arrival->listener;
    const char *status = json_string_value(json_object_get(data, "status"));
    if (!name || strcmp(name, "MIGRATION") != 0 || !status || strcmp(status, "completed") != 0)
        return;
    struct vm_qmp_command stop = {
        .name = "nbd-server-stop", .done = on_server_stopped, .context = arrival};
    vm_qmp_execute(&listener->aside, arrival->script.loop, arrival->script.qmp, &stop);
}

static void receive(struct vm_script *script)
{
    struct vm_arrival *arrival = script->owner;
    struct vm_listener *listener = arrival->listener;
    os_close(&listener->memory_fd);
    vm_qmp_watch(&listener->events, script->loop, script->qmp, on_event, arrival);
    vm_script_command(script, "migrate-incoming", json_pack("{s:s}", "uri", "fd:" VM_MEMORY_FD));
}

void vm_arrival_listen(struct vm_arrival *arrival, const struct vm_machine *machine, int disk_fd,
                       int memory_fd, vm_done_fn *done, void *context)
{
    static vm_script_step *const steps[] = {
        vm_arrival_end_guest, fit,          await_fit,      launch,
        vm_arrival_connect,   check_start,  vm_inspect_cpu, check_cpu,
        pass_server,          start_server, export_disk,    join_server,
        set_capabilities,     pass_memory,  receive,        NULL};
    static vm_script_step *const undo[] = {vm_arrival_end_qemu, NULL};
    vm_arrival_disconnect(arrival);
    vm_script_begin(
        &arrival->script,
        &(struct vm_plan){.steps = steps, .undo = undo, .done = done, .context = context});
    struct vm_listener *listener = malloc(sizeof(*listener));
    if (!listener) {
        close(disk_fd);
        close(memory_fd);
        vm_script_fail(&arrival->script, PPN_ERROR_NO_MEMORY, "out of memory");
        return;
    }
    *listener = (struct vm_listener){
        .machine = *machine, .disk_fd = disk_fd, .memory_fd = memory_fd, .server_fd = -1};
    arrival->listener = listener;
    arrival->close_listener = close_listener;
    arrival->scope.inspection = &listener->inspection;
    vm_relay_tune(disk_fd);
    vm_relay_tune(memory_fd);
}
