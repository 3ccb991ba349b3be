// SPDX-License-Identifier: ISC
#pragma once

/* Encrypts the passwords and credentials of the backup destinations and views with the pool key, so
 * that a machine that is switched off opens no backup. Each such shared setting is in one of these
 * states:
 *
 *   clear --the pool has a key, and there is no obstacle--> encrypted --a rotation--> encrypted again
 *
 * A setting is encrypted with a key of its own, which is wrapped, released and held like that of a VM
 * (vm/host/state/vm_keys.h). Every trusted machine asks for it in advance. A machine that does not get it is
 * *locked*: it knows the destination, but not the secrets.
 *
 * Invariants:
 *   1. A stored setting is replaced only with a key that the pool has just released to this machine,
 *      so a pool that has lost its key never loses a password too.
 *   2. Such a replacement never undoes a change by the owner (node_shared_reencode).
 *   3. Every member can read the encrypted form before it is first written, also after a rollback.
 *   4. The recovery sheet and the escrow (escrow.h) do not depend on any of this.
 *   5. An encrypted setting becomes clear again only if newer credentials arrive from a machine that
 *      had not seen it (credentials.h). Those are then encrypted in turn.
 *
 *   failure                           result
 *   the machine is locked             its jobs fail with UNREACHABLE; a server is left to the others
 *   a machine cannot hold keys        secrets that are entered there work until its daemon stops
 *   0.6.0 adds the destination again  the encrypted setting stays, and a conflict is reported
 *   a machine is off                  it has the clear setting until it returns; a problem says so
 *   two machines encrypt at once      one setting wins, and the other machine asks for its key
 *   the daemon or the power           the old values are erased after the next start
 *   the disk is full                  erasing is retried, and a problem says so */

#include "node/pool/pool.h"
#include "services/backup/core/backup_secrets.h"
#include "services/backup/restic/restic_repository.h"

struct node_backups;

#define NODE_REPOSITORY_PREFIX "backup-place/"
#define NODE_VIEW_PREFIX       "backup-view/"

/* ---- settings ---- */

/* Reads a setting in either form. On a locked machine it succeeds without the secrets. */
bool node_secrets_read(const struct node_backups *backups, const json_t *value,
                       struct restic_repository *repo);
/* Returns the form in which to store `value`, the JSON of `repo`. Takes ownership of `value`.
 * `was_clear` means that it replaces a clear setting, so invariant 1 applies. `failure` is valid only
 * if the result is NULL. */
json_t *node_secrets_protect(const struct node_backups *backups,
                             const struct restic_repository *repo, bool was_clear, json_t *value,
                             struct ppn_failure *failure);

/* ---- locked machines ---- */

/* Returns OK if this machine can decrypt the repository's setting, BUSY for the few seconds in which
 * it asks for the key, and otherwise UNREACHABLE with the step that unlocks it. */
enum ppn_error node_secrets_need(const struct node_backups *backups,
                                 const struct restic_repository *repo,
                                 struct ppn_failure *failure) PPN_CHECK;
/* The same, but it also adds the secrets to the JSON of a destination that was read while they
 * were missing. A stronger S3 key in there stays. */
enum ppn_error node_secrets_complete(const struct node_backups *backups, json_t *destination,
                                     struct ppn_failure *failure) PPN_CHECK;
/* Returns UNREACHABLE if the member, which may be this machine, has reported that it is locked. */
enum ppn_error node_secrets_check_member(const struct restic_repository *repo,
                                         const struct ppn_node_id *member,
                                         struct ppn_failure *failure) PPN_CHECK;
/* Returns UNREACHABLE if the repository is encrypted and the member is not at home. A thief
 * who starts a stolen machine could otherwise have the others open the backups. */
enum ppn_error node_secrets_check_home(const struct restic_repository *repo,
                                       const struct ppn_node_id *member,
                                       struct ppn_failure *failure) PPN_CHECK;
/* Asks for the destinations' keys that this machine does not have. Returns true while it waits for
 * an answer. */
bool node_secrets_request_keys(const struct node_backups *backups);
/* Counts how often this machine has been unlocked. */
uint64_t node_secrets_unlocks(const struct node_backups *backups);

/* ---- what is still exposed ---- */

/* Why the secrets can be read from a disk although the pool has a key, and whose fault that is. */
enum backup_secrets_obstacle node_secrets_exposure(const struct node_backups *backups,
                                                   struct ppn_node_id *member);

/* Returns NULL if memory runs out. */
struct node_secrets *node_secrets_open(struct node_backups *backups);
/* NULL is allowed. */
void node_secrets_close(struct node_secrets *secrets);
