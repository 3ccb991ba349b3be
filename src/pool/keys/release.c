// SPDX-License-Identifier: ISC
#include "pool/keys/release.h"

#include <sodium.h>
#include <string.h>

#include "lib/base/assert.h"

enum {
    WIDE_SIZE = crypto_core_ristretto255_NONREDUCEDSCALARBYTES,
    DOMAIN_MAX = 32,
    TRANSCRIPT_MAX = DOMAIN_MAX + PPN_HASH_SIZE + sizeof(struct keys_history)
};

_Static_assert(KEYS_BOX_SIZE == KEYS_SIZE + crypto_secretbox_MACBYTES, "a secret box");
_Static_assert(KEYS_SIGNATURE_SIZE == crypto_sign_BYTES, "an Ed25519 signature");

/* A zero nonce is safe, because each box has a key of its own. */
static const uint8_t zero_nonce[crypto_secretbox_NONCEBYTES];

static void draw(struct keys_random *random, uint8_t *bytes, size_t size)
{
    uint8_t next[KEYS_SIZE];
    crypto_generichash(bytes, size, (const uint8_t *)"draw", 4, random->seed, KEYS_SIZE);
    crypto_generichash(next, sizeof(next), (const uint8_t *)"next", 4, random->seed, KEYS_SIZE);
    memcpy(random->seed, next, sizeof(next));
    sodium_memzero(next, sizeof(next));
}

uint64_t keys_random_number(struct keys_random *random)
{
    uint8_t bytes[crypto_generichash_BYTES_MIN];
    draw(random, bytes, sizeof(bytes));
    return ppn_read_u64(bytes) | 1;
}

void keys_random_scalar(struct keys_random *random, struct keys_scalar *scalar)
{
    uint8_t wide[WIDE_SIZE];
    draw(random, wide, sizeof(wide));
    crypto_core_ristretto255_scalar_reduce(scalar->bytes, wide);
    sodium_memzero(wide, sizeof(wide));
}

bool keys_point_equal(const struct keys_point *a, const struct keys_point *b)
{
    return memcmp(a->bytes, b->bytes, KEYS_SIZE) == 0;
}

bool keys_point_valid(const struct keys_point *point)
{
    /* libsodium 1.0.18 ignores the highest bit and accepts the identity, so both are checked here. */
    return !KEYS_NONE(point) && (point->bytes[KEYS_SIZE - 1] & 0x80) == 0 &&
           crypto_core_ristretto255_is_valid_point(point->bytes) == 1;
}

struct keys_point keys_point_of(const struct keys_scalar *scalar)
{
    struct keys_point point = {0};
    if (KEYS_NONE(scalar) || crypto_scalarmult_ristretto255_base(point.bytes, scalar->bytes) != 0)
        return (struct keys_point){0};
    return point;
}

uint64_t keys_point_tag(const struct keys_point *point)
{
    return ppn_read_u64(point->bytes);
}

static bool multiply(const struct keys_scalar *scalar, const struct keys_point *point,
                     struct keys_point *product)
{
    return keys_point_valid(point) &&
           crypto_scalarmult_ristretto255(product->bytes, scalar->bytes, point->bytes) == 0;
}

static void box_key(const struct keys_share *share, const struct keys_point *shared,
                    uint8_t key[static KEYS_SIZE])
{
    static const char domain[] = "ppn-keys-share-1";
    uint8_t buffer[sizeof(domain) + 2 * sizeof(struct keys_point)];
    struct ppn_writer writer = ppn_writer(buffer, sizeof(buffer));
    ppn_write(&writer, ppn_slice(domain, sizeof(domain)));
    ppn_write(&writer, ppn_slice(share->helper.bytes, KEYS_SIZE));
    ppn_write(&writer, ppn_slice(share->point.bytes, KEYS_SIZE));
    crypto_generichash(key, KEYS_SIZE, buffer, writer.size, shared->bytes, KEYS_SIZE);
}

