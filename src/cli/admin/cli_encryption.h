// SPDX-License-Identifier: ISC
#pragma once

/* The pool's encryption, for `ppn encryption` and related commands. `state` is the response to GET
 * /v1/encryption. */

#include "cli/common/cli.h"
#include "pool/admission/entry.h"

/* Creates the pool key from the recovery phrase, which the user types. If the pool has a key
 * already, this only sets the default for new VMs. Prints the result, and returns an exit code. */
int cli_encryption_on(struct cli *cli, bool by_default, bool new_phrase);

/* Switches encryption on after a yes. New VMs are encrypted only once no machine has unencrypted swap,
 * because such a machine would neither run nor replicate them. */
int cli_encryption_accept(struct cli *cli, bool new_phrase);

/* Shows a new recovery phrase, and gives the pool the keys derived from it. Returns an exit
 * code. */
int cli_encryption_rotate(struct cli *cli, bool yes);

/* Polls until `settled` is true or the time is up. Takes ownership of `state`, and returns the
 * latest state. */
json_t *cli_encryption_await(struct cli *cli, json_t *state,
                             bool (*settled)(const json_t *state, const char *who),
                             const char *who);
/* Reads the hashes of the currently valid recovery keys from the log. Returns an exit code. */
int cli_encryption_recovery_hashes(struct cli *cli,
                                   struct ppn_hash hashes[static ADMISSION_RECOVERY_MAX],
                                   uint32_t *count);

/* Returns this machine's entry in the state's "nodes", or NULL if it is not a member yet. */
const json_t *cli_encryption_self(const json_t *state);

/* Returns the name of a member whose pool key this machine has not accepted, or NULL. */
const char *cli_encryption_other_key(const json_t *state);

/* Waits briefly until the pool knows how the new member `who` gets its keys. Then warns if that
 * member cannot run encrypted VMs, or cannot help other machines to unlock theirs. */
void cli_encryption_joined(struct cli *cli, const char *who);

void cli_encryption_print(const struct cli *cli, const json_t *state);
/* Prints what still depends on the keys from before a rotation. */
void cli_encryption_print_rotation(const struct cli *cli, const json_t *state);
/* Prints only those parts of the state that the owner should act on. */
void cli_encryption_warn(const struct cli *cli, const json_t *state, FILE *out);
void cli_encryption_warn_of(const struct cli *cli, const json_t *state, const json_t *node,
                            FILE *out);

/* Explains how revoking `who` affects the keys. `state` is from before the revocation, and may be
 * NULL. */
void cli_encryption_revoked(const struct cli *cli, const json_t *state, const char *who, FILE *out);
