// SPDX-License-Identifier: ISC
#pragma once

/* The subcommands of `ppn vpn` for office PCs. The functions return an exit code. */

#include "cli/common/cli.h"

/* Stores the value of --ports in cli->body. */
int cli_pcs_take_ports(const struct cli_arg *arg);

/* Runs the subcommand in cli->args. `address` is the value of --address, or NULL. */
int cli_pcs_run(struct cli *cli, const char *address);

/* Prints the PCs after a blank line, or nothing if there are none or the node cannot list them. */
void cli_pcs_append(struct cli *cli);
