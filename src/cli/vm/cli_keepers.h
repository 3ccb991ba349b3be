// SPDX-License-Identifier: ISC
#pragma once

/* What people read about --restart-elsewhere. Each does nothing for a VM without it. */

#include "cli/common/cli_print.h"

/* A line of `ppn show` and `ppn protect`. */
void cli_keepers_show(const struct cli *cli, const json_t *vm);
/* Gives a VM with a current copy some seconds to get its keepers. *vm: as it is listed then. */
void cli_keepers_wait(struct cli *cli, json_t **vm);
/* For a VM that has just been made. */
void cli_keepers_tell_new(struct cli *cli, const json_t *vm);
