// SPDX-License-Identifier: ISC
#pragma once

/* Encrypts the two things beside its disk that an encrypted VM must hide: the cloud-init seed,
 * which has the user-data, and the login secret. Their keys are derived from the VM's key. The
 * encrypted seed keeps the name seed.img, so whatever stores or sends a VM needs no key for it. */

#include "lib/base/error.h"
#include "pool/keys/vm_key.h"
#include "vm/core/vm_msg.h"

#define VM_SEED_FILE  "seed.img"
#define VM_SEED_MAGIC "ppn-sealed-seed-1\n"

enum {
    VM_SEED_CLEAR_BYTES = 256 * 1024,
    VM_LOGIN_CLEAR_BYTES = sizeof(((struct vm_record *)0)->login_secret),
    VM_SEED_MAGIC_BYTES = sizeof(VM_SEED_MAGIC) - 1,
    VM_SEED_OVERHEAD = VM_SEED_MAGIC_BYTES + PPN_ENCRYPTION_OVERHEAD,
    VM_SEED_BYTES_MAX = VM_SEED_CLEAR_BYTES + VM_SEED_OVERHEAD
};

/* The size of a new seed.img. */
size_t vm_seed_bytes(const struct ppn_vm_config *config);

/* It needs only the first VM_SEED_MAGIC_BYTES of the file. */
bool vm_seed_is_encrypted(struct ppn_slice file);
/* `ciphertext` gets clear.size + VM_SEED_OVERHEAD bytes. */
void vm_seed_encrypt(const struct vm_key *key, struct ppn_slice clear, uint8_t *ciphertext);
/* Fails with CORRUPT if the seed is not encrypted, was changed, or was encrypted with another
 * key. */
enum ppn_error vm_seed_decrypt(const struct vm_key *key, struct ppn_slice ciphertext,
                               uint8_t clear[static VM_SEED_CLEAR_BYTES], size_t *size,
                               struct ppn_failure *failure) PPN_CHECK;

/* Both read seed.img in `directory`, and block. The first durably writes it encrypted as `name`;
 * `old_key` is NULL if it is plain now. */
enum ppn_error vm_seed_encrypt_file(const char *directory, const struct vm_key *old_key,
                                    const struct vm_key *key, const char *name,
                                    struct ppn_failure *failure) PPN_CHECK;
enum ppn_error vm_seed_decrypt_file(const char *directory, const struct vm_key *key,
                                    uint8_t clear[static VM_SEED_CLEAR_BYTES], size_t *size,
                                    struct ppn_failure *failure) PPN_CHECK;

/* Fills login_sealed and firewall_tag, and wipes login_secret. */
void vm_login_encrypt(struct vm_record *record, const struct vm_key *key);
enum ppn_error vm_login_decrypt(const struct vm_record *record, const struct vm_key *key,
                                uint8_t secret[static VM_LOGIN_CLEAR_BYTES],
                                struct ppn_failure *failure) PPN_CHECK;
