// SPDX-License-Identifier: ISC
#pragma once

#include "cli/common/cli.h"

/* Prints the lines of `ppn show` about scrubs and damage, if there is anything to say. */
void cli_scrub_show(const struct cli *cli, const json_t *vm);
