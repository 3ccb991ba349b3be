// SPDX-License-Identifier: ISC
#pragma once

/* What ppn top shows. */

#include "cli/common/cli.h"

/* The answer of GET /v1/figures, as two tables. The busiest VMs come first. */
void cli_top_latest(const struct cli *cli, const json_t *answer, FILE *out);

/* Prints the day of a machine or VM, with one sparkline for each metric, in `width` columns.
 * Without `unicode` the lines are ASCII. */
void cli_top_day(const struct cli *cli, const json_t *answer, size_t width, bool unicode,
                 FILE *out);
