// SPDX-License-Identifier: ISC
#pragma once

/* Keeps other users of the machine from binding the ports of this node, also while the daemon
 * does not run. */

#include "node/pool/options.h"
#include "os/os_port_guard.h"

/* Those that the daemon and its children take and that every user could take, too. */
uint32_t node_ports_guarded(const struct node_options *options,
                            struct os_port_range ranges[static OS_PORT_RANGES_MAX]);
/* --guard-ports and --free-ports: the service ppn-ports runs the first before any user of the
 * machine can do anything, and before each start of the daemon. The exit code. */
int node_ports_command(const struct node_options *options);
