// SPDX-License-Identifier: ISC
#pragma once

/* Making and binding sockets, for the files of src/lib/os only. */

#include <stdbool.h>
#include <sys/socket.h>
#include <sys/types.h>

#include "lib/base/error.h"
#include "lib/model/facts.h"

struct os_socket_config {
    int type; /* SOCK_STREAM or SOCK_DGRAM */
    const struct ppn_endpoint *bind;
    const struct ppn_endpoint *peer; /* decides the family when bind is any address; may be NULL */
    const char *interface;
    bool freebind;
    bool reuse;
    bool bind_skip_any; /* do not bind an all-zero endpoint at all (outgoing connections) */
};

/* Opens a non-blocking, close-on-exec socket. For the wildcard address it is a dual-stack IPv6
 * socket, or an IPv4 socket if the kernel has no IPv6. */
enum ppn_error os_socket_open(const struct os_socket_config *config, int *fd, int *family,
                              struct ppn_failure *failure) PPN_CHECK;
/* Finds the user whose program uses the port. False: none was found. */
bool os_socket_user(int type, const struct ppn_endpoint *bind, uid_t *user);
/* Returns EXISTS. The failure names that user and the next step. */
enum ppn_error os_socket_taken(int type, const struct ppn_endpoint *bind,
                               struct ppn_failure *failure);
enum ppn_error os_socket_local(int fd, struct ppn_endpoint *endpoint) PPN_CHECK;
/* Succeeds if a process accepts connections on this Unix socket, and returns REFUSED if none does. It
 * does not block. */
enum ppn_error os_probe_unix(const char *path, struct ppn_failure *failure) PPN_CHECK;
