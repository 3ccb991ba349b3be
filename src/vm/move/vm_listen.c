// SPDX-License-Identifier: ISC
/* The QEMU of an arrival, which receives a running guest. It outlives ppn-node. It is found only by
 * the lock on its folder, so a later daemon handles it just as the one that started it. */

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/vm_fields.h"
#include "os/os_stream.h"
#include "vm/host/vm_encrypted.h"
#include "vm/job/vm_control.h"
#include "vm/move/vm_flusher.h"
#include "vm/move/vm_move_internal.h"

#define SERVER_SOCKET "nbd.sock"

static void close_fd(int *fd)
{
    if (*fd >= 0)
        close(*fd);
    *fd = -1;
}

static void disconnect(struct vm_arrival *arrival)
{
    vm_qmp_cancel(&arrival->events);
    vm_qmp_cancel(&arrival->aside);
    vm_qmp_close(arrival->script.qmp);
    arrival->script.qmp = NULL;
    arrival->loaded = false;
    vm_relay_close(arrival->relay);
    arrival->relay = NULL;
    vm_flusher_close(arrival->flusher);
    arrival->flusher = NULL;
    close_fd(&arrival->server_fd);
    close_fd(&arrival->directory_fd);
}

void vm_listen_close(struct vm_arrival *arrival)
{
    vm_compat_check_cancel(arrival->compat);
    arrival->compat = NULL;
    disconnect(arrival);
    close_fd(&arrival->disk_fd);
    close_fd(&arrival->memory_fd);
}

static void kill_qemu(const struct vm_arrival *arrival)
{
    const struct vm_script *script = &arrival->script;
    uint32_t slot = arrival->expected.record.slot;
    pid_t pid = 0;
    int pidfd = -1;
    if (vm_process_alive(script->directory) &&
        !vm_process_find(&script->scope->id, script->directory,
                         vm_host_uid(script->scope->host, slot), &pid, &pidfd)) {
        (void)syscall(SYS_pidfd_send_signal, pidfd, SIGKILL, NULL, 0);
        close(pidfd);
    }
}

void vm_listen_kill(struct vm_arrival *arrival)
{
    struct vm_nic *nic = arrival->scope.host->nic;
    disconnect(arrival);
    kill_qemu(arrival);
    if (nic)
        vm_nic_guest(nic, arrival->expected.record.slot, &(struct vm_address){0});
}

void vm_listen_reject_guest(const struct vm_arrival *arrival)
{
    if (arrival->relay && !arrival->loaded && !arrival->accepting)
        kill_qemu(arrival);
}

void vm_listen_end(struct vm_script *script)
{
    vm_listen_kill(script->owner);
    if (vm_process_alive(script->directory))
        vm_script_wait(script, "the QEMU that waited for the guest does not end");
}

static void hang_up(struct vm_script *script)
{
    vm_listen_close(script->owner);
}

static vm_script_step *const hang_up_steps[] = {hang_up, vm_listen_end, NULL};

void vm_arrival_hang_up(struct vm_arrival *arrival, vm_done_fn *done, void *context)
{
    vm_listen_close(arrival);
    vm_script_begin(&arrival->script,
                    &(struct vm_plan){.steps = hang_up_steps, .done = done, .context = context});
}

bool vm_arrival_has_guest(const struct vm_arrival *arrival)
{
    return vm_process_alive(arrival->script.directory);
}

/* ---- connecting ---- */

static void on_lost(void *context)
{
    struct vm_arrival *arrival = context;
    arrival->script.qmp = NULL;
    arrival->loaded = false;
}

static bool socket_path(struct vm_arrival *arrival, const char *name,
                        char path[static VM_SOCKET_PATH])
{
    if (arrival->directory_fd < 0)
        arrival->directory_fd = open(arrival->script.directory, O_PATH | O_DIRECTORY | O_CLOEXEC);
    if (arrival->directory_fd >= 0)
        vm_socket_path(arrival->directory_fd, name, path);
    return arrival->directory_fd >= 0;
}

void vm_listen_connect(struct vm_script *script)
{
    static const struct vm_qmp_handler handler = {.on_lost = on_lost};
    struct ppn_failure failure = {0};
    char path[VM_SOCKET_PATH];
    if (vm_qmp_negotiated(script->qmp) || !vm_process_alive(script->directory))
        return;
    if (!script->qmp && socket_path(script->owner, "qmp.sock", path))
        (void)!vm_qmp_open(script->loop, path, "", &handler, script->owner, &script->qmp, &failure);
    vm_script_wait(script, "the QEMU that waits for the guest does not answer");
}

