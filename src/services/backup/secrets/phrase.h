// SPDX-License-Identifier: ISC
#pragma once

/* Seals secrets to the pool's recovery phrases, and opens them while a phrase is held on this machine.
 *
 * A phrase is *enrolled* once the pool has the certificate of its backup key, in the private shared
 * setting backup-phrase/ID. It is *current* while it yields one of the pool's recovery keys or the
 * pool key.
 *
 *   none --the owner enters a phrase--> held --30 minutes--> none
 *                                       held <--a restore starts, or the last one ends--> pinned
 *
 * Invariants:
 *   1. Secrets are sealed only to current phrases.
 *   2. The secret half of a backup key stays in this daemon's locked memory.
 *   3. That secret is usable for exactly as long as the pool key of the entered phrase
 *      (node/keys/keys.h).
 *
 *   failure                              result
 *   the daemon restarts                  the phrase must be entered again; opened destinations stay open
 *   a member that restores goes silent   the 30 minutes start, and stop again if it returns in time */

#include <jansson.h>

#include "node/pool/shared_settings.h"
#include "pool/admission/entry.h"
#include "pool/keys/backup_key.h"

struct node_backups;
struct node_flows;
struct node_phrase;

enum { NODE_PHRASES_MAX = ADMISSION_RECOVERY_MAX + 1 };

/* ---- sealing ---- */

struct node_phrase_keys {
    uint32_t count;
    struct backup_key keys[NODE_PHRASES_MAX];
    bool incomplete; /* a current phrase is not enrolled yet, and should be entered once */
};

/* The backup keys of the current phrases. The result is valid until the next loop iteration. */
const struct node_phrase_keys *node_phrase_keys(const struct node_backups *backups);
/* Returns an array with one box for each current phrase, as hex strings. `secret` has at most
 * BACKUP_BOX_CLEAR_MAX bytes. */
json_t *node_phrase_seal(const struct node_backups *backups, struct ppn_slice secret);
/* Returns UNAUTHORIZED if the phrase is not current. In other respects it works like
 * node_shared_set. */
enum ppn_error node_phrase_enrol(const struct node_backups *backups,
                                 const struct backup_certificate *certificate,
                                 node_shared_done_fn *done, void *context,
                                 struct ppn_failure *failure) PPN_CHECK;

/* ---- opening ---- */

/* Replaces the held phrase, which may be that of any pool. Returns CONFLICT if no pool key is
 * held. */
enum ppn_error node_phrase_hold(const struct node_backups *backups,
                                const struct backup_secret *entered,
                                struct ppn_failure *failure) PPN_CHECK;
bool node_phrase_held(const struct node_backups *backups);
/* Opens the first box of the array that fits the held phrase. Returns false if there is none. */
bool node_phrase_unseal(const struct node_backups *backups, const json_t *boxes, uint8_t *secret,
                        size_t size);
/* Keeps a held phrase from expiring while this member, which may be this node, runs restores. */
void node_phrase_pin(const struct node_backups *backups, const struct ppn_node_id *member);

/* Returns NULL if memory runs out. */
struct node_phrase *node_phrase_open(const struct node_flows *flows);
/* NULL is allowed. */
void node_phrase_close(struct node_phrase *phrase);
