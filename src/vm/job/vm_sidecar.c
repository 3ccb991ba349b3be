// SPDX-License-Identifier: ISC
#include "vm/job/vm_sidecar.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "lib/os/os_file.h"
#include "lib/os/os_process.h"
#include "vm/qemu/vm_launch.h"

/* The address is valid until the returned descriptor is closed. Returns -1 if there is no such
 * folder. */
static int address_of(struct vm_sidecar_socket at, struct sockaddr_un *address)
{
    int folder = open(at.folder, O_PATH | O_DIRECTORY | O_CLOEXEC);
    *address = (struct sockaddr_un){.sun_family = AF_UNIX};
    vm_socket_path(folder, at.name, address->sun_path);
    return folder;
}

bool vm_sidecar_exists(struct vm_sidecar_socket at)
{
    char path[OS_PATH_MAX];
    return os_path_join(path, sizeof(path), at.folder, at.name) == PPN_OK &&
           access(path, F_OK) == 0;
}

void vm_sidecar_unlink(struct vm_sidecar_socket at)
{
    char path[OS_PATH_MAX];
    if (os_path_join(path, sizeof(path), at.folder, at.name) == PPN_OK)
        (void)unlink(path);
}

int vm_sidecar_connect(struct vm_sidecar_socket at, int *fd)
{
    struct sockaddr_un address;
    int folder = address_of(at, &address), error = 0;
    *fd = folder < 0 ? -1 : socket(AF_UNIX, SOCK_SEQPACKET | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (*fd < 0 || connect(*fd, (const struct sockaddr *)&address, sizeof(address)) != 0) {
        error = errno;
        os_close(fd);
    }
    os_close(&folder);
    return error;
}

int vm_sidecar_listen(struct vm_sidecar_socket at, int type, struct ppn_failure *failure)
{
    struct sockaddr_un address;
    vm_sidecar_unlink(at);
    int folder = address_of(at, &address);
    int fd = folder < 0 ? -1 : socket(AF_UNIX, type | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0 || bind(fd, (const struct sockaddr *)&address, sizeof(address)) != 0 ||
        chmod(address.sun_path, 0600) != 0 || listen(fd, SOMAXCONN) != 0) {
        (void)!os_fail(failure, "%s", at.folder);
        os_close(&fd);
    }
    os_close(&folder);
    return fd;
}

pid_t vm_sidecar_spawn(struct os_loop *loop, const struct vm_sidecar *sidecar,
                       struct ppn_failure *failure)
{
    char program[OS_PROGRAM_MAX];
    os_process_helper(sidecar->program, PPN_HELPERS_FROM_SBIN, program);
    if (!os_file_exists(program)) {
        (void)!ppn_fail(failure, PPN_ERROR_NOT_FOUND, "%s is missing; install PPN again",
                        sidecar->program);
        return 0;
    }
    int listener = vm_sidecar_listen(sidecar->socket, SOCK_SEQPACKET, failure);
    if (listener < 0)
        return 0;
    const char *const argv[] = {program, sidecar->arguments[0], sidecar->arguments[1], NULL};
    struct os_child_config config = sidecar->child;
    config.argv = argv;
    config.output = OS_CHILD_NULL;
    config.no_new_privileges = config.new_session = true;
    config.fds[config.fd_count++] =
        (struct os_child_fd){os_child_pidfd(sidecar->guest), VM_SIDECAR_FD_GUEST};
    config.fds[config.fd_count++] = (struct os_child_fd){listener, VM_SIDECAR_FD_LISTENER};
    struct os_child *child = NULL;
    pid_t pid = 0;
    if (os_child_spawn(loop, &config, NULL, NULL, &child, failure) == PPN_OK) {
        pid = os_child_pid(child);
        os_child_abandon(child);
    }
    close(listener);
    return pid;
}
