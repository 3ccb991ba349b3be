// SPDX-License-Identifier: ISC
#include "node/pool/identity.h"

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "lib/base/assert.h"
#include "lib/base/step.h"
#include "lib/os/os_file.h"
#include "lib/os/os_process.h"

_Static_assert(NODE_SECRET_SIZE == crypto_sign_SECRETKEYBYTES, "Ed25519 as libsodium keeps it");
_Static_assert(PPN_ID_SIZE == crypto_sign_PUBLICKEYBYTES, "a node id is a public key");
_Static_assert(NODE_WG_KEY_SIZE == crypto_scalarmult_SCALARBYTES, "X25519");

enum { SEED_SIZE = crypto_sign_SEEDBYTES };

static enum ppn_error key_path(const char *directory, const char *name, char *path, size_t capacity,
                               struct ppn_failure *failure)
{
    int size = snprintf(path, capacity, "%s/keys/%s", directory, name);
    if (size < 0 || (size_t)size >= capacity)
        return ppn_fail(failure, PPN_ERROR_TOO_BIG, "the path %s is too long", directory);
    return PPN_OK;
}

/* Reads 32 secret bytes; NOT_FOUND when there is no such file. */
static enum ppn_error read_key(const char *path, uint8_t key[static SEED_SIZE],
                               struct ppn_failure *failure)
{
    struct stat status;
    uint8_t *bytes;
    size_t size;
    if (!os_file_exists(path))
        return PPN_ERROR_NOT_FOUND;
    if (stat(path, &status) != 0 || (status.st_mode & 077) != 0)
        return ppn_fail(
            failure, PPN_ERROR_PERMISSION,
            "%s can be read by other users; if nobody else has seen it, run chmod 600 on it", path);
    enum ppn_error error = os_file_read(path, 4096, &bytes, &size, failure);
    if (error != PPN_OK)
        return error;
    if (size == SEED_SIZE)
        memcpy(key, bytes, SEED_SIZE);
    else
        error =
            ppn_fail_with(failure, PPN_ERROR_CORRUPT, PPN_NEXT(REJOIN),
                          "%s is damaged (%zu bytes, not %d). Copy this one file from a backup, or "
                          "get a new identity: {next}. The VMs and their disks are kept",
                          path, size, SEED_SIZE);
    sodium_memzero(bytes, size);
    free(bytes);
    return error;
}

static enum ppn_error read_or_make(const char *directory, const char *name,
                                   uint8_t key[static SEED_SIZE], struct ppn_failure *failure)
{
    char path[OS_PATH_MAX];
    enum ppn_error error = key_path(directory, name, path, sizeof(path), failure);
    if (error == PPN_OK)
        error = read_key(path, key, failure);
    if (error != PPN_ERROR_NOT_FOUND)
        return error;
    randombytes_buf(key, SEED_SIZE);
    return os_file_replace(path, ppn_slice(key, SEED_SIZE), 0600, failure);
}

static void expand(const uint8_t seed[static SEED_SIZE], struct ppn_node_id *id,
                   uint8_t secret[static NODE_SECRET_SIZE])
{
    int made = crypto_sign_seed_keypair(id->bytes, secret, seed);
    PPN_ASSERT(made == 0);
}

void node_identity_set_next(struct node_identity *identity,
                            const uint8_t key[static NODE_WG_KEY_SIZE])
{
    memcpy(identity->next_private, key, NODE_WG_KEY_SIZE);
    int made = crypto_scalarmult_base(identity->next_public, identity->next_private);
    PPN_ASSERT(made == 0);
    identity->has_next = true;
}

void node_identity_use_next(struct node_identity *identity)
{
    PPN_ASSERT(identity->has_next);
    memcpy(identity->wg_private, identity->next_private, NODE_WG_KEY_SIZE);
    memcpy(identity->wg_public, identity->next_public, NODE_WG_KEY_SIZE);
    sodium_memzero(identity->next_private, NODE_WG_KEY_SIZE);
    identity->has_next = false;
}

enum ppn_error node_identity_write_next(const char *directory,
                                        const uint8_t key[static NODE_WG_KEY_SIZE],
                                        struct ppn_failure *failure)
{
    char path[OS_PATH_MAX];
    enum ppn_error error = key_path(directory, "wireguard.next.key", path, sizeof(path), failure);
    return error == PPN_OK ? os_file_replace(path, ppn_slice(key, NODE_WG_KEY_SIZE), 0600, failure)
                           : error;
}

