// SPDX-License-Identifier: ISC
#include "os/os_sha256.h"

#include <dlfcn.h>
#include <pthread.h>
#include <string.h>

#include "base/assert.h"

enum { GNUTLS_DIG_SHA256 = 6, ZEROS_SIZE = 16 * 1024 };

static struct {
    int (*init)(void **state, int algorithm);
    int (*add)(void *state, const void *bytes, size_t size);
    void (*deinit)(void *state, void *digest);
} gnutls;

static bool find(const char *name, void *function)
{
    void *address = dlsym(RTLD_DEFAULT, name);
    memcpy(function, (const void *)&address, sizeof(address));
    return address != NULL;
}

static void find_gnutls(void)
{
    if (find("gnutls_hash", (void *)&gnutls.add) &&
        find("gnutls_hash_deinit", (void *)&gnutls.deinit))
        (void)find("gnutls_hash_init", (void *)&gnutls.init);
}

void os_sha256_begin(struct os_sha256 *sha)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, find_gnutls);
    os_sha256_end(sha, NULL);
    sha->size_bytes = 0;
    if (gnutls.init != NULL && gnutls.init(&sha->fast, GNUTLS_DIG_SHA256) == 0)
        return;
    sha->fast = NULL;
    crypto_hash_sha256_init(&sha->plain);
}

void os_sha256_add(struct os_sha256 *sha, struct ppn_slice bytes)
{
    int error = sha->fast != NULL ? gnutls.add(sha->fast, bytes.data, bytes.size)
                                  : crypto_hash_sha256_update(&sha->plain, bytes.data, bytes.size);
    PPN_ASSERT(error == 0);
    sha->size_bytes += bytes.size;
}

void os_sha256_add_zeros(struct os_sha256 *sha, uint64_t size)
{
    static const uint8_t zeros[ZEROS_SIZE];
    for (; size > ZEROS_SIZE; size -= ZEROS_SIZE)
        os_sha256_add(sha, ppn_slice(zeros, ZEROS_SIZE));
    os_sha256_add(sha, ppn_slice(zeros, (size_t)size));
}

void os_sha256_end(struct os_sha256 *sha, struct ppn_hash *hash)
{
    if (sha->fast != NULL)
        gnutls.deinit(sha->fast, hash != NULL ? hash->bytes : NULL);
    else if (hash != NULL)
        crypto_hash_sha256_final(&sha->plain, hash->bytes);
    sha->fast = NULL;
}
