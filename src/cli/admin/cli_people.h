// SPDX-License-Identifier: ISC
#pragma once

/* Finds people in the list of GET /v1/people. `who` is a name or an id. */

#include "cli/common/cli.h"

/* NULL: there is none, or two have this name. */
const json_t *cli_person_in(const json_t *people, const char *who);
/* Asks the node; the caller releases the result. NULL: it printed why, and *code is the exit code. */
json_t *cli_person_find(struct cli *cli, const char *who, int *code);
/* As the log has it. 0 for NULL. */
uint64_t cli_person_id(const json_t *person);

/* Cuts the first name off a list, like strsep(). A name such as "Berg, Anna" contains the separator
 * itself, so the longest name among `people` wins. */
char *cli_person_next(const json_t *people, char **list, char separator);
