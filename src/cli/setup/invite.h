// SPDX-License-Identifier: ISC
#pragma once

/* The invite for one enrolled machine. It is kept in /run until it is used, so that a repeated
 * command reuses it. */

#include "cli/sign/cli_admin.h"
#include "pool/admission/token.h"

enum { ENROLL_INVITE_TTL_S = 900 };

/* Gets the open invite for `machine`, or creates a new invite. An open invite with other
 * permissions is closed first. `own`: it also works outside the office. Returns an exit code. */
int enroll_invite(struct cli *cli, const struct cli_keys *keys, const char *machine,
                  uint32_t rights, bool own, struct admission_token *token);

/* Closes the invite for `machine` if it is still open, and forgets it. Returns an exit code. */
int enroll_invite_end(struct cli *cli, const struct cli_keys *keys, const char *machine);
