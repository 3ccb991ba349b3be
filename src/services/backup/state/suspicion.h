// SPDX-License-Identifier: ISC
#pragma once

/* Backups share their data, so damage that any job finds makes all backups in that destination
 * *suspect*, until a verification (verify.h) has found out which of them depend on it.
 *
 *   trusted -> suspect   a job finds damage, on any machine
 *   suspect -> suspect   another job does; the suspicion grows, and gets a new time
 *   suspect -> trusted   a verification has read everything in question, and has run a survey
 *
 * Invariants:
 * 1. A suspect backup never counts as good, but can be restored.
 * 2. No backup is deleted from a suspect destination.
 * 3. Only reading ends a suspicion. A cancellation, a failure or the passing of time does not.
 *
 *   what fails                       then
 *   the setting cannot be written    this machine acts on it from memory, and tries again
 *   the job is cancelled or dies     its damage counts, because it is reported before the answer
 *   the verification                 the backups stay suspect, and the problem gives the cause
 *   two machines write at once       the loser adds its report again, unless it has restarted */

#include <jansson.h>

#include "services/backup/core/backup_verify.h"

struct node_backups;

enum sighting_source {
    SIGHTED_BY_READER,
    SIGHTED_BY_BACKUP,
    SIGHTED_BY_LISTING,
    SIGHTED_BY_VERIFICATION
};

/* Damage that a job has found. */
struct damage_sighting {
    const char *key;        /* the destination's key */
    const char *backup;     /* the backup that the job was reading, or "" */
    const json_t *suspects; /* its keys name pieces, or files of the repository; may be NULL */
    enum sighting_source source;
};

void node_suspicion_raise(struct node_backups *backups, const struct damage_sighting *sighting);
/* Stores this machine's reports again if they are missing from the shared setting. */
void node_suspicion_flush(struct node_backups *backups);

/* All zeros if the destination is trusted. `suspects` is valid until the next change. */
struct suspicion {
    int64_t at_ms;        /* when damage was last found; it identifies the suspicion */
    int64_t unlocated_ms; /* when damage was last found that could be anywhere, or 0 */
    int64_t awaited_ms;   /* when a backup first waited for the verification, or 0 */
    const json_t *suspects;
    enum backup_suspicion kind;
    bool tried; /* a verification has ended without resolving the suspicion */
};

struct suspicion node_suspicion_of(const struct node_backups *backups, const char *key);
bool node_is_suspect(const struct node_backups *backups, const char *key);

/* Asks for the verification to begin now. Returns false once waiting for it is pointless. */
bool node_suspicion_await(struct node_backups *backups, const char *key);
/* Whether a backup may be waiting for the verification. */
bool node_suspicion_is_awaited(const struct node_backups *backups, const char *key);
