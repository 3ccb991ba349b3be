// SPDX-License-Identifier: ISC
#pragma once

/* Deletes the backups of a removed VM from one destination, SCHEDULE_WAIT_DAYS after the owner asked.
 * The destination's verifier (verify.h) counts the days and does the work.
 *
 *   none    -> waiting   the owner asks; a problem and an alert announce it
 *   waiting -> none      someone cancels, the VM returns or is restored, or it gets a new backup there
 *   waiting -> deleted   the days have passed: forget the backups, prune, and drop the request
 *
 * In an append-only destination, a request that is due waits for the owner's stronger key (expiry.h).
 *
 * Invariants:
 * 1. The count of days is stored in a separate setting, so that updating it cannot overwrite a
 *    cancellation.
 * 2. A clock jump counts as one day at most, and a new request does not inherit the days of an
 *    earlier one.
 * 3. The request stays until the backups are gone, so interrupted work is repeated. */

#include "node/pool/shared_settings.h"
#include "services/backup/retention/retention.h"

#define DELETION_PREFIX      "backup-deletion/"      /* followed by KEY/VM */
#define DELETION_WAIT_PREFIX "backup-deletion-wait/" /* followed by the destination's key */

enum { DELETION_FORGET_MAX = 1024 }; /* the most backups in one run of restic */

struct backup_deletion {
    struct ppn_request_id vm;
    char name[PPN_NAME_MAX + 1];
    /* the sequence number of the VM's latest backup at the time of the request */
    uint64_t sequence;
    int64_t asked_ms;
    int64_t due_ms; /* an estimate; not stored */
    /* why it keeps failing, or ""; stored with the count */
    char failure[PPN_PROTECTION_NOTE_MAX + 1];
};

/* Iterates over a destination's requests. Start with *cursor = 0; false means the end. */
bool node_deletion_next(const struct node_backups *backups, const char *key, uint32_t *cursor,
                        struct backup_deletion *deletion);
bool node_deletion_find(const struct node_backups *backups, const char *key,
                        const struct ppn_request_id *vm, struct backup_deletion *deletion);
/* Stores the request, or removes it if asked_ms is 0. In other respects it works like
 * node_shared_set. */
enum ppn_error node_deletion_store(const struct node_backups *backups, const char *key,
                                   const struct backup_deletion *deletion,
                                   node_shared_done_fn *done, void *context,
                                   struct ppn_failure *failure) PPN_CHECK;
void node_deletion_drop(const struct node_backups *backups, const char *key,
                        struct backup_deletion deletion);
/* Drops the requests for this VM's backups in every destination. */
void node_deletion_drop_all(const struct node_backups *backups, const struct ppn_request_id *vm);
/* Whether the request's waiting period is over. */
bool node_deletion_is_due(const struct node_backups *backups, const char *key,
                          const struct backup_deletion *deletion);
/* The destination's "deletions", as in openapi.yaml. */
json_t *node_deletions_json(const struct node_backups *backups, const char *key);

/* The verifier owns this struct, and sets the first two fields. */
struct node_deleter {
    struct node_backups *backups;
    struct retention_history history;

    struct node_restic *job; /* NULL while the deleter is idle */
    struct restic_repository repo;
    char key[RESTIC_REPOSITORY_KEY_TEXT];
    struct backup_deletion deletion;
    struct retention_entry entry;
    bool more; /* the VM has more backups than one run forgets */
    struct ppn_instant retry_at;
    struct ppn_streak failures;
    char failure[PPN_PROTECTION_NOTE_MAX + 1]; /* why `deletion` keeps failing, or "" */
};

/* Counts the days of the destination's requests. With `may_begin`, it starts one that is due. */
void node_deleter_work(struct node_deleter *deleter, const struct restic_repository *repo,
                       bool may_begin);