enum ppn_error node_identity_settle_next(const char *directory,
                                         const uint8_t key[static NODE_WG_KEY_SIZE],
                                         struct ppn_failure *failure)
{
    char path[OS_PATH_MAX];
    enum ppn_error error = key_path(directory, "wireguard.key", path, sizeof(path), failure);
    if (error == PPN_OK)
        error = os_file_replace(path, ppn_slice(key, NODE_WG_KEY_SIZE), 0600, failure);
    if (error == PPN_OK)
        error = key_path(directory, "wireguard.next.key", path, sizeof(path), failure);
    return error == PPN_OK ? os_file_remove(path, failure) : error;
}

/* Ignores a next key that equals the present key. An interrupted key change leaves such a file. */
static enum ppn_error read_next(const char *directory, struct node_identity *identity,
                                struct ppn_failure *failure)
{
    char path[OS_PATH_MAX];
    uint8_t key[SEED_SIZE];
    enum ppn_error error = key_path(directory, "wireguard.next.key", path, sizeof(path), failure);
    if (error == PPN_OK)
        error = read_key(path, key, failure);
    if (error == PPN_OK && sodium_memcmp(key, identity->wg_private, NODE_WG_KEY_SIZE) != 0)
        node_identity_set_next(identity, key);
    sodium_memzero(key, sizeof(key));
    return error == PPN_ERROR_NOT_FOUND ? PPN_OK : error;
}

enum ppn_error node_identity_open(const char *directory, struct node_identity *identity,
                                  struct ppn_failure *failure)
{
    char path[OS_PATH_MAX];
    uint8_t seed[SEED_SIZE];
    *identity = (struct node_identity){0};
    (void)os_process_lock_memory(identity, sizeof(*identity));
    enum ppn_error error = os_path_join(path, sizeof(path), directory, "keys");
    if (error != PPN_OK)
        return ppn_fail(failure, error, "the path %s is too long", directory);
    error = os_directory_make(path, 0700, failure);
    if (error == PPN_OK)
        error = read_or_make(directory, "node.key", seed, failure);
    if (error != PPN_OK)
        return error;
    expand(seed, &identity->id, identity->secret_key);
    error = read_or_make(directory, "wireguard.key", identity->wg_private, failure);
    if (error != PPN_OK)
        return error;
    int made = crypto_scalarmult_base(identity->wg_public, identity->wg_private);
    PPN_ASSERT(made == 0);
    error = read_next(directory, identity, failure);
    if (error != PPN_OK)
        return error;
    error = key_path(directory, "admin.key", path, sizeof(path), failure);
    if (error == PPN_OK)
        error = read_key(path, seed, failure);
    if (error == PPN_OK) {
        expand(seed, &identity->admin_id, identity->admin_secret);
        identity->has_admin = true;
    }
    sodium_memzero(seed, sizeof(seed));
    return error == PPN_ERROR_NOT_FOUND ? PPN_OK : error;
}

enum ppn_error node_identity_peek(const char *directory, struct ppn_node_id *id,
                                  struct ppn_failure *failure)
{
    char path[OS_PATH_MAX];
    uint8_t seed[SEED_SIZE], secret[NODE_SECRET_SIZE];
    enum ppn_error error = key_path(directory, "node.key", path, sizeof(path), failure);
    if (error == PPN_OK)
        error = read_key(path, seed, failure);
    if (error == PPN_OK)
        expand(seed, id, secret);
    sodium_memzero(seed, sizeof(seed));
    sodium_memzero(secret, sizeof(secret));
    return error;
}

enum ppn_error node_identity_found(const char *directory, struct node_identity *identity,
                                   struct ppn_failure *failure)
{
    uint8_t seed[SEED_SIZE];
    if (identity->has_admin)
        return ppn_fail(failure, PPN_ERROR_EXISTS, "this node already has an admin key");
    enum ppn_error error = read_or_make(directory, "admin.key", seed, failure);
    if (error == PPN_OK) {
        expand(seed, &identity->admin_id, identity->admin_secret);
        identity->has_admin = true;
    }
    sodium_memzero(seed, sizeof(seed));
    return error;
}

struct admission_signer node_identity_signer(const struct node_identity *identity,
                                             struct admission_keypair *pair)
{
    memcpy(pair->key.bytes, identity->id.bytes, sizeof(pair->key.bytes));
    memcpy(pair->secret, identity->secret_key, sizeof(pair->secret));
    return admission_keypair_signer(pair);
}

void node_identity_wipe(struct node_identity *identity)
{
    sodium_memzero(identity, sizeof(*identity));
}
