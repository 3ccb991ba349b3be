// SPDX-License-Identifier: ISC
#pragma once

/* Reserves ports for root and one other user, similar to the ports below 1024. Nobody else can bind
 * them, and no outgoing connection gets them by chance. A small BPF program in the root cgroup
 * checks each bind. It needs no process, so it also works while the daemon is not running, until
 * the next reboot. */

#include <stdint.h>
#include <sys/types.h>

#include "lib/base/error.h"

enum { OS_PORT_RANGES_MAX = 8 };

struct os_port_range {
    uint16_t first, last; /* TCP and UDP */
};

/* Replaces the ranges of an earlier call; count 0 frees all ports. It affects only this process's
 * network namespace, not containers with their own network. Needs root, else PERMISSION.
 * UNSUPPORTED: the kernel cannot run such programs. */
enum ppn_error os_port_guard(const struct os_port_range *ranges, uint32_t count, uid_t user,
                             struct ppn_failure *failure) PPN_CHECK;
