// SPDX-License-Identifier: ISC
#pragma once

/* The backup key: an X25519 key that is derived from the recovery phrase, and that no machine stores
 * (docs/internals/backups.md). The passwords of backup destinations are sealed to it.
 *
 * Only trusted members know its public half. A box that opens therefore also shows that one of them
 * wrote it, and not the operator of a backup server. The caller wipes every secret. */

#include "pool/keys/vm_key.h"

enum { BACKUP_BOX_CLEAR_MAX = 256, BACKUP_BOX_SIZE = BACKUP_BOX_CLEAR_MAX + 48 };

struct backup_secret {
    uint8_t bytes[KEYS_SIZE];
};

struct backup_key {
    uint8_t bytes[KEYS_SIZE];
};

struct backup_box {
    uint8_t bytes[BACKUP_BOX_SIZE];
};

/* Proves that a backup key comes from the same phrase as a recovery key and a pool key. The pool
 * can check those two, so a stolen machine cannot plant a backup key of its own. It is stored and
 * sent as these bytes. */
struct backup_certificate {
    struct backup_key key;
    uint8_t recovery_key[KEYS_SIZE]; /* the admission log has only its hash */
    uint8_t by_recovery_key[2 * KEYS_SIZE], by_pool_key[2 * KEYS_SIZE];
};

/* `seed` is as for keys_pool_from_phrase. */
void backup_secret_from_phrase(const uint8_t seed[static KEYS_SIZE], struct backup_secret *secret);
struct backup_certificate backup_certificate_from_phrase(const uint8_t seed[static KEYS_SIZE]);
/* Each of these functions checks one of the two signatures. */
bool backup_certificate_by_recovery_key(const struct backup_certificate *certificate);
bool backup_certificate_by_pool_key(const struct backup_certificate *certificate,
                                    const struct keys_pool_public *pool);

/* Pads `clear` with zeros, so that a box hides its length. Returns false if the key is invalid. */
bool backup_box_seal(const struct backup_key *key, struct ppn_slice clear, struct backup_box *box);
/* Returns false if the box is damaged, or is sealed to another key. */
bool backup_box_open(const struct backup_secret *secret, const struct backup_box *box,
                     uint8_t clear[static BACKUP_BOX_CLEAR_MAX]);
