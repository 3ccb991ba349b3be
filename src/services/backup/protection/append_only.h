// SPDX-License-Identifier: ISC
#pragma once

/* S3 destinations whose key may not delete. The pool only adds to them, and leaves retention,
 * deletions and most repairs to an owner with a stronger key (expiry.h).
 *
 * A key's permissions can change between two checks (protection.h), so the server's answers also
 * update the state:
 *
 *   may delete  -> refused      a backup, a forget or a prune fails to delete something
 *   refused     -> may delete   a backup succeeds in deleting its untagged snapshot */

#include "services/backup/restic/restic_repository.h"

struct node_backups;
struct node_task;

bool node_is_append_only(const struct node_backups *backups, const struct restic_repository *repo);

/* The first digits of the ID of the VM's latest backup in that destination, or "". They come from the
 * pool's own record, so a key to the destination cannot forge them. */
const char *node_latest_backup(const struct node_backups *backups, const char *key,
                               const struct ppn_request_id *vm);

/* Records whether the server refused a backup's deletions, and notifies the owner of the first
 * refusal. */
void node_append_only_after_backup(const struct node_backups *backups,
                                   const struct restic_repository *repo, struct node_task *task,
                                   bool refused);
/* Returns whether the failure, which may be NULL, is a refused deletion, and records it if so. */
bool node_append_only_refused(const struct node_backups *backups,
                              const struct restic_repository *repo,
                              const struct ppn_failure *failure);

/* An S3 key that the owner supplies for one task. It must never be stored, logged or sent to
 * another machine, so it exists only in the task's memory, and is lost when the daemon restarts. */
struct backup_stronger_key {
    char id[RESTIC_SECRET_MAX + 1], secret[RESTIC_SECRET_MAX + 1];
};

/* Replaces the key in `repo`, which is the caller's own copy. It fails if the key is incomplete or
 * is the pool's own, or if the destination is not on S3. */
enum ppn_error node_stronger_key_apply(const struct node_backups *backups,
                                       const struct backup_stronger_key *key,
                                       struct restic_repository *repo,
                                       struct ppn_failure *failure) PPN_CHECK;

#define BACKUP_STRONGER_KEY_LOST                                                                   \
    PPN_FAILURE(PPN_ERROR_CLOSED,                                                                  \
                "ppn-node has restarted, and does not store the stronger key. Start again")
