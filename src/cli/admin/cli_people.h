// SPDX-License-Identifier: ISC
#pragma once

/* Finds people and teams in the lists of GET /v1/people. `who` is a name or an id. */

#include "cli/common/cli.h"

/* Returns NULL if nobody matches, or if two people have this name. */
const json_t *cli_person_in(const json_t *people, const char *who);
/* Fetches the person from the node; the caller releases the result. On failure it prints the error,
 * sets *code to the exit code and returns NULL. */
json_t *cli_person_find(struct cli *cli, const char *who, int *code);
/* Fetches one list that has the people and the teams. Fails like cli_person_find. */
json_t *cli_people_and_teams(struct cli *cli, int *code);
/* Writes the API path of a person or a team from those lists. */
void cli_person_target(const json_t *person, char target[static API_TARGET_MAX]);
bool cli_person_is_team(const json_t *person);
/* Returns the person's ID in the form that the log uses, or 0 if `person` is NULL. */
uint64_t cli_person_id(const json_t *person);

/* Cuts the first name off a list, like strsep(). A name such as "Berg, Anna" contains the separator
 * itself, so the longest name among `people` wins. */
char *cli_person_next(const json_t *people, char **list, char separator);
