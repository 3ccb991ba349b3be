// SPDX-License-Identifier: ISC
#pragma once

/* Encryption of the pool, for `ppn encryption` and for the commands that touch it. `state` is an
 * answer of GET /v1/encryption. */

#include "cli/common/cli.h"

/* NULL if the node does not tell it. Prints nothing. The caller releases it. */
json_t *cli_encryption_state(struct cli *cli);

/* Gives the pool its key, after the paper was typed back. If it has one, this only sets the default.
 * Says what came of it, and returns an exit code. */
int cli_encryption_on(struct cli *cli, bool by_default, bool new_paper);

/* This machine among its "nodes"; NULL while it is no member. */
const json_t *cli_encryption_self(const json_t *state);

/* The name of a member with a pool key that this machine has not taken, or NULL. */
const char *cli_encryption_other_key(const json_t *state);

/* Waits a little until this new member is judged, and says what keeps it from running encrypted VMs
 * or from helping. */
void cli_encryption_joined(struct cli *cli, const char *who);

void cli_encryption_print(const struct cli *cli, const json_t *state);
/* Only what the owner should do something about. */
void cli_encryption_warn(const json_t *state, FILE *out);
void cli_encryption_warn_of(const json_t *state, const json_t *node, FILE *out);

/* What the revocation of this node means for keys. `state` is from before it, and may be NULL. */
void cli_encryption_revoked(const json_t *state, const char *who, FILE *out);
