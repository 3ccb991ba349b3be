// SPDX-License-Identifier: ISC
#pragma once

/* The messages that ppn setup prints when it has finished. */

#include "cli/common/cli.h"
#include "lib/base/slice.h"

/* Waits a moment for the node to become a member, then shows its status and what to do next. `file`
 * is the text of its settings. */
void setup_next_steps(struct cli *cli, struct ppn_slice file);

/* Says what to do next on a machine that has no pool yet. */
void setup_first_steps(const struct cli *cli);

/* Returns the stream for messages to the user. With --json, standard output has only the status. */
FILE *setup_out(const struct cli *cli);
