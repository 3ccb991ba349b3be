// SPDX-License-Identifier: ISC
#pragma once

/* A sidecar is a program that runs as long as one QEMU does, and so outlives the daemon. It has a
 * pidfd of that QEMU, and a listening SOCK_SEQPACKET socket through which each daemon finds it. */

#include "lib/os/os_child.h"

enum { VM_SIDECAR_FD_GUEST = 3, VM_SIDECAR_FD_LISTENER = 4 };

/* The folder's path may be longer than the address of a socket. */
struct vm_sidecar_socket {
    const char *folder, *name;
};

bool vm_sidecar_exists(struct vm_sidecar_socket at);
void vm_sidecar_unlink(struct vm_sidecar_socket at);
/* Returns errno, or 0. ENOENT and ECONNREFUSED mean that no sidecar runs. */
int vm_sidecar_connect(struct vm_sidecar_socket at, int *fd);
/* Replaces the socket with one that only we can open. Returns its descriptor, or -1. */
int vm_sidecar_listen(struct vm_sidecar_socket at, int type, struct ppn_failure *failure);

struct vm_sidecar {
    const char *program;
    const char *arguments[2];
    const struct os_child *guest;
    struct vm_sidecar_socket socket;
    struct os_child_config child; /* its user, and further descriptors */
};

/* Returns the pid, or 0 on failure. */
pid_t vm_sidecar_spawn(struct os_loop *loop, const struct vm_sidecar *sidecar,
                       struct ppn_failure *failure);
