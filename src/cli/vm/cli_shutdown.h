// SPDX-License-Identifier: ISC
#pragma once

/* Waiting for a guest that shuts down. Only routes that every version has are used, so the VM may
 * be on any node. Errors are not printed: the caller's next request meets and reports them. */

#include "cli/common/cli.h"

/* Asks the guest to shut down, and returns when it is off. vm: its name or id.
 * False: it is still stopping after the longest usual time, because it was given a longer one. */
bool cli_shut_down(struct cli *cli, const char *vm);

/* Asks the guest to shut down, and does not wait. A VM that is off or stopping already is no error.
 * Returns an exit code. This one prints its error, because a start that follows would succeed for
 * a VM that still runs. */
int cli_ask_to_stop(struct cli *cli, const char *vm);

/* Asks for a start, again and again while the VM is still stopping. */
void cli_start_when_off(struct cli *cli, const char *vm);
