// SPDX-License-Identifier: ISC
#pragma once

#include "cli/common/cli.h"

/* Prints the lines of ppn show that have the notes of this VM, if this node can read them. */
void cli_notes_show(struct cli *cli, const json_t *vm);
