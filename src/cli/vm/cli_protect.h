// SPDX-License-Identifier: ISC
#pragma once

/* The options and the output that concern a VM's replica, shared by several commands. */

#include "cli/common/cli_print.h"

enum {
    CLI_PROTECT_OFF = 4 * CLI_LONG, /* above the options of the table of fields */
    CLI_PROTECT_ON,
    CLI_PROTECT_ANYWHERE,
    CLI_PROTECT_EVERY,
    CLI_PROTECT_RENTED,
    CLI_PROTECT_NO_RENTED,
    CLI_PROTECT_RESTART,
    CLI_PROTECT_NO_RESTART
};

/* Puts one of these options, with its optarg, into a request. Returns the exit code. */
int cli_protect_take(struct cli *cli, int letter, json_t *body);

void cli_protect_cell(struct cli_table *table, const json_t *vm);
void cli_protect_show(const struct cli *cli, const json_t *vm);
/* After ppn run: says so if the VM has no replica, and why. */
void cli_protect_tell_new(struct cli *cli, const json_t *request, const json_t *vm);
/* ", about 3h left" while a first copy is on its way, or "" if that is not known. */
void cli_protect_time_left(const json_t *vm, char text[static CLI_TEXT_MAX]);
