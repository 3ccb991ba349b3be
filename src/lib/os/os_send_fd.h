// SPDX-License-Identifier: ISC
#pragma once

#include <sys/types.h>

#include "lib/base/slice.h"

/* Like send on a UNIX socket, but it never blocks, and passes `fd` along unless that is -1. */
ssize_t os_send_fd(int socket_fd, struct ppn_slice bytes, int fd);
