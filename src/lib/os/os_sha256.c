// SPDX-License-Identifier: ISC
#include "lib/os/os_sha256.h"

#include <gnutls/crypto.h>

#include "lib/base/assert.h"

enum { ZEROS_SIZE = 16 * 1024 };

void os_sha256_begin(struct os_sha256 *sha)
{
    os_sha256_end(sha, NULL);
    sha->size_bytes = 0;
    int error = gnutls_hash_init(&sha->state, GNUTLS_DIG_SHA256);
    PPN_ASSERT(error == 0);
}

void os_sha256_add(struct os_sha256 *sha, struct ppn_slice bytes)
{
    int error = gnutls_hash(sha->state, bytes.data, bytes.size);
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
    if (sha->state != NULL)
        gnutls_hash_deinit(sha->state, hash != NULL ? hash->bytes : NULL);
    sha->state = NULL;
}
