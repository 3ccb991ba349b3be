// SPDX-License-Identifier: ISC
#pragma once

/* All cryptography that the admission core uses. The simulator replaces it by a stub. The product
 * always uses admission_crypto_sodium(): Ed25519 (RFC 8032) for signatures and BLAKE2b-256 (RFC
 * 7693) for hashes. All functions are pure. */

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/id.h"
#include "lib/base/slice.h"

enum { ADMISSION_KEY_SIZE = 32, ADMISSION_SIGNATURE_SIZE = 64, ADMISSION_SEED_SIZE = 32 };

/* An Ed25519 public key that signs entries: of an admin, an invite or a node (its id). */
struct admission_key {
    uint8_t bytes[ADMISSION_KEY_SIZE];
};

struct admission_signature {
    uint8_t bytes[ADMISSION_SIGNATURE_SIZE];
};

/* The hash is BLAKE2b-256(domain || bytes). */
struct admission_crypto {
    void *ctx;
    bool (*verify)(void *ctx, const struct admission_key *key, struct ppn_slice message,
                   const struct admission_signature *signature);
    struct ppn_hash (*hash)(void *ctx, struct ppn_slice domain, struct ppn_slice bytes);
    /* Whether the X25519 key of 32 bytes belongs to this Ed25519 key. */
    bool (*same_point)(void *ctx, const struct admission_key *key, const uint8_t *x25519);
};

const struct admission_crypto *admission_crypto_sodium(void);

/* Signs with a private key: one in memory, one in a key agent, or a stub. */
struct admission_signer {
    struct admission_key key;
    void *ctx;
    /* False if it refuses or cannot; then nothing is signed. */
    bool (*sign)(void *ctx, struct ppn_slice message, struct admission_signature *signature);
};

/* An expanded Ed25519 key pair in memory. Wipe it with admission_keypair_wipe. */
struct admission_keypair {
    struct admission_key key;
    uint8_t secret[64];
};

void admission_keypair_from_seed(const uint8_t seed[static ADMISSION_SEED_SIZE],
                                 struct admission_keypair *pair);
void admission_keypair_wipe(struct admission_keypair *pair);

/* Uses the pair, which must exist as long as the signer. */
struct admission_signer admission_keypair_signer(struct admission_keypair *pair);

static inline struct ppn_node_id admission_key_node(const struct admission_key *key)
{
    struct ppn_node_id id;
    __builtin_memcpy(id.bytes, key->bytes, sizeof id.bytes);
    return id;
}

static inline struct admission_key admission_node_key(const struct ppn_node_id *id)
{
    struct admission_key key;
    __builtin_memcpy(key.bytes, id->bytes, sizeof key.bytes);
    return key;
}

int admission_key_compare(const struct admission_key *a, const struct admission_key *b);
bool admission_key_equal(const struct admission_key *a, const struct admission_key *b);
