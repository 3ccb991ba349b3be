// SPDX-License-Identifier: ISC
#pragma once

#include "cli/common/cli.h"

/* Prints whether the pool can lose any one machine, or nothing if the daemon cannot tell. */
void cli_what_if_sentence(struct cli *cli);
