// SPDX-License-Identifier: ISC
#pragma once

/* Checks that a VM gives a Compose project what it needs to start: enough CPUs, and access to the
 * servers that it names. It opens no access, because a Compose file may come from a stranger. */

#include "cli/app/up_source.h"

enum up_reach {
    UP_REACH_OPEN,
    UP_REACH_UNKNOWN, /* it depends on the address that a name has */
    UP_REACH_CLOSED
};

/* `vm` is a listed VM, or the request for a new one. Unless the server is open, `why` gets the
 * cause and the solution. Nothing is looked up. */
enum up_reach up_needs_reach(const struct app_compose_server *server, const json_t *vm,
                             struct ppn_failure *why);

/* `options` is the request for a new VM, and `vm` is NULL unless the VM exists. Prints any error or
 * warning, and returns an exit code. */
int up_needs_check(struct cli *cli, const struct up_source *source, const json_t *options,
                   const json_t *vm);
