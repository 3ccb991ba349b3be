// SPDX-License-Identifier: ISC
#pragma once

#include "cli/common/cli_advice.h"

/* Words the text and the fix of a problem, an alarm or a finding for this machine's reader. */
void cli_problem_words(struct cli *cli, const json_t *problem, char text[static CLI_ADVISED_MAX],
                       char fix[static CLI_ADVISED_MAX]);
