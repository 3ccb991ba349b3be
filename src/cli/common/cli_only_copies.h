// SPDX-License-Identifier: ISC
#pragma once

/* Shows the daemon's list of what exists only on one machine (GET /v1/what-if/NODE). */

#include "cli/common/cli.h"

/* Returns that answer, or NULL if the daemon does not give it. */
json_t *cli_only_copies_fetch(struct cli *cli, const char *who);

/* Prints the list in `answer`, except what belongs to the VMs whose IDs are in the array `moving`,
 * which may be NULL. Returns the number of items printed. */
size_t cli_only_copies_print(const struct cli *cli, FILE *out, const json_t *answer,
                             const json_t *moving);

/* Prints the list on standard error, or says that it is not known. Call it before a member is
 * revoked or replaced. Returns whether it has printed any item. */
bool cli_warn_of_only_copies(struct cli *cli, const char *who);