bool keys_share_make(const struct keys_pool_secret *secret, const struct keys_point *helper,
                     struct keys_random *random, struct keys_share *share)
{
    struct keys_scalar once;
    struct keys_point shared;
    uint8_t key[KEYS_SIZE];
    keys_random_scalar(random, &once);
    bool made = multiply(&once, helper, &shared);
    if (made) {
        share->helper = *helper;
        share->point = keys_point_of(&once);
        box_key(share, &shared, key);
        crypto_secretbox_easy(share->box, secret->bytes, KEYS_SIZE, zero_nonce, key);
    }
    sodium_memzero(&once, sizeof(once));
    sodium_memzero(&shared, sizeof(shared));
    sodium_memzero(key, sizeof(key));
    return made;
}

bool keys_share_ask(const struct keys_share *share, struct keys_random *random,
                    struct keys_scalar *blind, struct keys_point *ask)
{
    keys_random_scalar(random, blind);
    struct keys_point mask = keys_point_of(blind);
    bool made = keys_point_valid(&share->point) &&
                crypto_core_ristretto255_add(ask->bytes, share->point.bytes, mask.bytes) == 0;
    sodium_memzero(&mask, sizeof(mask));
    return made;
}

bool keys_share_answer(const struct keys_scalar *release, const struct keys_point *ask,
                       struct keys_point *answer)
{
    return multiply(release, ask, answer);
}

bool keys_share_open(const struct keys_share *share, const struct keys_scalar *blind,
                     const struct keys_point *answer, struct keys_pool_secret *secret)
{
    struct keys_point mask, shared;
    uint8_t key[KEYS_SIZE];
    bool opened = keys_point_valid(answer) && multiply(blind, &share->helper, &mask) &&
                  crypto_core_ristretto255_sub(shared.bytes, answer->bytes, mask.bytes) == 0;
    if (opened) {
        box_key(share, &shared, key);
        opened = crypto_secretbox_open_easy(secret->bytes, share->box, KEYS_BOX_SIZE, zero_nonce,
                                            key) == 0;
    }
    sodium_memzero(&mask, sizeof(mask));
    sodium_memzero(&shared, sizeof(shared));
    sodium_memzero(key, sizeof(key));
    return opened;
}

/* ---- signatures ---- */

static struct keys_signature sign(const struct keys_pool_secret *secret, struct ppn_slice bytes)
{
    struct keys_signature signature;
    uint8_t seed[KEYS_SIZE], unused[crypto_sign_PUBLICKEYBYTES], key[crypto_sign_SECRETKEYBYTES];
    keys_pool_sign_seed(secret, seed);
    crypto_sign_seed_keypair(unused, key, seed);
    crypto_sign_detached(signature.bytes, NULL, bytes.data, bytes.size, key);
    sodium_memzero(seed, sizeof(seed));
    sodium_memzero(key, sizeof(key));
    return signature;
}

static bool verify(const struct keys_pool_public *pool, struct ppn_slice bytes,
                   const struct keys_signature *signature)
{
    return crypto_sign_verify_detached(signature->bytes, bytes.data, bytes.size, pool->sign) == 0;
}

static struct ppn_writer transcript(const char *domain, const struct ppn_hash *network,
                                    uint8_t to[static TRANSCRIPT_MAX])
{
    struct ppn_writer writer = ppn_writer(to, TRANSCRIPT_MAX);
    ppn_write(&writer, ppn_slice(domain, strlen(domain) + 1));
    ppn_write(&writer, ppn_slice(network->bytes, PPN_HASH_SIZE));
    return writer;
}

