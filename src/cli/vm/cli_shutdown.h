// SPDX-License-Identifier: ISC
#pragma once

/* Waits for a guest that shuts down. A wait ends after the longest default grace time, even if the
 * guest was given more time. `vm` is its name or id. */

#include "cli/common/cli.h"

/* Returns false if the VM is still stopping when the wait ends. */
bool cli_wait_until_off(struct cli *cli, const char *vm);

/* Sends the request `body`, which may be NULL, and waits for as long as its grace time allows.
 * Returns an exit code, and the node's last answer. */
int cli_stop_and_wait(struct cli *cli, const char *vm, json_t *body, json_t **answer);

/* Starts the VM once it is no longer stopping. The result is that of cli_simple. */
int cli_start_when_off(struct cli *cli, const char *vm, json_t **answer);
