// SPDX-License-Identifier: ISC
#pragma once

/* What the files behind secrets.h share. */

#include "node/pool/shared_erase.h"
#include "node/pool/shared_settings.h"
#include "pool/keys/vm_key.h"
#include "services/backup/core/backup_secrets.h"
#include "services/backup/restic/restic_repository.h"
#include "services/backup/state/flow.h"

/* Reports store these numbers. */
enum secrets_keys { SECRETS_READY, SECRETS_LOCKED, SECRETS_AWAY, SECRETS_SWAP, SECRETS_NO_RUNTIME };
enum secrets_disk { SECRETS_ERASED, SECRETS_CLEAR, SECRETS_STUCK };

/* What a trusted machine tells the others, in the shared setting backup-secrets/NODE. */
struct secrets_report {
    enum secrets_keys keys;
    enum secrets_disk disk;
    bool trial;
    bool waits; /* it would encrypt a setting, but the pool does not release its key */
};

struct node_secrets {
    struct node_backups *backups;
    struct node_shared_watch watch;
    struct os_timer timer;
    struct secrets_report own;
    uint64_t unlocks;
    struct ppn_vm_lock fresh; /* the key for the next setting that this machine replaces */
    /* The clear form of the settings that were entered here while the machine could not hold their
     * key. Each is listed under its field "encrypted". */
    json_t *entered;
    struct node_shared_erasure erasure;
    uint64_t searched; /* a hash of the settings whose secrets the old stores no longer have */
};

/* ---- secrets_setting.c: the stored form ---- */

/* The fields of a repository's JSON that are secret, ended by NULL. */
extern const char *const secrets_fields[];

/* Iterates over the settings of all destinations and views. Start with *cursor = 0. */
bool secrets_next(const struct node_shared *shared, uint32_t *cursor,
                  struct node_shared_entry *entry);
bool secrets_are_clear(const json_t *value);
/* Returns false unless the setting is encrypted. */
bool secrets_lock_of(const json_t *value, struct ppn_vm_lock *lock);
/* Returns NULL if memory runs out. */
json_t *secrets_encrypt(const json_t *clear, const struct ppn_vm_lock *lock,
                        const struct vm_key *key);
/* Returns the clear form of any setting, or NULL if its key is not here. */
json_t *secrets_decrypt(const struct node_secrets *secrets, const json_t *value);

/* ---- secrets_members.c ---- */

void secrets_report_own(const struct node_secrets *secrets);
/* Whether this member runs restic for the repository, when it is on. */
bool secrets_is_runner(const struct node_pool *pool, const struct restic_repository *repo,
                       const struct ppn_node_id *member);
/* What keeps the repository's setting from being encrypted. */
enum backup_secrets_obstacle secrets_obstacle(const struct node_secrets *secrets,
                                              const struct restic_repository *repo,
                                              struct ppn_node_id *member);
bool secrets_all_are_ready(const struct node_secrets *secrets);
/* Returns UNREACHABLE, with the step that unlocks the member. */
enum ppn_error secrets_explain(const struct node_pool *pool, const struct ppn_node_id *member,
                               enum secrets_keys keys, struct ppn_failure *failure);

/* ---- secrets_erase.c ---- */

/* Erases what the disk still has of secrets that are no longer clear. Call it at each poll. */
enum secrets_disk secrets_erase(struct node_secrets *secrets);
/* Erases the SSH keys that 0.6.0 has left in the work folders. */
void secrets_erase_key_files(const struct node_pool *pool);
/* Erases the SSH key that was created for the web UI, once the pool has it. Call it at each poll. */
void secrets_erase_web_key(const struct node_secrets *secrets);