static struct ppn_slice settings_text(const struct ppn_hash *network,
                                      const struct keys_settings *settings,
                                      const struct attest_policy *policy,
                                      uint8_t to[static TRANSCRIPT_MAX])
{
    struct ppn_writer writer =
        transcript(policy != NULL ? "ppn-keys-policy-1" : "ppn-keys-terms-1", network, to);
    ppn_write_u64(&writer, settings->revision);
    ppn_write(&writer, ppn_slice(settings->pool.box, KEYS_SIZE));
    ppn_write(&writer, ppn_slice(settings->pool.sign, KEYS_SIZE));
    ppn_write_u8(&writer, settings->by_default);
    ppn_write_u32(&writer, settings->named_count);
    for (uint32_t i = 0; i < settings->named_count; i++)
        ppn_write(&writer, ppn_slice(settings->named[i].bytes, PPN_ID_SIZE));
    if (policy != NULL) {
        struct ppn_hash digest = attest_policy_digest(policy);
        ppn_write(&writer, ppn_slice(digest.bytes, PPN_HASH_SIZE));
    }
    PPN_ASSERT(!writer.overflow);
    return ppn_written(&writer);
}

void keys_settings_sign(const struct ppn_hash *network, const struct keys_pool_secret *secret,
                        struct keys_settings *settings, const struct attest_policy *policy)
{
    uint8_t buffer[TRANSCRIPT_MAX];
    settings->pool = keys_pool_public(secret);
    settings->signature = sign(secret, settings_text(network, settings, policy, buffer));
}

bool keys_settings_signed(const struct ppn_hash *network, const struct keys_settings *settings,
                          const struct attest_policy *policy)
{
    uint8_t buffer[TRANSCRIPT_MAX];
    return settings->revision != 0 &&
           verify(&settings->pool, settings_text(network, settings, policy, buffer),
                  &settings->signature);
}

bool keys_settings_higher(const struct keys_settings *a, const struct keys_settings *b)
{
    if (a->revision != b->revision)
        return a->revision > b->revision;
    return memcmp(a->signature.bytes, b->signature.bytes, KEYS_SIGNATURE_SIZE) > 0;
}

/* ---- earlier keys ---- */

static struct ppn_slice successor_text(const struct ppn_hash *network,
                                       const struct keys_pool_public *successor,
                                       uint8_t to[static TRANSCRIPT_MAX])
{
    struct ppn_writer writer = transcript("ppn-keys-successor-1", network, to);
    ppn_write(&writer, ppn_slice(successor, sizeof(*successor)));
    return ppn_written(&writer);
}

static struct ppn_slice history_text(const struct ppn_hash *network,
                                     const struct keys_history *history,
                                     uint8_t to[static TRANSCRIPT_MAX])
{
    struct ppn_writer writer = transcript("ppn-keys-history-1", network, to);
    ppn_write(&writer, ppn_slice(history->keys, history->count * sizeof(*history->keys)));
    PPN_ASSERT(!writer.overflow);
    return ppn_written(&writer);
}

/* Each pair of keys derives a different box key, so the nonce can be zero. */
static void earlier_box_key(const struct keys_earlier *earlier,
                            const struct keys_pool_secret *successor, uint8_t key[static KEYS_SIZE])
{
    crypto_generichash(key, KEYS_SIZE, (const uint8_t *)&earlier->pool, sizeof(earlier->pool),
                       successor->bytes, KEYS_SIZE);
}

void keys_history_add(const struct ppn_hash *network, const struct keys_pool_secret *old,
                      const struct keys_pool_secret *successor, struct keys_history *history)
{
    uint8_t buffer[TRANSCRIPT_MAX], key[KEYS_SIZE];
    struct keys_pool_public next = keys_pool_public(successor);
    if (history->count == KEYS_HISTORY_MAX)
        memmove(history->keys, history->keys + 1, --history->count * sizeof(*history->keys));
    struct keys_earlier *earlier = &history->keys[history->count++];
    earlier->pool = keys_pool_public(old);
    earlier->signature = sign(old, successor_text(network, &next, buffer));
    earlier_box_key(earlier, successor, key);
    crypto_secretbox_easy(earlier->box, old->bytes, KEYS_SIZE, zero_nonce, key);
    sodium_memzero(key, sizeof(key));
    history->signature = sign(successor, history_text(network, history, buffer));
}

