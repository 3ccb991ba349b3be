// SPDX-License-Identifier: ISC
#pragma once

/* The record of protection.h. docs/internals/backups.md has its fields. */

#include "node/pool/shared_settings.h"
#include "services/backup/restic/restic_repository.h"

struct node_backups;

enum { PROTECTION_CHECK_MS = 24 * 3600 * 1000, PROTECTION_RETRY_S = 3600 };

/* Whether the destination's key may delete backups, even if that only adds delete markers. It is
 * true while the answer is unknown. */
bool node_destination_may_delete(const struct node_backups *backups,
                                 const struct restic_repository *repo);
/* Whether the last check has found that the key cannot back up. A backup then repeats that check. */
bool node_destination_lacks_permission(const struct node_backups *backups,
                                       const struct restic_repository *repo);
/* The bucket's region from the last check, or "". It is valid until the next loop iteration. */
const char *node_protection_region(const struct node_backups *backups,
                                   const struct restic_repository *repo);

/* The field "protection" of a destination in the API. */
json_t *node_protection_json(const struct node_backups *backups,
                             const struct restic_repository *repo);
/* Returns the time until which the backup with this id is known to be locked, in Unix milliseconds,
 * or 0. */
int64_t node_backup_locked_until(const struct node_backups *backups, const char *location,
                                 const char id[static RESTIC_ID_TEXT]);

/* The times are in Unix milliseconds, or 0. The texts are valid until the next loop iteration. */
struct node_protection_trend {
    const char *note;    /* why the bucket is not better protected, or "" */
    const char *failure; /* why the checks fail, or "" */
    const char *rule;    /* see s3_access.h */
    int64_t ends_ms;     /* when the locks expire, if nothing else protects the bucket */
    int64_t weakened_ms; /* when the bucket was found to have lost its protection */
    int64_t failing_ms;  /* when the checks began to fail */
};

struct node_protection_trend node_protection_trend(const struct node_backups *backups,
                                                   const struct restic_repository *repo);

/* Call it when a destination is added. `answer` is ppn-backup's answer to `prepare`. */
void node_protection_added(struct node_backups *backups, const struct restic_repository *repo,
                           const json_t *answer);
void node_protection_forget(struct node_backups *backups, const struct restic_repository *repo);

/* ---- for the checks ---- */

/* Returns the record of this repository, or NULL. */
const json_t *protection_record(const struct node_backups *backups,
                                const struct restic_repository *repo);
/* The milliseconds since the destination's current key was checked, or INT64_MAX if it never was. */
int64_t protection_age_ms(const json_t *record, const struct restic_repository *repo);
/* Whether the key and the bucket's rules should be checked now. */
bool protection_is_due(const json_t *record, const struct restic_repository *repo);

/* Merges `fields` into the record. A null value removes a field. `done` is as for
 * node_shared_set. */
enum ppn_error protection_update(const struct node_backups *backups,
                                 const struct restic_repository *repo, json_t *fields,
                                 node_shared_done_fn *done, void *context,
                                 struct ppn_failure *failure) PPN_CHECK;
/* The same, but it takes ownership of `fields`, which may be NULL, and only logs a failure. */
void protection_store(const struct node_backups *backups, const struct restic_repository *repo,
                      json_t *fields);
/* Returns new fields for protection_update, from ppn-backup's answer about this destination. */
json_t *protection_fields(const struct restic_repository *repo, const json_t *answer);
