// SPDX-License-Identifier: ISC
#pragma once

/* The content of an admin key file: an Ed25519 seed, either plain or encrypted with a passphrase
 * (Argon2id 1.3, RFC 9106, then XSalsa20-Poly1305). It is text, so that people can copy it. The
 * caller reads and writes the file and generates the salt. */

#include <stdbool.h>
#include <stdint.h>

#include "pool/admission/crypto.h"
#include "lib/base/error.h"
#include "lib/base/slice.h"

enum {
    ADMISSION_KEYFILE_SALT = 16,
    ADMISSION_KEYFILE_NONCE = 24,
    ADMISSION_KEYFILE_TEXT_MAX = 512,
    ADMISSION_PASSPHRASE_MAX = 1024
};

/* The cost of Argon2id. It is stored in the file; if somebody changes it there, decryption
 * fails. */
struct admission_keyfile_cost {
    uint32_t passes;
    uint32_t memory_kib;
};

/* 3 passes over 64 MiB: RFC 9106, section 4, second recommended option. */
struct admission_keyfile_cost admission_keyfile_default_cost(void);

enum ppn_error admission_keyfile_plain(const uint8_t seed[static ADMISSION_SEED_SIZE],
                                       char text[static ADMISSION_KEYFILE_TEXT_MAX]) PPN_CHECK;

/* The cost decides how long this takes, so a daemon must call it in a worker thread. NO_MEMORY. */
enum ppn_error admission_keyfile_locked(const uint8_t seed[static ADMISSION_SEED_SIZE],
                                        struct ppn_slice passphrase,
                                        struct admission_keyfile_cost cost,
                                        const uint8_t salt[static ADMISSION_KEYFILE_SALT],
                                        const uint8_t nonce[static ADMISSION_KEYFILE_NONCE],
                                        char text[static ADMISSION_KEYFILE_TEXT_MAX]) PPN_CHECK;

/* Tells whether the file needs a passphrase, and the public key, without decrypting the seed.
 * INVALID, VERSION. */
enum ppn_error admission_keyfile_peek(const char *text, bool *locked,
                                      struct admission_key *key) PPN_CHECK;

/* Ignores the passphrase if the file is plain. UNAUTHORIZED: wrong passphrase. CORRUPT: the seed
 * does not belong to the public key in the file. INVALID also if the cost is above 8 passes or 1
 * GiB. */
enum ppn_error admission_keyfile_open(const char *text, struct ppn_slice passphrase,
                                      uint8_t seed[static ADMISSION_SEED_SIZE]) PPN_CHECK;
