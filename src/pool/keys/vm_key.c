// SPDX-License-Identifier: ISC
#include "pool/keys/vm_key.h"

#include <sodium.h>
#include <string.h>

#include "lib/base/assert.h"

enum { POOL_FROM_PHRASE = 1, SEALING_FROM_PHRASE = 2 };
enum { POOL_BOX = 1, POOL_SIGN = 2 };
enum { VM_KEY_ID = 1, SEALED_KEY_ID = 8 }; /* these share their numbers with enum vm_key_use */
enum { NONCE = crypto_aead_xchacha20poly1305_ietf_NPUBBYTES };

_Static_assert(PPN_SEALED_KEY_SIZE == KEYS_SIZE + crypto_box_SEALBYTES, "a sealed box");
_Static_assert(PPN_ENCRYPTION_OVERHEAD == NONCE + crypto_aead_xchacha20poly1305_ietf_ABYTES,
               "and tag");

/* `context` has 8 letters. */
static void derive(const uint8_t from[static KEYS_SIZE], const char *context, uint64_t number,
                   uint8_t *to, size_t size)
{
    int result = crypto_kdf_derive_from_key(to, size, number, context, from);
    PPN_ASSERT(result == 0);
}

void keys_pool_from_phrase(const uint8_t seed[static KEYS_SIZE], struct keys_pool_secret *secret)
{
    derive(seed, "ppnpaper", POOL_FROM_PHRASE, secret->bytes, KEYS_SIZE);
}

void keys_sealing_from_phrase(const uint8_t seed[static KEYS_SIZE], struct keys_pool_secret *secret)
{
    derive(seed, "ppnpaper", SEALING_FROM_PHRASE, secret->bytes, KEYS_SIZE);
}

void keys_pool_sign_seed(const struct keys_pool_secret *secret, uint8_t seed[static KEYS_SIZE])
{
    derive(secret->bytes, "ppn-pool", POOL_SIGN, seed, KEYS_SIZE);
}

static void box_pair(const struct keys_pool_secret *pool, uint8_t key[static KEYS_SIZE],
                     uint8_t secret[static KEYS_SIZE])
{
    uint8_t seed[KEYS_SIZE];
    derive(pool->bytes, "ppn-pool", POOL_BOX, seed, sizeof seed);
    crypto_box_seed_keypair(key, secret, seed);
    sodium_memzero(seed, sizeof seed);
}

struct keys_pool_public keys_pool_public(const struct keys_pool_secret *secret)
{
    struct keys_pool_public key;
    uint8_t seed[KEYS_SIZE];
    uint8_t unused[crypto_sign_SECRETKEYBYTES];
    box_pair(secret, key.box, unused);
    keys_pool_sign_seed(secret, seed);
    crypto_sign_seed_keypair(key.sign, unused, seed);
    sodium_memzero(seed, sizeof seed);
    sodium_memzero(unused, sizeof unused);
    return key;
}

void keys_pool_id(const struct keys_pool_public *key, uint8_t id[static PPN_POOL_KEY_ID_SIZE])
{
    uint8_t hash[crypto_generichash_BYTES];
    crypto_generichash(hash, sizeof hash, (const uint8_t *)key, sizeof *key, NULL, 0);
    memcpy(id, hash, PPN_POOL_KEY_ID_SIZE);
}

static void derive_for_vm(const struct vm_key *key, uint64_t number, uint8_t *to, size_t size)
{
    derive(key->bytes, "ppn-disk", number, to, size);
}

static void derive_id(const struct vm_key *key, bool sealed, uint8_t id[static PPN_KEY_ID_SIZE])
{
    derive_for_vm(key, sealed ? SEALED_KEY_ID : VM_KEY_ID, id, PPN_KEY_ID_SIZE);
    if (sealed)
        memcpy(id, PPN_SEALED_MARK, sizeof(PPN_SEALED_MARK) - 1);
}

void vm_key_new(struct vm_key *key)
{
    randombytes_buf(key->bytes, sizeof key->bytes);
}

enum ppn_error vm_key_lock(const struct vm_key *key, const struct keys_pool_public *pool,
                           bool sealed, struct ppn_vm_lock *lock)
{
    struct ppn_vm_lock made;
    if (crypto_box_seal(made.sealed_key, key->bytes, KEYS_SIZE, pool->box) != 0)
        return PPN_ERROR_INVALID;
    keys_pool_id(pool, made.pool_key_id);
    derive_id(key, sealed, made.key_id);
    *lock = made;
    return PPN_OK;
}

static void offline_pair(const struct vm_key *key, uint8_t public[static KEYS_SIZE],
                         uint8_t secret[static KEYS_SIZE])
{
    uint8_t seed[KEYS_SIZE];
    derive_for_vm(key, VM_KEY_OFFLINE_LOCK, seed, sizeof seed);
    crypto_box_seed_keypair(public, secret, seed);
    sodium_memzero(seed, sizeof seed);
}

