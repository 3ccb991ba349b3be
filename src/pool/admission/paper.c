// SPDX-License-Identifier: ISC
#include "pool/admission/paper.h"

#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/assert.h"

enum { BYTES = ADMISSION_PAPER_BITS / 8, PASSES = 3, MEMORY_BYTES = 64 << 20 };

_Static_assert(BYTES + 1 == ADMISSION_PAPER_WORDS,
               "a word for each byte, and one that checks them");

static uint8_t check_byte(const uint8_t bits[static BYTES])
{
    const struct admission_crypto *crypto = admission_crypto_sodium();
    return crypto->hash(crypto->ctx, ppn_slice("ppn-paper-1", 11), ppn_slice(bits, BYTES)).bytes[0];
}

void admission_paper_text(const uint8_t bits[static BYTES], char text[static ADMISSION_PAPER_TEXT])
{
    size_t at = 0;
    for (uint32_t i = 0; i < ADMISSION_PAPER_WORDS; i++) {
        const char *word = admission_word(i < BYTES ? bits[i] : check_byte(bits));
        const char *before = i == 0 ? "    " : i == ADMISSION_PAPER_WORDS / 2 ? "\n    " : " ";
        at += (size_t)snprintf(text + at, ADMISSION_PAPER_TEXT - at, "%s%s", before, word);
        PPN_ASSERT(at < ADMISSION_PAPER_TEXT);
    }
}

/* The next word in small letters, cut at the size of the longest; false when there is none. */
static bool next_word(const char **typed, char word[static ADMISSION_WORD_MAX + 2])
{
    size_t length = 0;
    for (;; (*typed)++) {
        char letter = (char)(**typed | 0x20);
        if (letter >= 'a' && letter <= 'z') {
            if (length <= ADMISSION_WORD_MAX)
                word[length++] = letter;
        } else if (length > 0 || **typed == '\0') {
            break;
        }
    }
    word[length] = '\0';
    return length > 0;
}

uint32_t admission_paper_count(const char *typed)
{
    char word[ADMISSION_WORD_MAX + 2];
    uint32_t count = 0;
    while (next_word(&typed, word))
        count++;
    sodium_memzero(word, sizeof word);
    return count;
}

static bool find_word(const char *word, uint8_t *byte)
{
    for (uint32_t i = 0; i < 256; i++) {
        if (strcmp(admission_word((uint8_t)i), word) == 0) {
            *byte = (uint8_t)i;
            return true;
        }
    }
    return false;
}

static enum ppn_error read_words(const char *typed, uint8_t bytes[static ADMISSION_PAPER_WORDS],
                                 struct ppn_failure *failure)
{
    char word[ADMISSION_WORD_MAX + 2];
    uint32_t count = 0;
    while (next_word(&typed, word)) {
        if (count < ADMISSION_PAPER_WORDS && !find_word(word, &bytes[count])) {
            enum ppn_error error = ppn_fail(failure, PPN_ERROR_INVALID,
                                            "word %u of the recovery phrase, \"%s\", is not in "
                                            "PPN's word list: check what you wrote down",
                                            count + 1, word);
            sodium_memzero(word, sizeof word);
            return error;
        }
        count++;
    }
    sodium_memzero(word, sizeof word);
    if (count != ADMISSION_PAPER_WORDS)
        return ppn_fail(failure, PPN_ERROR_INVALID, "a recovery phrase has %d words, not %u",
                        ADMISSION_PAPER_WORDS, count);
    if (bytes[BYTES] != check_byte(bytes))
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "the recovery phrase is not valid: a word is wrong, or the order is. "
                        "Compare it with what you wrote down");
    return PPN_OK;
}

enum ppn_error admission_paper_key(const char *typed, struct admission_keypair *pair,
                                   struct ppn_failure *failure)
{
    static const uint8_t salt[crypto_pwhash_argon2id_SALTBYTES] = "ppn-paper-1";
    uint8_t bytes[ADMISSION_PAPER_WORDS] = {0}, seed[ADMISSION_SEED_SIZE];
    enum ppn_error error = read_words(typed, bytes, failure);
    if (error == PPN_OK && crypto_pwhash(seed, sizeof seed, (const char *)bytes, BYTES, salt,
                                         PASSES, MEMORY_BYTES, crypto_pwhash_ALG_ARGON2ID13) != 0)
        error = ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory: %d MiB are needed",
                         MEMORY_BYTES >> 20);
    if (error == PPN_OK)
        admission_keypair_from_seed(seed, pair);
    sodium_memzero(bytes, sizeof bytes);
    sodium_memzero(seed, sizeof seed);
    return error;
}
