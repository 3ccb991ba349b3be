// SPDX-License-Identifier: ISC
#pragma once

/* The subcommands of ppn folder that search the change log and exempt a login from the mass-change
 * alarm (docs/reference/rollback.md). Both functions return an exit code. */

#include "cli/common/cli.h"

#define FOLDER_LOG_VERBS "log exempt unexempt"

extern const struct cli_option folder_log_options[];

/* Checks that these options are valid for the given subcommand of ppn folder. */
int folder_log_check(struct cli *cli);
int folder_log_run(struct cli *cli, const char *vm, const json_t *status);