/* This builds the box as crypto_box_seal does, but derives the sender's key pair from the VM's key
 * instead of drawing it. The public half, which begins the box, is the mark. The pair never
 * encrypts another message. */
enum ppn_error vm_key_lock_offline(const struct vm_key *key, const struct keys_pool_public *pool,
                                   struct ppn_vm_lock *lock)
{
    struct ppn_vm_lock made;
    uint8_t secret[KEYS_SIZE], parties[2 * KEYS_SIZE], nonce[crypto_box_NONCEBYTES];

    offline_pair(key, made.sealed_key, secret);
    memcpy(parties, made.sealed_key, KEYS_SIZE);
    memcpy(parties + KEYS_SIZE, pool->box, KEYS_SIZE);
    crypto_generichash(nonce, sizeof nonce, parties, sizeof parties, NULL, 0);

    int result = crypto_box_easy(made.sealed_key + KEYS_SIZE, key->bytes, KEYS_SIZE, nonce,
                                 pool->box, secret);
    sodium_memzero(secret, sizeof secret);
    if (result != 0)
        return PPN_ERROR_INVALID;

    keys_pool_id(pool, made.pool_key_id);
    derive_id(key, true, made.key_id);
    *lock = made;
    return PPN_OK;
}

bool vm_key_is_locked_offline(const struct vm_key *key, const struct ppn_vm_lock *lock)
{
    uint8_t mark[KEYS_SIZE], secret[KEYS_SIZE];

    offline_pair(key, mark, secret);
    sodium_memzero(secret, sizeof secret);
    return memcmp(mark, lock->sealed_key, sizeof mark) == 0;
}

bool vm_key_fits(const struct vm_key *key, const struct ppn_vm_lock *lock)
{
    uint8_t id[PPN_KEY_ID_SIZE];
    derive_id(key, ppn_vm_lock_sealed(lock), id);
    return memcmp(id, lock->key_id, sizeof id) == 0;
}

enum ppn_error vm_key_unlock(const struct ppn_vm_lock *lock, const struct keys_pool_secret *pool,
                             struct vm_key *key, struct ppn_failure *failure)
{
    struct keys_pool_public own = keys_pool_public(pool);
    uint8_t secret[KEYS_SIZE];
    box_pair(pool, own.box, secret);
    bool opened = crypto_box_seal_open(key->bytes, lock->sealed_key, PPN_SEALED_KEY_SIZE, own.box,
                                       secret) == 0;
    sodium_memzero(secret, sizeof secret);
    if (opened && vm_key_fits(key, lock))
        return PPN_OK;
    sodium_memzero(key, sizeof *key);

    uint8_t id[PPN_POOL_KEY_ID_SIZE];
    keys_pool_id(&own, id);
    if (memcmp(id, lock->pool_key_id, sizeof id) != 0)
        return ppn_fail(failure, PPN_ERROR_UNAUTHORIZED,
                        "it was encrypted with another recovery phrase: use an earlier phrase, or "
                        "the phrase of the pool that created it");
    return ppn_fail(failure, PPN_ERROR_CORRUPT,
                    "its stored key is damaged: the key is also in record.old.json, in its replica "
                    "and in its backups");
}

void vm_key_text(const struct vm_key *key, enum vm_key_use use, char text[static KEYS_TEXT])
{
    uint8_t derived[KEYS_SIZE];
    derive_for_vm(key, use, derived, sizeof derived);
    sodium_bin2hex(text, KEYS_TEXT, derived, sizeof derived);
    sodium_memzero(derived, sizeof derived);
}

void vm_key_encrypt(const struct vm_key *key, enum vm_key_use use, struct ppn_slice clear,
                    uint8_t *sealed)
{
    uint8_t derived[KEYS_SIZE];
    derive_for_vm(key, use, derived, sizeof derived);
    randombytes_buf(sealed, NONCE);
    crypto_aead_xchacha20poly1305_ietf_encrypt(sealed + NONCE, NULL, clear.data, clear.size, NULL,
                                               0, NULL, sealed, derived);
    sodium_memzero(derived, sizeof derived);
}

enum ppn_error vm_key_decrypt(const struct vm_key *key, enum vm_key_use use,
                              struct ppn_slice sealed, uint8_t *clear)
{
    if (sealed.size < PPN_ENCRYPTION_OVERHEAD)
        return PPN_ERROR_CORRUPT;
    uint8_t derived[KEYS_SIZE];
    derive_for_vm(key, use, derived, sizeof derived);
    int result = crypto_aead_xchacha20poly1305_ietf_decrypt(
        clear, NULL, NULL, sealed.data + NONCE, sealed.size - NONCE, NULL, 0, sealed.data, derived);
    sodium_memzero(derived, sizeof derived);
    return result == 0 ? PPN_OK : PPN_ERROR_CORRUPT;
}