bool keys_history_signed(const struct ppn_hash *network, const struct keys_history *history,
                         const struct keys_pool_public *present)
{
    uint8_t buffer[TRANSCRIPT_MAX];
    return verify(present, history_text(network, history, buffer), &history->signature);
}

int keys_history_find(const struct keys_history *history, const struct keys_pool_public *pool)
{
    for (uint32_t i = 0; i < history->count; i++) {
        if (memcmp(&history->keys[i].pool, pool, sizeof(*pool)) == 0)
            return (int)i;
    }
    return -1;
}

bool keys_history_leads(const struct ppn_hash *network, const struct keys_history *history,
                        const struct keys_pool_public *from, const struct keys_pool_public *present)
{
    uint8_t buffer[TRANSCRIPT_MAX];
    int first = keys_history_find(history, from);
    if (first < 0)
        return false;
    for (uint32_t i = (uint32_t)first; i < history->count; i++) {
        const struct keys_earlier *earlier = &history->keys[i];
        const struct keys_pool_public *next = i + 1 < history->count ? &earlier[1].pool : present;
        if (!verify(&earlier->pool, successor_text(network, next, buffer), &earlier->signature))
            return false;
    }
    return keys_history_signed(network, history, present);
}

bool keys_history_open(const struct keys_history *history,
                       const uint8_t id[static PPN_POOL_KEY_ID_SIZE],
                       struct keys_pool_secret *secret)
{
    uint8_t key[KEYS_SIZE], its_id[PPN_POOL_KEY_ID_SIZE];
    bool opened = true, found = false;
    for (uint32_t i = history->count; opened && !found && i-- > 0;) {
        const struct keys_earlier *earlier = &history->keys[i];
        earlier_box_key(earlier, secret, key);
        opened = crypto_secretbox_open_easy(secret->bytes, earlier->box, KEYS_BOX_SIZE, zero_nonce,
                                            key) == 0;
        keys_pool_id(&earlier->pool, its_id);
        found = memcmp(its_id, id, sizeof(its_id)) == 0;
    }
    sodium_memzero(key, sizeof(key));
    return opened && found;
}

/* ---- passes ---- */

static struct ppn_slice pass_text(const struct ppn_hash *network, const struct ppn_node_id *member,
                                  uint64_t session, uint8_t to[static TRANSCRIPT_MAX])
{
    struct ppn_writer writer = transcript("ppn-keys-pass-1", network, to);
    ppn_write(&writer, ppn_slice(member->bytes, PPN_ID_SIZE));
    ppn_write_u64(&writer, session);
    return ppn_written(&writer);
}

struct keys_signature keys_pass_make(const struct ppn_hash *network,
                                     const struct keys_pool_secret *secret,
                                     const struct ppn_node_id *member, uint64_t session)
{
    uint8_t buffer[TRANSCRIPT_MAX];
    return sign(secret, pass_text(network, member, session, buffer));
}

bool keys_pass_valid(const struct ppn_hash *network, const struct keys_pool_public *pool,
                     const struct ppn_node_id *member, uint64_t session,
                     const struct keys_signature *pass)
{
    uint8_t buffer[TRANSCRIPT_MAX];
    return !KEYS_NONE(pass) && verify(pool, pass_text(network, member, session, buffer), pass);
}

uint32_t keys_fingerprint(const struct ppn_hash *router, const struct ppn_node_id *salt)
{
    uint8_t hash[crypto_generichash_BYTES];
    if (KEYS_NONE(router))
        return 0;
    crypto_generichash(hash, sizeof(hash), salt->bytes, PPN_ID_SIZE, router->bytes, PPN_HASH_SIZE);
    return ppn_read_u32(hash) % KEYS_FINGERPRINT_MAX + 1;
}
