// SPDX-License-Identifier: ISC
#pragma once

/* Connections that a proxy on this machine passes on. Each begins with the address of its client
 * (PROXY protocol, version 2). Anybody who can connect can claim any address. */

#include "lib/os/os_loop.h"
#include "lib/os/os_stream.h"

/* Takes ownership of an accepted socket and reads the PROXY header. Then it calls `done` once with
 * the client's address. The descriptor is -1 if the connection ended or has no valid header. */
void os_proxied_accept(struct os_loop *loop, int fd, os_accept_fn *done, void *context);
