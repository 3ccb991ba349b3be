// SPDX-License-Identifier: ISC
#pragma once

/* The pool's key, the key of a VM, and what is derived from them (docs/internals/encryption.md).
 * All of it is libsodium: crypto_kdf, crypto_box_seal and XChaCha20-Poly1305. It draws random
 * numbers, so it is not a pure core. The caller wipes every secret with sodium_memzero. */

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/error.h"
#include "lib/base/slice.h"
#include "lib/model/vm_lock.h"

enum { KEYS_SIZE = 32, KEYS_TEXT = 2 * KEYS_SIZE + 1 };

struct keys_pool_secret {
    uint8_t bytes[KEYS_SIZE];
};

struct keys_pool_public {
    uint8_t box[KEYS_SIZE];  /* X25519: the keys of VMs are sealed to it */
    uint8_t sign[KEYS_SIZE]; /* Ed25519: it verifies the settings */
};

/* `seed` is the first half of the recovery key's secret, as derived from the recovery phrase. The
 * derivation is one-way, so whoever can open disks still cannot use the recovery key. */
void keys_pool_from_phrase(const uint8_t seed[static KEYS_SIZE], struct keys_pool_secret *secret);
/* The key that only sealed machines get. Everything that is said about the pool's key applies to it
 * too. */
void keys_sealing_from_phrase(const uint8_t seed[static KEYS_SIZE],
                              struct keys_pool_secret *secret);
struct keys_pool_public keys_pool_public(const struct keys_pool_secret *secret);
void keys_pool_id(const struct keys_pool_public *key, uint8_t id[static PPN_POOL_KEY_ID_SIZE]);
/* The seed of the pair whose public half is `sign`. */
void keys_pool_sign_seed(const struct keys_pool_secret *secret, uint8_t seed[static KEYS_SIZE]);

struct vm_key {
    uint8_t bytes[KEYS_SIZE];
};

void vm_key_new(struct vm_key *key);
/* Wraps the key for the pool's key or, with `sealed`, for the sealing key. INVALID means that
 * `pool` is not a valid key. */
enum ppn_error vm_key_lock(const struct vm_key *key, const struct keys_pool_public *pool,
                           bool sealed, struct ppn_vm_lock *lock) PPN_CHECK;
/* Like vm_key_lock for a sealed VM, but the lock also says that the VM has no internet. It opens like
 * any other, and nobody can remove the mark without the key. */
enum ppn_error vm_key_lock_offline(const struct vm_key *key, const struct keys_pool_public *pool,
                                   struct ppn_vm_lock *lock) PPN_CHECK;
/* Whether the lock has that mark. A missing mark proves nothing unless the lock opens. */
bool vm_key_is_locked_offline(const struct vm_key *key, const struct ppn_vm_lock *lock);
/* Returns UNAUTHORIZED if the key was sealed to another pool key, and CORRUPT if the sealed key is
 * damaged. */
enum ppn_error vm_key_unlock(const struct ppn_vm_lock *lock, const struct keys_pool_secret *pool,
                             struct vm_key *key, struct ppn_failure *failure) PPN_CHECK;
/* Whether this is the key that is sealed in `lock`. */
bool vm_key_fits(const struct vm_key *key, const struct ppn_vm_lock *lock);

/* Each use has its own derived key. Stored data depends on the numbers. */
enum vm_key_use {
    VM_KEY_LUKS = 2,
    VM_KEY_TPM = 3,
    VM_KEY_SEED = 4,
    VM_KEY_LOGIN = 5,
    VM_KEY_MOVE = 7,
    VM_KEY_LAYOUT = 9,
    VM_KEY_FIREWALL = 10,
    VM_KEY_LOGIN_TAGGED = 11, /* see vm/secret/vm_firewall_tag.h */
    VM_KEY_OFFLINE_LOCK = 12
};

/* For QEMU and swtpm, which take a secret as text: 64 hex digits. */
void vm_key_text(const struct vm_key *key, enum vm_key_use use, char text[static KEYS_TEXT]);

/* Encrypts and authenticates. `sealed` gets clear.size + PPN_ENCRYPTION_OVERHEAD bytes. */
void vm_key_encrypt(const struct vm_key *key, enum vm_key_use use, struct ppn_slice clear,
                    uint8_t *sealed);
/* `clear` gets sealed.size - PPN_ENCRYPTION_OVERHEAD bytes. Returns CORRUPT if the data was
 * changed, truncated, or encrypted with another key or for another use. */
enum ppn_error vm_key_decrypt(const struct vm_key *key, enum vm_key_use use,
                              struct ppn_slice sealed, uint8_t *clear) PPN_CHECK;
