// SPDX-License-Identifier: ISC
#pragma once

/* Signs as minisign does, with keys that are numbers. tests/system/upgrade/feed runs the program. */

#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "services/upgrade/core/feed_signature.h"

static inline struct feed_key minisign_pair(uint8_t number, uint8_t *secret)
{
    struct feed_key key = {{'E', 'd'}, {number}, {0}};
    (void)crypto_sign_seed_keypair(key.ed25519, secret, (uint8_t[crypto_sign_SEEDBYTES]){number});
    return key;
}

static inline struct feed_key minisign_key(uint8_t number)
{
    return minisign_pair(number, (uint8_t[crypto_sign_SECRETKEYBYTES]){0});
}

/* Appends the text, which must end with a line feed, and its signature. */
static inline void minisign_part(struct ppn_writer *out, uint8_t number, struct ppn_slice text)
{
    uint8_t secret[crypto_sign_SECRETKEYBYTES], hash[64], second[64];
    uint8_t first[75] = {'E', 'D', number, [74] = 'c'};
    char lines[300], one[101], two[89];
    (void)minisign_pair(number, secret);
    (void)crypto_generichash(hash, sizeof(hash), text.data, text.size, NULL, 0);
    (void)crypto_sign_detached(first + 10, NULL, hash, sizeof(hash), secret);
    (void)crypto_sign_detached(second, NULL, first + 10, 65, secret);
    (void)snprintf(lines, sizeof(lines), "untrusted comment:\n%s\ntrusted comment: c\n%s\n",
                   sodium_bin2base64(one, sizeof(one), first, 74, sodium_base64_VARIANT_ORIGINAL),
                   sodium_bin2base64(two, sizeof(two), second, 64, sodium_base64_VARIANT_ORIGINAL));
    ppn_write(out, text);
    ppn_write(out, ppn_slice(lines, strlen(lines)));
}
