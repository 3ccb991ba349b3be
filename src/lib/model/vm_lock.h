// SPDX-License-Identifier: ISC
#pragma once

/* The key of an encrypted VM, wrapped so that it may be stored and sent: only the pool's key opens
 * it. pool/keys/vm_key.h makes and opens it. */

#include <stdbool.h>
#include <stdint.h>

enum {
    PPN_POOL_KEY_ID_SIZE = 8,
    PPN_KEY_ID_SIZE = 16,
    PPN_SEALED_KEY_SIZE = 80,
    PPN_ENCRYPTION_OVERHEAD = 40 /* nonce and tag, added by encrypting with a VM's key */
};

struct ppn_vm_lock {
    uint8_t pool_key_id[PPN_POOL_KEY_ID_SIZE]; /* identifies the pool key that opens the lock */
    uint8_t key_id[PPN_KEY_ID_SIZE];           /* identifies the VM's key, whatever wraps it */
    uint8_t sealed_key[PPN_SEALED_KEY_SIZE];
};

/* The key_id of a sealed VM begins with this prefix. Keys are found by their id, so no other VM can
 * get the key of a sealed one. The prefix also preserves the isolation level on a machine with
 * 0.3.0, which drops newer fields. */
#define PPN_SEALED_MARK "sealed"

static inline bool ppn_vm_lock_sealed(const struct ppn_vm_lock *lock)
{
    return __builtin_memcmp(lock->key_id, PPN_SEALED_MARK, sizeof(PPN_SEALED_MARK) - 1) == 0;
}
