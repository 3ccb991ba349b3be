// SPDX-License-Identifier: ISC
/* The QEMU of an arrival, which receives a running guest or makes a test boot. It outlives
 * ppn-node. It is found only by the lock on its folder, so a later daemon handles it in the same
 * way as the daemon that started it. */

#include <fcntl.h>
#include <signal.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "lib/os/os_file.h"
#include "vm/arrival/vm_arrival_internal.h"

void vm_arrival_disconnect(struct vm_arrival *arrival)
{
    if (arrival->listener)
        arrival->close_listener(arrival->listener);
    arrival->listener = NULL;
    vm_qmp_close(arrival->script.qmp);
    arrival->script.qmp = NULL;
    arrival->loaded = false;
    os_close(&arrival->directory_fd);
}

void vm_arrival_kill(const struct vm_arrival *arrival)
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

void vm_arrival_drop_guest(const struct vm_arrival *arrival)
{
    struct vm_nic *nic = arrival->scope.host->nic;
    vm_arrival_kill(arrival);
    if (nic)
        vm_nic_no_guest(nic, arrival->expected.record.slot);
}

void vm_arrival_end_guest(struct vm_script *script)
{
    vm_arrival_drop_guest(script->owner);
    if (vm_process_alive(script->directory))
        vm_script_wait(script, "the QEMU that waited for the guest does not exit");
}

void vm_arrival_end_qemu(struct vm_script *script)
{
    vm_arrival_disconnect(script->owner);
    vm_arrival_end_guest(script);
}

void vm_arrival_hang_up(struct vm_arrival *arrival, vm_done_fn *done, void *context)
{
    static vm_script_step *const steps[] = {vm_arrival_end_qemu, NULL};
    vm_arrival_disconnect(arrival);
    vm_script_begin(&arrival->script,
                    &(struct vm_plan){.steps = steps, .done = done, .context = context});
}

bool vm_arrival_has_guest(const struct vm_arrival *arrival)
{
    return vm_process_alive(arrival->script.directory);
}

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

void vm_arrival_connect(struct vm_script *script)
{
    static const struct vm_qmp_handler handler = {.on_lost = on_lost};
    struct ppn_failure failure = {0};
    char path[VM_SOCKET_PATH];
    if (vm_qmp_negotiated(script->qmp) || !vm_process_alive(script->directory))
        return;
    if (!script->qmp && socket_path(script->owner, VM_MONITOR_SOCKET, path))
        (void)!vm_qmp_open(script->loop, path, "", &handler, script->owner, &script->qmp, &failure);
    vm_script_wait(script, "the QEMU that waits for the guest does not answer");
}
