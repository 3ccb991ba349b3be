// SPDX-License-Identifier: ISC
#pragma once

/* The admission authority inside a VM. It has one admin key, which never leaves the VM, and one
 * operator. It signs an entry only if the operator has signed it first. The host and the members
 * that forward its text lines can delay or drop them, but can do nothing else. This is a pure core:
 * lines go in and lines come out. The shell must write the state to the disk before it sends an
 * answer.
 *
 * The authority must not run twice, for example from a copied disk. Two rules enforce that. It
 * signs only one entry with each number. And after every start it first signs a seal. If an old
 * copy of the disk starts, its number is behind the log, and the log refuses the entry. If two
 * copies run at the same time, they make two seals with one number, and the fold ignores both.
 *
 *     TAG hello                    TAG is KEY NETWORK OPERATOR SEQ SEALED LAST
 *     TAG own NETWORK OPERATOR     the same answer; works only once
 *     TAG sign BODY SIGNATURE      TAG signed ENVELOPE
 *                                  TAG refused WORDS
 *
 * Bytes are in lower-case hexadecimal. TAG is 1 to 16 characters, and the answer repeats it. LAST
 * is the newest envelope, or "-". A command needs it if it was interrupted before that entry was in
 * the log. */

#include <stdbool.h>
#include <stdint.h>

#include "pool/admission/entry.h"

enum {
    AUTHORITY_LINE_MAX = 2 * ADMISSION_ENVELOPE_MAX + 512,
    AUTHORITY_TAG_MAX = 16,
    AUTHORITY_STATE_MAX = ADMISSION_ENVELOPE_MAX + 256
};

struct authority {
    uint8_t seed[ADMISSION_SEED_SIZE];
    struct admission_keypair pair;
    bool owned;
    struct ppn_hash network;
    struct admission_key operator_key;
    uint64_t seq; /* of the newest entry signed */
    struct ppn_hash last;
    uint64_t seal;
    bool sealed; /* it has signed a seal since this start; not stored */
    /* the VM has a network card, which is forbidden: the authority refuses every request */
    bool closed;
    uint32_t envelope_size;
    uint8_t envelope[ADMISSION_ENVELOPE_MAX];
};

/* Starts an authority with a new key. */
void authority_init(struct authority *authority, const uint8_t seed[static ADMISSION_SEED_SIZE]);

/* CORRUPT: the stored state is damaged. */
enum ppn_error authority_load(struct authority *authority, struct ppn_slice state) PPN_CHECK;
void authority_save(const struct authority *authority, struct ppn_writer *state);

/* The bytes that the operator signs. They ask this authority to sign the body with this id. */
enum { AUTHORITY_TRANSCRIPT = 14 + ADMISSION_KEY_SIZE + PPN_HASH_SIZE };
struct ppn_slice authority_transcript(const struct admission_key *authority,
                                      const struct ppn_hash *id,
                                      uint8_t buffer[static AUTHORITY_TRANSCRIPT]);

/* Answers one line, given without its newline. The answer ends with a newline and a NUL; it is
 * empty if the line is not a request. Returns true if the state has changed. Then write the state
 * to the disk before you send the answer. */
bool authority_answer(struct authority *authority, const char *line,
                      char answer[static AUTHORITY_LINE_MAX]);