/* ---- listening ---- */

static void on_fitted(void *context, const struct ppn_failure *failure)
{
    struct vm_arrival *arrival = context;
    struct vm_script *script = &arrival->script;
    const struct vm_record *record = &arrival->expected.record;
    /* The CPU type is the running one: that in the config may have changed since the boot. */
    struct vm_cpu_request request = {.type = vm_cpu_type_of(record->status.hardware.cpu_model),
                                     .kvm = arrival->machine.kvm,
                                     .host = script->scope->host->cpu,
                                     .hyperv = record->config.demand.windows &&
                                               arrival->machine.generation >= VM_DEVICES_CPU_TYPES};
    char model[VM_CPU_MODEL_TEXT];
    vm_cpu_model(&request, model);
    if (failure)
        vm_script_fail(script, failure->code, "%s", failure->text);
    else
        vm_machine_cpu(&arrival->machine, vm_compat_check_offer(arrival->compat), model,
                       arrival->cpu);
    arrival->compat = NULL;
}

static void fit(struct vm_script *script)
{
    struct vm_arrival *arrival = script->owner;
    struct vm_record *record = &arrival->expected.record;
    const struct vm_machine *machine = &arrival->machine;
    struct ppn_failure failure = {0};
    struct ppn_vm_sizes sizes = ppn_vm_sizes_now(&record->config, &record->status);
    if (arrival->layers == 0 || machine->memory_bytes != sizes.memory_bytes ||
        machine->vcpus != sizes.vcpus ||
        strcmp(machine->type, record->status.hardware.machine_type) != 0)
        vm_script_fail(script, PPN_ERROR_CONFLICT, "the guest is not as the VM's record says");
    else if (vm_host_fits(script->scope->host, machine, record->kvm, on_fitted, arrival,
                          &arrival->compat, &failure))
        vm_script_fail(script, failure.code, "%s", failure.text);
}

static void await_fit(struct vm_script *script)
{
    if (((struct vm_arrival *)script->owner)->compat)
        vm_script_wait(script, NULL);
}

/* QEMU gets exactly the cards that the guest has. */
static enum ppn_error match_cards(const struct vm_arrival *arrival, struct vm_launch *what,
                                  const char *lacks, struct ppn_failure *failure)
{
    const struct vm_machine *machine = &arrival->machine;
    if (!machine->network)
        close_fd(&what->tap_fd);
    if (!machine->lan)
        close_fd(&what->lan_fd);
    if ((machine->network && what->tap_fd < 0) || (machine->lan && what->lan_fd < 0))
        return ppn_fail(failure, PPN_ERROR_CONFLICT, "the target lacks a network card for it: %s",
                        lacks);
    if (machine->network && !ppn_all_zero(machine->gateway_mac, sizeof(machine->gateway_mac)))
        (void)vm_nic_set_gateway_mac(arrival->scope.host->nic, what->record->slot,
                                     machine->gateway_mac);
    return PPN_OK;
}

static void launch(struct vm_script *script)
{
    struct vm_arrival *arrival = script->owner;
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
                             .incoming_cpu = arrival->cpu,
                             .generation = arrival->machine.generation,
                             .tap_fd = -1,
                             .lan_fd = -1,
                             .uid = vm_host_uid(host, arrival->expected.record.slot)};
    if (host->off || !vm_host_image(host, what.record, &image)) {
        vm_script_fail(script, PPN_ERROR_CONFLICT, "%s",
                       host->off ? VM_HOST_OFF_TEXT : "the VM's base image is not on this node");
        return;
    }
    if (!vm_host_open_cards(host, &what, true, lacks)) {
        vm_script_wait(script, "the target's network for VMs is not ready");
        return;
    }
    vm_cds_open(host, &what);
    if (match_cards(arrival, &what, lacks, &failure) ||
        vm_host_launch(host, &what, &child, &failure))
        vm_script_fail(script, failure.code, "%s", failure.text);
    else
        os_child_abandon(child);
    vm_cds_close(&what);
    close_fd(&what.tap_fd);
    close_fd(&what.lan_fd);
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
    const struct vm_arrival *arrival = script->owner;
    const char *given = arrival->inspection.cpu.features, *wanted = arrival->machine.cpu.features;
    if (!has_all(given, wanted) || !has_all(wanted, given))
        vm_script_fail(script, PPN_ERROR_CONFLICT,
                       "the target's QEMU cannot give the guest its CPU");
}

