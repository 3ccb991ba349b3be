// SPDX-License-Identifier: ISC
#pragma once

/* Six words that two people compare by telephone before a machine is admitted. They stand for 48
 * bits of H("ppn-words-1" || network || node id || WireGuard key): one of 256 words for each byte.
 * An attacker who wants the same six words for his own machine must try 2^47 key pairs on average.
 * If he may match any of N waiting requests, he needs 1/N of the tries. */

#include <stdint.h>

#include "pool/admission/crypto.h"
#include "pool/admission/entry.h"
#include "lib/base/id.h"

enum {
    ADMISSION_WORDS = 6,
    ADMISSION_WORD_MAX = 6,
    ADMISSION_WORDS_TEXT = ADMISSION_WORDS * (ADMISSION_WORD_MAX + 1) /* with spaces and NUL */
};

void admission_words(const struct admission_crypto *crypto, const struct ppn_hash *network,
                     const struct ppn_node_id *node,
                     const uint8_t wg_key[static ADMISSION_WG_KEY_SIZE],
                     char text[static ADMISSION_WORDS_TEXT]);

/* The same for a network. A joiner without a token compares these words before it trusts a seed. */
void admission_network_words(const struct admission_crypto *crypto, const struct ppn_hash *network,
                             char text[static ADMISSION_WORDS_TEXT]);

/* The word for a byte: 3 to 6 lower-case letters. All words are different. */
const char *admission_word(uint8_t byte);
