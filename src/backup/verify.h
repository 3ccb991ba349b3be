// SPDX-License-Identifier: ISC
#pragma once

/* Verifies and repairs every backup destination, whether or not a schedule uses it. The *verifier* of
 * a destination is the live machine with the lowest id that can open it and has the feature.
 *
 *   intact   -> damaged      a verification finds damage, and repairs the repository
 *   damaged  -> intact       the next backup stores the lost data again, as a survey then confirms
 *   damaged  -> written off  after a week; the backups keep their gaps, and prunes resume
 *
 * core/backup_verify.h decides what is due, verify_task.c runs it in slices, and
 * restic/restic_repair.h has the rules of a repair.
 *
 * Invariants:
 * 1. The record of a destination only guides the work. Without it, the rotation starts over.
 * 2. The position advances only after the damage before it is repaired, or recorded as pending.
 * 3. No slice begins while this machine makes a backup.
 *
 *   what fails                      then
 *   the destination is unplugged    scheduled work waits silently, and tries again every hour
 *   the daemon or the power         the task repeats its slice
 *   a read, or a repair             a problem is raised, and the work is tried again every day
 *   the verifier                    the next machine continues from the record; a folder waits */

#include "backup/core/backup_verify.h"
#include "backup/retention.h"

/* Private shared settings. Each name ends with the destination's key. */
#define VERIFY_RECORD_PREFIX  "backup-verified/"
#define VERIFY_LIMIT_PREFIX   "backup-verify-limit/"
#define VERIFY_SUSPECT_PREFIX "backup-suspect/"

/* Sets backups->verifier, and registers the kind of task. Returns false if memory runs out. */
bool node_verifier_open(struct node_backups *backups, struct node_report *report,
                        struct retention_history history);
void node_verifier_close(struct node_backups *backups);

/* Finds the destination's verifier. */
enum ppn_error node_verifier_of(const struct node_pool *pool, const struct restic_repository *repo,
                                struct ppn_node_id *verifier,
                                struct ppn_failure *failure) PPN_CHECK;

/* Reports that a job has met damage, in this backup or, with "", elsewhere in the destination.
 * `pieces` is the "suspects" of its answer, or NULL. */
void node_verify_suspect(struct node_backups *backups, const char *location, const char *backup,
                         const json_t *pieces);

/* Whether the backup is known to be damaged. `lost_bytes` may be NULL. */
bool node_verify_is_damaged(const struct node_backups *backups, const char *key, const char *backup,
                            uint64_t *lost_bytes);
/* Whether a VM with this REPORT_MADE needs a new backup now. True at most once after each repair. */
bool node_verify_needs_backup(const struct node_backups *backups, const struct report_event *made);
/* False while the record may not name all damaged backups: there are too many, or newer backups may
 * share damage that could not be repaired. */
bool node_verify_may_forget(const struct node_backups *backups, const char *key);
/* False while restic would refuse. If the destination is `full`, the write-off is brought forward. */
bool node_verify_may_prune(const struct node_backups *backups, const char *key, bool full);

/* The texts are valid until the loop's next turn. */
struct verify_status {
    int64_t found_ms;
    bool recent; /* the damage was found within BACKUP_DAMAGE_S */
    uint64_t damaged_files, damaged_backups;
    uint64_t lost_backups;       /* by that damage; they are no longer listed */
    char vm[PPN_NAME_MAX + 1];   /* a VM whose latest backup there is damaged, or "" */
    const char *note, *obstacle; /* why the verification or the repair failed, or "" */
};

struct verify_status node_verify_status(const struct node_backups *backups, const char *key);
/* The destination's "verification", as in openapi.yaml. */
json_t *node_verify_json(const struct node_backups *backups, const struct restic_repository *repo);
