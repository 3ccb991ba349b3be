// SPDX-License-Identifier: ISC
#pragma once

/* Evaluates a backup destination from the results of its verification and its pending deletions. */

#include "services/backup/core/backup_cover.h"
#include "services/backup/core/backup_secrets.h"
#include "services/problem/core/list.h"

/* None of the strings is NULL. */
struct problem_destination {
    const char *location;
    int64_t found_unix_ms; /* when the latest damage was found */
    bool recent;           /* that damage is recent enough to report */
    bool suspect;          /* a job has found damage that has not been checked yet */
    bool stuck;            /* a verification has ended without clearing `suspect` */
    uint64_t repaired_files, affected_backups;
    const char *vm;       /* a VM whose latest backup there is damaged, or "" */
    const char *failure;  /* why the verification failed, or "" */
    const char *obstacle; /* why the repair failed, or "" */
};

void problem_evaluate_destination(struct problem_list *list, const struct problem_subject *pool,
                                  const struct problem_destination *destination);

/* A repository that has vanished, or has lost backups that PPN did not expire. */
struct problem_loss {
    const char *location, *key;
    const char *as_of; /* when it was last intact, or ""; NULL if it cannot have versions */
    int64_t found_unix_ms;
    uint64_t lost_backups; /* 0 if the whole repository is gone */
};

void problem_evaluate_loss(struct problem_list *list, const struct problem_subject *pool,
                           const struct problem_loss *loss);

/* A bucket's protection from the pool's own key. None of the strings is NULL, and a time may be 0
 * for never. */
struct problem_protection {
    const char *location;
    const char *note;    /* why it is not better protected */
    const char *failure; /* why its checks fail */
    const char *rule;    /* what a lifecycle rule does to the backups: "expiry", "archive" or "" */
    int64_t now_unix_ms;
    int64_t ends_unix_ms; /* when the locks that it depends on expire */
    int64_t weakened_unix_ms, failing_unix_ms;
};

void problem_evaluate_protection(struct problem_list *list, const struct problem_subject *pool,
                                 const struct problem_protection *protection);

/* A scheduled destination that gets no backups. */
struct problem_stopped {
    enum backup_obstacle obstacle;
    const char *location, *cause;
    const char *every; /* the schedule's interval */
    bool is_second;
};

void problem_evaluate_stopped(struct problem_list *list, const struct problem_subject *pool,
                              const struct problem_stopped *stopped);

/* The last restore of a whole pool, if it has failed. */
struct problem_restore {
    const char *task, *cause;
    int64_t age_ms;
};

void problem_evaluate_restore(struct problem_list *list, const struct problem_subject *pool,
                              const struct problem_restore *restore);

/* No machine that could open the destination has its key. */
void problem_evaluate_locked(struct problem_list *list, const struct problem_subject *pool,
                             const char *location, const struct ppn_failure *why);

void problem_evaluate_secrets(struct problem_list *list, const struct problem_subject *pool,
                              enum backup_secrets_obstacle obstacle, const char *node);
/* The destination's SSH key may still be in a home folder. */
void problem_evaluate_key_file(struct problem_list *list, const struct problem_subject *pool,
                               const char *location);

struct problem_deletion {
    const char *location, *vm;
    int64_t asked_unix_ms, left_ms;
    const char *failure; /* why it keeps failing, or "" */
};

void problem_evaluate_deletion(struct problem_list *list, const struct problem_subject *pool,
                               const struct problem_deletion *deletion);
