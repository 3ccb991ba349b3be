// SPDX-License-Identifier: ISC
#include "pool/keys/backup_key.h"

#include <sodium.h>
#include <string.h>

#include "lib/base/assert.h"

enum { BACKUP_FROM_PHRASE = 3 }; /* vm_key.c uses 1 and 2 */

_Static_assert(BACKUP_BOX_SIZE == BACKUP_BOX_CLEAR_MAX + crypto_box_SEALBYTES, "a sealed box");

#define DOMAIN "ppn-backup-key-1"

struct message {
    char domain[sizeof(DOMAIN)];
    struct backup_key key;
};

void backup_secret_from_phrase(const uint8_t seed[static KEYS_SIZE], struct backup_secret *secret)
{
    int result =
        crypto_kdf_derive_from_key(secret->bytes, KEYS_SIZE, BACKUP_FROM_PHRASE, "ppnpaper", seed);
    PPN_ASSERT(result == 0);
}

static struct backup_key public_half(const struct backup_secret *secret)
{
    struct backup_key key;
    (void)crypto_scalarmult_base(key.bytes, secret->bytes);
    return key;
}

static void sign(const struct backup_key *key, const uint8_t seed[static KEYS_SIZE],
                 uint8_t signer[static KEYS_SIZE], uint8_t signature[static crypto_sign_BYTES])
{
    const struct message message = {DOMAIN, *key};
    uint8_t secret[crypto_sign_SECRETKEYBYTES];

    (void)crypto_sign_seed_keypair(signer, secret, seed);
    (void)crypto_sign_detached(signature, NULL, (const uint8_t *)&message, sizeof(message), secret);
    sodium_memzero(secret, sizeof(secret));
}

struct backup_certificate backup_certificate_from_phrase(const uint8_t seed[static KEYS_SIZE])
{
    struct {
        struct backup_secret backup;
        struct keys_pool_secret pool;
        uint8_t pool_seed[KEYS_SIZE];
    } secrets;
    backup_secret_from_phrase(seed, &secrets.backup);
    keys_pool_from_phrase(seed, &secrets.pool);
    keys_pool_sign_seed(&secrets.pool, secrets.pool_seed);

    struct backup_certificate certificate = {.key = public_half(&secrets.backup)};
    uint8_t pool_key[KEYS_SIZE];
    sign(&certificate.key, seed, certificate.recovery_key, certificate.by_recovery_key);
    sign(&certificate.key, secrets.pool_seed, pool_key, certificate.by_pool_key);

    sodium_memzero(&secrets, sizeof(secrets));
    return certificate;
}

static bool verify(const struct backup_key *key, const uint8_t *signer, const uint8_t *signature)
{
    const struct message message = {DOMAIN, *key};
    return crypto_sign_verify_detached(signature, (const uint8_t *)&message, sizeof(message),
                                       signer) == 0;
}

bool backup_certificate_by_recovery_key(const struct backup_certificate *certificate)
{
    return verify(&certificate->key, certificate->recovery_key, certificate->by_recovery_key);
}

bool backup_certificate_by_pool_key(const struct backup_certificate *certificate,
                                    const struct keys_pool_public *pool)
{
    return verify(&certificate->key, pool->sign, certificate->by_pool_key);
}

bool backup_box_seal(const struct backup_key *key, struct ppn_slice clear, struct backup_box *box)
{
    uint8_t padded[BACKUP_BOX_CLEAR_MAX] = {0};
    PPN_ASSERT(clear.size <= sizeof(padded));

    memcpy(padded, clear.data, clear.size);
    bool sealed = crypto_box_seal(box->bytes, padded, sizeof(padded), key->bytes) == 0;
    sodium_memzero(padded, sizeof(padded));
    return sealed;
}

bool backup_box_open(const struct backup_secret *secret, const struct backup_box *box,
                     uint8_t clear[static BACKUP_BOX_CLEAR_MAX])
{
    struct backup_key key = public_half(secret);
    return crypto_box_seal_open(clear, box->bytes, BACKUP_BOX_SIZE, key.bytes, secret->bytes) == 0;
}
