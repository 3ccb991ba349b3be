// SPDX-License-Identifier: ISC
#pragma once

/* Evaluates what a machine is running, from a quote of its TPM (docs/internals/sealing.md).
 * Pure. */

#include "lib/base/id.h"
#include "lib/base/slice.h"

#define ATTEST_PCRS "sha256:0,2,4,12,13,15" /* what a quote covers, as tpm2_quote names it */

enum {
    ATTEST_NUMBER_SIZE = 32, /* the size of a number in NIST P-256 */
    ATTEST_QUOTE_MAX = 320,
    ATTEST_EVENTS_MAX = 24,
    ATTEST_MACHINES_MAX = 16,
    ATTEST_RELEASES_MAX = 8,
    ATTEST_DEVICES_MAX = 8
};

/* The public half of the key with which a TPM signs quotes: X and Y. */
struct attest_key {
    uint8_t bytes[2 * ATTEST_NUMBER_SIZE];
};

struct attest_signature {
    uint8_t r[ATTEST_NUMBER_SIZE], s[ATTEST_NUMBER_SIZE];
};

/* What a machine reports about its boot. */
struct attest_boot {
    struct attest_key key;
    struct ppn_hash firmware, option_roms;    /* PCRs 0 and 2 */
    struct ppn_hash command_line, extensions; /* PCRs 12 and 13 */
    struct ppn_hash state;                    /* PCR 15: which volume is mounted as /var */
    uint32_t event_count;
    struct ppn_hash events[ATTEST_EVENTS_MAX]; /* the event log of PCR 4: each program that ran */
};

struct attest_evidence {
    struct attest_boot boot;
    uint32_t quote_size;
    uint8_t quote[ATTEST_QUOTE_MAX]; /* a TPMT_SIGNATURE, and the TPMS_ATTEST that it signs */
};

/* A machine as it was when the owner sealed it. */
struct attest_pin {
    struct ppn_node_id node;
    struct attest_key key;
    struct ppn_hash firmware, option_roms;
    struct ppn_hash loader; /* PCR 4 just before the release was started */
    struct ppn_hash state;
};

struct attest_release {
    struct ppn_hash file;        /* the SHA-256 of ppn-os.release */
    struct ppn_hash uki, kernel; /* as the firmware measures them */
};

/* What the owner trusts. */
struct attest_policy {
    uint32_t pin_count, release_count, device_count;
    struct attest_pin pins[ATTEST_MACHINES_MAX];
    struct attest_release releases[ATTEST_RELEASES_MAX];
    struct ppn_hash devices[ATTEST_DEVICES_MAX]; /* the ids of their entries in the log */
};

/* The verdict is the first one that applies. So OTHER_FIRMWARE and OTHER_OPTION_ROMS mean that
 * everything listed before them is correct. */
enum attest_verdict {
    ATTEST_UNPINNED,
    ATTEST_NO_QUOTE,
    ATTEST_BAD_QUOTE, /* malformed, not signed by the key, or from another boot */
    ATTEST_OLD_QUOTE, /* the quote was made for another exchange */
    ATTEST_OTHER_TPM,
    ATTEST_COMMAND_LINE, /* the loader has added to the release's settings */
    ATTEST_OTHER_SYSTEM, /* root, kernel or initrd are not from an approved release */
    ATTEST_OTHER_STATE,  /* the state volume differs; whoever wrote its files could become root */
    ATTEST_OTHER_LOADER,
    ATTEST_OTHER_FIRMWARE,
    ATTEST_OTHER_OPTION_ROMS,
    ATTEST_GOOD
};

/* ---- quote.c ---- */

struct attest_quote {
    struct attest_signature signature;
    struct ppn_slice message; /* what is signed; borrowed */
    struct ppn_hash nonce, pcr_digest;
};

/* Accepts only a quote of ATTEST_PCRS with a nonce of 32 bytes, signed by ECDSA with SHA-256. */
bool attest_quote_parse(struct ppn_slice bytes, struct attest_quote *quote);

typedef bool attest_verify_fn(const struct attest_key *key, struct ppn_slice message,
                              const struct attest_signature *signature);

/* Whether the TPM with the key of evidence->boot vouches for that boot. The caller compares *nonce
 * with the expected nonce. */
bool attest_verify(const struct attest_evidence *evidence, attest_verify_fn *verify,
                   struct ppn_hash *nonce);

/* Whether the machine booted without its state volume, because its disk is locked. */
bool attest_is_locked(const struct attest_boot *boot);

/* Returns the value of a PCR after these events. */
struct ppn_hash attest_replay(const struct ppn_hash *events, uint32_t count);

/* ---- policy.c ---- */

/* Call it only for a boot that the machine's TPM has vouched for. */
enum attest_verdict attest_evaluate(const struct attest_policy *policy,
                                    const struct ppn_node_id *node, const struct attest_boot *boot);

/* These two return NULL if the policy has no such entry. */
const struct attest_pin *attest_pin_of(const struct attest_policy *policy,
                                       const struct ppn_node_id *node);
const struct attest_release *attest_release_of(const struct attest_policy *policy,
                                               const struct attest_boot *boot);

/* Adds a release, unless the policy already has it. Returns FULL if the list of releases is
 * full. */
enum ppn_error attest_approve(struct attest_policy *policy,
                              const struct attest_release *release) PPN_CHECK;
/* Pins a machine as it has booted, replacing any earlier pin of this node or this TPM. Returns
 * UNSUPPORTED if it did not boot an approved release with that release's own settings, and FULL if
 * the list of pins is full. */
enum ppn_error attest_pin(struct attest_policy *policy, const struct ppn_node_id *node,
                          const struct attest_boot *boot) PPN_CHECK;
void attest_unpin(struct attest_policy *policy, const struct ppn_node_id *node);

struct ppn_hash attest_policy_digest(const struct attest_policy *policy);
