// SPDX-License-Identifier: ISC
#pragma once

/* Keeps other users of the machine from binding the ports of this node, also while the daemon
 * does not run. */

#include "node/pool/options.h"
#include "lib/os/os_port_guard.h"

/* Writes the ranges of unprivileged ports that the daemon and its children bind. Returns their
 * number. */
uint32_t node_ports_guarded(const struct node_options *options,
                            struct os_port_range ranges[static OS_PORT_RANGES_MAX]);
/* Runs --guard-ports or --free-ports and returns the exit code. The service ppn-ports runs
 * --guard-ports before any user can start a program, and before each start of the daemon. */
int node_ports_command(const struct node_options *options);
