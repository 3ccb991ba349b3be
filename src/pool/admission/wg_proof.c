// SPDX-License-Identifier: ISC
#include "pool/admission/wg_proof.h"

#include <sodium.h>
#include <string.h>

#include "lib/base/assert.h"

enum { SCALAR = 32 };

_Static_assert(SCALAR == crypto_core_ed25519_SCALARBYTES, "a private key is a scalar");

struct ppn_slice admission_wg_transcript(const struct ppn_hash *network,
                                         const struct ppn_node_id *node,
                                         const uint8_t wg_key[static ADMISSION_WG_KEY_SIZE],
                                         uint8_t buffer[static ADMISSION_WG_TRANSCRIPT])
{
    memcpy(buffer, "ppn-wg-1", 8);
    memcpy(buffer + 8, network->bytes, 32);
    memcpy(buffer + 40, node->bytes, 32);
    memcpy(buffer + 72, wg_key, 32);
    return ppn_slice(buffer, ADMISSION_WG_TRANSCRIPT);
}

/* SHA-512 of the three parts, modulo the order of the curve. */
static void hash_to_scalar(const uint8_t first[static 32], const uint8_t second[static 32],
                           struct ppn_slice message, uint8_t scalar[static SCALAR])
{
    crypto_hash_sha512_state state;
    uint8_t hash[crypto_hash_sha512_BYTES];
    crypto_hash_sha512_init(&state);
    crypto_hash_sha512_update(&state, first, 32);
    crypto_hash_sha512_update(&state, second, 32);
    crypto_hash_sha512_update(&state, message.data, message.size);
    crypto_hash_sha512_final(&state, hash);
    crypto_core_ed25519_scalar_reduce(scalar, hash);
    sodium_memzero(&state, sizeof state);
    sodium_memzero(hash, sizeof hash);
}

/* Signs as Ed25519 does (RFC 8032, 5.1.6), but begins with the secret number. Ed25519 makes that
 * number from a seed, and a WireGuard key has no seed. */
static void sign(const uint8_t secret[static SCALAR], const struct admission_key *key,
                 struct ppn_slice message, struct admission_signature *signature)
{
    static const uint8_t apart[32] = "ppn-wg-nonce-1"; /* domain separation */
    uint8_t nonce[SCALAR], challenge[SCALAR], *sum = signature->bytes + 32;
    hash_to_scalar(apart, secret, message, nonce);
    int failed = crypto_scalarmult_ed25519_base_noclamp(signature->bytes, nonce);
    PPN_ASSERT(failed == 0);
    hash_to_scalar(signature->bytes, key->bytes, message, challenge);
    crypto_core_ed25519_scalar_mul(challenge, challenge, secret);
    crypto_core_ed25519_scalar_add(sum, challenge, nonce);
    sodium_memzero(nonce, sizeof nonce);
    sodium_memzero(challenge, sizeof challenge);
}

void admission_wg_prove(const uint8_t private_key[static ADMISSION_WG_KEY_SIZE],
                        const struct ppn_hash *network, const struct ppn_node_id *node,
                        uint8_t wg_key[static ADMISSION_WG_KEY_SIZE],
                        struct admission_wg_proof *proof)
{
    uint8_t secret[SCALAR], buffer[ADMISSION_WG_TRANSCRIPT];
    memcpy(secret, private_key, sizeof secret);
    secret[0] &= 248; /* clamp the key, as X25519 does */
    secret[31] = (uint8_t)((secret[31] & 127) | 64);
    int failed = crypto_scalarmult_ed25519_base_noclamp(proof->key.bytes, secret);
    failed |= crypto_sign_ed25519_pk_to_curve25519(wg_key, proof->key.bytes);
    PPN_ASSERT(failed == 0);
    sign(secret, &proof->key, admission_wg_transcript(network, node, wg_key, buffer),
         &proof->signature);
    sodium_memzero(secret, sizeof secret);
}

bool admission_wg_proven(const struct admission_crypto *crypto, const struct ppn_hash *network,
                         const struct ppn_node_id *node,
                         const uint8_t wg_key[static ADMISSION_WG_KEY_SIZE],
                         const struct admission_wg_proof *proof)
{
    uint8_t buffer[ADMISSION_WG_TRANSCRIPT];
    return crypto->same_point(crypto->ctx, &proof->key, wg_key) &&
           crypto->verify(crypto->ctx, &proof->key,
                          admission_wg_transcript(network, node, wg_key, buffer),
                          &proof->signature);
}