/* Gives QEMU the listening socket of its NBD server. The folder's mode lets only us connect. */
static void pass_server(struct vm_script *script)
{
    struct vm_arrival *arrival = script->owner;
    struct ppn_failure failure = {0};
    char path[VM_SOCKET_PATH];
    vm_socket_path(arrival->directory_fd, SERVER_SOCKET, path);
    if (os_listen_unix(path, 0600, (gid_t)-1, &arrival->server_fd, &failure))
        vm_script_fail(script, failure.code, "%s", failure.text);
    else
        vm_control_pass_fd(script, VM_DISK_FD, arrival->server_fd);
}

static void start_server(struct vm_script *script)
{
    close_fd(&((struct vm_arrival *)script->owner)->server_fd);
    vm_script_command(script, "nbd-server-start",
                      json_pack("{s:{s:s, s:{s:s}}, s:i}", "addr", "type", "fd", "data", "str",
                                VM_DISK_FD, "max-connections", 1));
}

static void export_disk(struct vm_script *script)
{
    vm_script_command(script, "block-export-add",
                      json_pack("{s:s, s:s, s:s, s:s, s:b}", "type", "nbd", "id", "move",
                                "node-name", vm_layer(0).node, "name", VM_EXPORT, "writable",
                                true));
}

static void join_server(struct vm_script *script)
{
    struct vm_arrival *arrival = script->owner;
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    vm_socket_path(arrival->directory_fd, SERVER_SOCKET, address.sun_path);
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0 || connect(fd, (const struct sockaddr *)&address, sizeof(address)) != 0) {
        vm_script_fail(script, os_errno(errno), "QEMU's NBD server: %s", strerror(errno));
        close_fd(&fd);
        return;
    }
    (void)unlink(address.sun_path);
    arrival->relay = vm_relay_open(script->loop, arrival->disk_fd, fd);
    arrival->disk_fd = -1;
    arrival->flusher = vm_flusher_open(script->loop, script->scope->host->mover, script->directory);
    if (!arrival->relay || !arrival->flusher)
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
    vm_control_pass_fd(script, VM_MEMORY_FD, ((struct vm_arrival *)script->owner)->memory_fd);
}

static void on_server_stopped(void *context, json_t *result, const struct ppn_failure *failure)
{
    struct vm_arrival *arrival = context;
    (void)result;
    arrival->loaded = !failure;
}

/* The NBD server is stopped while the source signs its release, so that only `cont` is left. */
static void on_event(void *context, const char *name, json_t *data)
{
    struct vm_arrival *arrival = context;
    const char *status = json_string_value(json_object_get(data, "status"));
    if (!name || strcmp(name, "MIGRATION") != 0 || !status || strcmp(status, "completed") != 0)
        return;
    struct vm_qmp_command stop = {
        .name = "nbd-server-stop", .done = on_server_stopped, .context = arrival};
    vm_qmp_execute(&arrival->aside, arrival->script.loop, arrival->script.qmp, &stop);
}

static void receive(struct vm_script *script)
{
    struct vm_arrival *arrival = script->owner;
    close_fd(&arrival->memory_fd);
    vm_qmp_watch(&arrival->events, script->loop, script->qmp, on_event, arrival);
    vm_script_command(script, "migrate-incoming", json_pack("{s:s}", "uri", "fd:" VM_MEMORY_FD));
}

void vm_arrival_listen(struct vm_arrival *arrival, const struct vm_machine *machine, int disk_fd,
                       int memory_fd, vm_done_fn *done, void *context)
{
    static vm_script_step *const steps[] = {
        vm_listen_end,    fit,         await_fit,   launch,       vm_listen_connect, check_start,
        vm_inspect_cpu,   check_cpu,   pass_server, start_server, export_disk,       join_server,
        set_capabilities, pass_memory, receive,     NULL};
    vm_listen_close(arrival);
    arrival->machine = *machine;
    arrival->disk_fd = disk_fd;
    arrival->memory_fd = memory_fd;
    vm_relay_tune(disk_fd);
    vm_relay_tune(memory_fd);
    vm_script_begin(
        &arrival->script,
        &(struct vm_plan){.steps = steps, .undo = hang_up_steps, .done = done, .context = context});
}
