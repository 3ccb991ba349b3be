// SPDX-License-Identifier: ISC
#pragma once

/* Whether the pool could destroy a backup destination, and `ppn backups --extend-locks`. */

#include "cli/common/cli_print.h"
#include "cli/common/cli_task.h"

/* Prints the facts about a destination's "protection", if it has any. */
void cli_protection_print(const struct cli *cli, const json_t *protection);
/* A remark on a backup's lock, such as " (locked until 2030-01-31 12:00)", or "". */
void cli_protection_remark(const json_t *backup, char text[static CLI_CELL_MAX]);

/* `only` is a location, or "" for the pool's only bucket. Returns the exit code. */
int cli_extend_locks(struct cli *cli, const char *only, const struct cli_task *task,
                     const char *duration);
