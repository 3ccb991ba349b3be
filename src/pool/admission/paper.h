// SPDX-License-Identifier: ISC
#pragma once

/* A recovery key as twelve words on paper. They stand for 88 random bits and a checksum byte: one
 * word of words.h for each byte. Argon2id computes the key's seed from them. Every member knows the
 * hash of the key, and Argon2id makes it too slow to find the words by trying. The caller generates
 * the random bits. */

#include "pool/admission/crypto.h"
#include "pool/admission/words.h"
#include "lib/base/error.h"

enum {
    ADMISSION_PAPER_WORDS = 12,
    ADMISSION_PAPER_BITS = 88,
    ADMISSION_PAPER_TEXT = ADMISSION_PAPER_WORDS * (ADMISSION_WORD_MAX + 1) + 8
};

/* The printf format of the text that shows the words to the user. */
#define ADMISSION_PAPER_NOTE                                                                       \
    "\nThe recovery phrase of the new pool. Write it down now; it is shown only once:\n\n"         \
    "%s\n\n"                                                                                       \
    "If the admin key is lost or stolen, enter these words in \"ppn recover\".\n"                  \
    "Anyone who has these words controls the pool.\n\n"

/* The words as the user sees them: two lines of six, each after four spaces. Both arguments are
 * secret: wipe them. */
void admission_paper_text(const uint8_t bits[static ADMISSION_PAPER_BITS / 8],
                          char text[static ADMISSION_PAPER_TEXT]);

/* How many words the user has typed. */
uint32_t admission_paper_count(const char *typed);

/* Reads the words. Capital letters make no difference, and any other characters may separate the
 * words. INVALID: names the word that is not in the list, or says that the words do not fit
 * together; NO_MEMORY. Takes as long as Argon2id does, about 0.2 s. */
enum ppn_error admission_paper_key(const char *typed, struct admission_keypair *pair,
                                   struct ppn_failure *failure) PPN_CHECK;
