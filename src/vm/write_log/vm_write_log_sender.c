// SPDX-License-Identifier: ISC
#include "vm/write_log/vm_write_log_sender.h"

#include <errno.h>
#include <signal.h>
#include <sys/pidfd.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/os/os_file.h"
#include "lib/os/os_send_fd.h"
#include "vm/job/vm_sidecar.h"
#include "vm/write_log/send/log_send.h"

#define CONTROL(folder) ((struct vm_sidecar_socket){folder, "write-log-control.sock"})
#define NBD(folder)     ((struct vm_sidecar_socket){folder, VM_SENDER_NBD_SOCKET})

/* The sockets are replaced one after the other, so a crash leaves at least one. */
bool vm_sender_sockets_exist(const char *folder)
{
    return vm_sidecar_exists(CONTROL(folder)) || vm_sidecar_exists(NBD(folder));
}

void vm_sender_close(struct vm_sender *sender)
{
    if (sender->fd < 0)
        return;
    os_io_stop(&sender->io);
    os_close(&sender->fd);
    os_close(&sender->pidfd);
    sender->answered = false;
    sender->status = (struct write_log_status){0};
}

void vm_sender_kill(const struct vm_sender *sender)
{
    if (sender->fd >= 0)
        (void)pidfd_send_signal(sender->pidfd, SIGKILL, NULL, 0);
}

void vm_sender_remove(struct vm_sender *sender)
{
    vm_sender_kill(sender);
    vm_sender_close(sender);
    vm_sidecar_unlink(CONTROL(sender->folder));
    vm_sidecar_unlink(NBD(sender->folder));
}

static void on_status(void *context, unsigned)
{
    struct vm_sender *sender = context;
    struct write_log_status status = {0};
    ssize_t size = recv(sender->fd, &status, sizeof(status), MSG_DONTWAIT);
    if (size < 0 && (errno == EAGAIN || errno == EINTR))
        return;
    sender->status = status;
    sender->answered = true;
    sender->silent_s = 0;
    if (size <= 0 || status.end > WRITE_LOG_FAILED) {
        vm_sender_kill(sender);
        vm_sender_close(sender);
    }
    sender->changed(sender->context);
}

/* Returns an errno, or 0. Without `pid`, it asks the kernel which process last called listen. The
 * sender calls listen when it starts. If the answer is a root process, that is the daemon that
 * created the socket. */
static int connect_sender(struct vm_sender *sender, pid_t pid)
{
    struct ucred peer = {0};
    socklen_t size = sizeof(peer);
    int error = vm_sidecar_connect(CONTROL(sender->folder), &sender->fd);
    if (error != 0)
        return error;
    if (pid == 0 && getsockopt(sender->fd, SOL_SOCKET, SO_PEERCRED, &peer, &size) == 0 &&
        peer.uid != 0 && peer.pid != getpid())
        pid = peer.pid;
    sender->pidfd = pidfd_open(pid, 0);
    if (sender->pidfd < 0) {
        os_close(&sender->fd);
        return EAGAIN;
    }
    sender->silent_s = 0;
    os_io_init(&sender->io, sender->loop, sender->fd, on_status, sender);
    os_io_want(&sender->io, OS_READABLE);
    return 0;
}

bool vm_sender_find(struct vm_sender *sender)
{
    int error = connect_sender(sender, 0);
    return error != ENOENT && error != ECONNREFUSED;
}

/* QEMU opens the socket by its name, so that it can connect again. It has the folder's group. */
static bool admit_qemu(const char *folder)
{
    char path[OS_PATH_MAX];
    struct stat about;
    return os_path_join(path, sizeof(path), folder, VM_SENDER_NBD_SOCKET) == PPN_OK &&
           stat(folder, &about) == 0 && chown(path, (uid_t)-1, about.st_gid) == 0 &&
           chmod(path, 0660) == 0;
}

enum ppn_error vm_sender_start(struct vm_sender *sender, const struct os_child *guest,
                               bool write_through, struct ppn_failure *failure)
{
    int nbd = vm_sidecar_listen(NBD(sender->folder), SOCK_STREAM, failure);
    if (nbd < 0)
        return failure->code;
    struct vm_sidecar sidecar = {.program = "ppn-log-send",
                                 .arguments = {write_through ? LOG_SEND_WRITE_THROUGH : NULL},
                                 .guest = guest,
                                 .socket = CONTROL(sender->folder),
                                 .child = {.fds = {{nbd, LOG_SEND_FD_NBD}}, .fd_count = 1}};
    os_child_as_nobody(&sidecar.child);
    pid_t pid = 0;
    if (admit_qemu(sender->folder))
        pid = vm_sidecar_spawn(sender->loop, &sidecar, failure);
    else
        (void)!os_fail(failure, "%s/" VM_SENDER_NBD_SOCKET, sender->folder);
    close(nbd);
    if (pid == 0)
        return failure->code;
    if (connect_sender(sender, pid) == 0)
        return PPN_OK;
    (void)kill(pid, SIGKILL);
    return ppn_fail(failure, PPN_ERROR_IO, "ppn-log-send does not start; reinstall PPN");
}

void vm_sender_order(struct vm_sender *sender, const struct write_log_order *order, int tunnel)
{
    if (sender->fd >= 0 && os_send_fd(sender->fd, ppn_slice(order, sizeof(*order)), tunnel) < 0)
        vm_sender_kill(sender);
}
