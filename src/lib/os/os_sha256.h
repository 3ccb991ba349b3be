// SPDX-License-Identifier: ISC
#pragma once

/* Computes the SHA-256 of large data with GnuTLS, which uses the CPU's SHA instructions and is then
 * several times as fast as libsodium. Any thread may use it, and so may a confined helper. */

#include <stdint.h>

#include "lib/base/id.h"
#include "lib/base/slice.h"

/* Initialize it with zeros before the first os_sha256_begin. */
struct os_sha256 {
    struct hash_hd_st *state; /* a gnutls_hash_hd_t */
    uint64_t size_bytes;      /* the amount of data added so far */
};

/* May be called again, to start over. */
void os_sha256_begin(struct os_sha256 *sha);
void os_sha256_add(struct os_sha256 *sha, struct ppn_slice bytes);
void os_sha256_add_zeros(struct os_sha256 *sha, uint64_t size);
/* Frees the state. If `hash` is NULL, this may be called at any time. */
void os_sha256_end(struct os_sha256 *sha, struct ppn_hash *hash);
