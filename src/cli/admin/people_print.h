// SPDX-License-Identifier: ISC
#pragma once

/* Prints people and teams, as GET /v1/people lists them. */

#include "cli/common/cli.h"

void cli_print_people(const struct cli *cli, const json_t *people);
void cli_print_teams(const struct cli *cli, const json_t *teams);

/* Prints all that the person can open, and why. It asks each of their shared-folder apps for its
 * folders, and fails if one does not answer. Returns an exit code. */
int cli_print_access(struct cli *cli, const json_t *person);

/* The permission that applies to a person in an entry of an app's status: the app's override, or
 * else the higher of the person's and everyone's. */
const char *cli_permission_of(const json_t *entry, const char *person);
