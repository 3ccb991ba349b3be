// SPDX-License-Identifier: ISC
#pragma once

/* An entry that several keys must sign, while some signatures are still missing. It is a text file
 * that goes from one signer to the next. It holds the body and the signatures so far:
 *
 *     ppn-entry-1
 *     body HEX
 *     signed KEY SIGNATURE        one line for each signature
 *
 * The body names all keys that must sign. So nobody can leave one out or add one later. The author
 * signs last, so that the author's key can sign other entries until then. Nothing in the file is
 * secret. */

#include "pool/admission/author.h"
#include "pool/admission/entry.h"
#include "lib/base/error.h"

enum {
    PARTLY_SIGNED_TEXT_MAX =
        64 + 2 * ADMISSION_BODY_MAX +
        ADMISSION_SIGNATURES_MAX * (10 + 2 * (ADMISSION_KEY_SIZE + ADMISSION_SIGNATURE_SIZE))
};

struct partly_signed {
    struct admission_entry entry;
    uint32_t body_size, count;
    uint8_t body[ADMISSION_BODY_MAX];
    struct admission_key keys[ADMISSION_SIGNATURES_MAX];
    struct admission_signature signatures[ADMISSION_SIGNATURES_MAX]; /* one for each key */
};

/* Starts with a body that admission_make_body wrote. INVALID. */
enum ppn_error partly_signed_begin(struct partly_signed *partly, struct ppn_slice body) PPN_CHECK;

/* Checks every signature in the text. INVALID, SIGNATURE: with the cause. */
enum ppn_error partly_signed_read(struct ppn_slice text, struct partly_signed *partly,
                                  struct ppn_failure *failure) PPN_CHECK;
size_t partly_signed_write(const struct partly_signed *partly,
                           char text[static PARTLY_SIGNED_TEXT_MAX]);

/* UNAUTHORIZED: the entry does not name this key. CONFLICT: the key has signed already, or it is
 * the author's and others must sign first. */
enum ppn_error partly_signed_sign(struct partly_signed *partly, struct admission_keypair *pair,
                                  struct ppn_failure *failure) PPN_CHECK;

/* The key that must sign next, cosigners first. False: all have signed. */
bool partly_signed_next(const struct partly_signed *partly, struct admission_key *key);

/* The envelope of an entry that all have signed. */
void partly_signed_made(const struct partly_signed *partly, struct admission_made *made);
