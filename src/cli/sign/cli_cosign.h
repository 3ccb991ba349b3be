// SPDX-License-Identifier: ISC
#pragma once

/* Log entries that need the keys of several machines. A file goes from signer to signer. */

#include "cli/sign/cli_signer.h"
#include "pool/admission/admin/partly_signed.h"

enum { CLI_COSIGN_NAME_MAX = 128 };

/* Writes the entry to a file in the current directory, for cosigners on other machines. Returns
 * CLI_TIMEOUT on success, because the entry is not in the log yet. */
int cli_cosign_begin(struct cli *cli, struct cli_admin *admin, struct admission_entry *entry);

/* Writes the file, and says who signs next. Returns the same exit codes. */
int cli_cosign_pass_on(const struct cli *cli, const struct admission *log,
                       const struct partly_signed *partly, const char *path);

/* "NAME (FINGERPRINT)" of an admin key. */
void cli_cosign_name(const struct admission *log, const struct admission_key *key,
                     char text[static CLI_COSIGN_NAME_MAX]);
