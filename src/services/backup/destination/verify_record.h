// SPDX-License-Identifier: ISC
#pragma once

/* What the pool knows about the damage in each destination, from its verifications (verify.h).
 * docs/internals/backups.md lists the fields of the record. */

#include "services/backup/state/report_event.h"
#include "services/backup/state/verify_setting.h"

struct restic_snapshot;

/* Whether a backup may be damaged although it is not known to be. That is the case if the
 * destination is suspect, or if it had lost data at a survey that did not cover this backup. */
bool node_verify_is_suspect(const struct node_backups *backups, const char *key,
                            const struct restic_snapshot *backup);
/* The time of the VM's newest good backup in the destination of this REPORT_MADE, or 0. */
int64_t node_verify_good_ms(const struct node_backups *backups, const struct report_event *made);

/* Whether a new backup could come to depend on data that is known to be lost. */
bool node_verify_has_loss(const struct node_backups *backups, const char *key);
/* A restic order that changes nothing, and whose answer lists the backups that are "damaged". */
json_t *node_verify_survey_order(const struct node_backups *backups, const char *key);
/* Whether a VM with this REPORT_MADE needs a new backup now. It returns true at most once after
 * each repair. */
bool node_verify_needs_backup(const struct node_backups *backups, const struct report_event *made);
/* Returns false while the record may not list all damaged backups. That happens if the destination
 * is suspect, if there are too many damaged backups, or if newer backups may share damage that
 * could not be repaired. */
bool node_verify_may_forget(const struct node_backups *backups, const char *key);
/* Returns false while restic would refuse to prune. If the destination is `full`, the write-off is
 * brought forward. */
bool node_verify_may_prune(const struct node_backups *backups, const char *key, bool full);

/* The texts are valid until the next loop iteration. */
struct verify_status {
    int64_t found_ms;
    int64_t suspected_ms; /* 0 unless the destination is suspect */
    bool stuck;           /* a verification has ended without resolving the suspicion */
    bool recent;          /* the damage was found within BACKUP_DAMAGE_S */
    uint64_t damaged_files, damaged_backups;
    uint64_t lost_backups;       /* backups lost to that damage; they are no longer listed */
    char vm[PPN_NAME_MAX + 1];   /* a VM whose latest backup there is damaged, or "" */
    const char *note, *obstacle; /* why the verification or the repair failed, or "" */
};

struct verify_status node_verify_status(const struct node_backups *backups, const char *key);
/* The destination's "verification", as in openapi.yaml. */
json_t *node_verify_json(const struct node_backups *backups, const struct restic_repository *repo);
