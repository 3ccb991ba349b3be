// SPDX-License-Identifier: ISC
#pragma once

/* The file in which `ppn backup` creates the SSH key for a destination, before the pool has it. */

#include <limits.h>

#include "cli/common/cli.h"

void cli_backup_key_path(char path[static PATH_MAX]);
/* Erases the file if the pool uses encryption and has stored that key, and tells the pool so.
 * ppn-node cannot do this, because it does not see the home folders. */
void cli_backup_key_erase(struct cli *cli);
