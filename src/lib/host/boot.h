// SPDX-License-Identifier: ISC
#pragma once

/* What the TPM has measured of this boot, as PPN OS writes it into its file `boot`. */

#include "lib/attest/attest.h"
#include "lib/host/facts.h"

enum { HOST_TPM_NAME_MAX = 255 };

struct host_boot {
    enum ppn_sealable sealable; /* the other fields are set only with PPN_SEALABLE_YES */
    struct attest_boot measured;
    char tcti[HOST_TPM_NAME_MAX + 1], context[HOST_TPM_NAME_MAX + 1]; /* for tpm2_quote */
};

/* Parses lines of KEY=VALUE. The keys are either `obstacle`, or `tcti`, `context`, `key`, `pcr0`,
 * `pcr2`, `pcr12`, `pcr13`, `pcr15` and one `event` for each digest in the event log of PCR 4.
 * Malformed text counts as having no TPM. */
void host_boot_parse(struct ppn_slice text, struct host_boot *boot);

/* `folder` is the result of host_os_folder. */
void host_boot_read(const char *folder, struct host_boot *boot);

/* The command that prints a quote for attest_quote_parse. It borrows from `boot`. */
struct host_quote_command {
    char nonce[PPN_HEX_MAX];
    const char *argv[16];
};
void host_quote_command(const struct host_boot *boot, const struct ppn_hash *nonce,
                        struct host_quote_command *command);
