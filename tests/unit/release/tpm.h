// SPDX-License-Identifier: ISC
#pragma once

/* A machine's boot and its TPM. Quotes have the real layout, but a hash stands in for the signature. */

#include "lib/attest/attest.h"

enum part {
    PART_TPM,
    PART_FIRMWARE,
    PART_OPTION_ROMS,
    PART_LOADER,
    PART_STATE,
    PART_RELEASE,
    PART_KERNEL, /* this and the following ones are 0 in a release as it was built */
    PART_COMMAND_LINE,
    PART_EXTENSIONS,
    PARTS
};

struct software {
    uint8_t parts[PARTS]; /* which one of its kind each is */
    bool secure_boot;
};

/* How a changed system tries to back its claim that it is `claims`. */
enum lie {
    LIE_NONE,
    LIE_TRUE_QUOTE, /* with a quote of what really runs */
    LIE_OTHER_KEY,  /* with a quote that it has signed itself */
    LIE_OLD_QUOTE,  /* with the last quote of the system that it claims to be */
    LIE_OTHER_PCRS, /* with a quote of PCRs that it may reset */
    LIE_OWN_TEXT,   /* with a text of its own, which the TPM signs if it lacks the magic number */
    LIES
};

struct tpm {
    struct software runs, claims;
    enum lie lie;
    bool fails;
    uint32_t delay_ms;
    size_t quote_size;
    uint8_t quote[ATTEST_QUOTE_MAX];
};

struct attest_release tpm_release(uint8_t number);
struct attest_boot tpm_boot(const struct software *software);
struct attest_boot tpm_claim(const struct tpm *tpm);
/* Valid until the next call. Empty if the TPM fails. */
struct ppn_slice tpm_quote(struct tpm *tpm, const struct ppn_hash *nonce);
attest_verify_fn tpm_verify;

/* What attest_evaluate should decide, but from what really runs. */
bool tpm_fits(const struct attest_policy *policy, const struct ppn_node_id *node,
              const struct software *software);
