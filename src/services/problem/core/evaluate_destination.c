// SPDX-License-Identifier: ISC
#include "services/problem/core/evaluate_destination.h"

#include <string.h>

enum { DAY_MS = 24 * 3600 * 1000, WEEK_MS = 7 * DAY_MS };

static const char *why_suspect(const struct problem_destination *destination)
{
    return destination->failure[0] != '\0'
               ? destination->failure
               : "the verification was interrupted, or its weekly limit is too low";
}

void problem_evaluate_destination(struct problem_list *list, const struct problem_subject *pool,
                                  const struct problem_destination *destination)
{
    const char *location = destination->location;
    const char *affected = PROBLEM_NUMBER(destination->affected_backups);
    uint64_t level = (uint64_t)destination->found_unix_ms;

    if (destination->obstacle[0] != '\0')
        PROBLEM_ADD(list, BACKUP_UNREPAIRED, pool, location, affected, destination->obstacle)
            ->level = level;
    else if (destination->vm[0] != '\0')
        PROBLEM_ADD(list, BACKUP_DAMAGED, pool, location, affected, destination->vm)->level = level;
    else if (destination->recent && destination->affected_backups > 0)
        PROBLEM_ADD(list, OLD_BACKUPS_DAMAGED, pool, location, affected)->level = level;
    else if (destination->recent)
        PROBLEM_ADD(list, BACKUP_REPAIRED, pool, location,
                    PROBLEM_NUMBER(destination->repaired_files))
            ->level = level;

    if (destination->stuck)
        PROBLEM_ADD(list, BACKUP_STILL_SUSPECT, pool, location, why_suspect(destination));
    else if (destination->suspect)
        PROBLEM_ADD(list, BACKUP_SUSPECT, pool, location);

    if (destination->failure[0] != '\0')
        PROBLEM_ADD(list, VERIFY_FAILED, pool, location, destination->failure);
}

void problem_evaluate_loss(struct problem_list *list, const struct problem_subject *pool,
                           const struct problem_loss *loss)
{
    const char *location = loss->location, *key = loss->key;
    const char *lost = PROBLEM_NUMBER(loss->lost_backups);
    uint64_t level = (uint64_t)loss->found_unix_ms;

    if (loss->as_of != NULL && loss->lost_backups == 0)
        PROBLEM_ADD(list, BUCKET_VANISHED, pool, location, key, loss->as_of)->level = level;
    else if (loss->as_of != NULL)
        PROBLEM_ADD(list, BUCKET_LOST_BACKUPS, pool, location, key, loss->as_of, lost)->level =
            level;
    else if (loss->lost_backups == 0)
        PROBLEM_ADD(list, DESTINATION_VANISHED, pool, location, key)->level = level;
    else
        PROBLEM_ADD(list, DESTINATION_LOST_BACKUPS, pool, location, key, lost)->level = level;
}

/* These have the lowest level, so that their alert never hides one about lost or damaged backups. */
void problem_evaluate_protection(struct problem_list *list, const struct problem_subject *pool,
                                 const struct problem_protection *protection)
{
    const char *location = protection->location;
    int64_t now_ms = protection->now_unix_ms, left_ms = protection->ends_unix_ms - now_ms;
    bool expires = strcmp(protection->rule, "expiry") == 0;

    if (protection->rule[0] != '\0')
        PROBLEM_ADD_ROW(list, expires ? PROBLEM_BUCKET_EXPIRES : PROBLEM_BUCKET_ARCHIVES, pool,
                        location, protection->rule);

    if (!expires && protection->weakened_unix_ms != 0 &&
        now_ms - protection->weakened_unix_ms < WEEK_MS)
        PROBLEM_ADD(list, PROTECTION_LOST, pool, location, protection->note);
    else if (protection->ends_unix_ms != 0 && left_ms < WEEK_MS)
        PROBLEM_ADD(list, LOCKS_EXPIRING, pool, location, left_ms > 0 ? PROBLEM_SPAN(left_ms) : "");

    if (protection->failing_unix_ms != 0 && now_ms - protection->failing_unix_ms >= DAY_MS)
        PROBLEM_ADD(list, PROTECTION_UNCHECKED, pool, location, protection->failure);
}

void problem_evaluate_stopped(struct problem_list *list, const struct problem_subject *pool,
                              const struct problem_stopped *stopped)
{
    static const enum problem_row rows[] = {[BACKUP_DESTINATION_UNKNOWN] =
                                                PROBLEM_SCHEDULED_UNKNOWN,
                                            [BACKUP_MACHINE_GONE] = PROBLEM_SCHEDULED_MACHINE_GONE,
                                            [BACKUP_NO_RUNNER] = PROBLEM_SCHEDULED_NO_RUNNER,
                                            [BACKUP_UNAVAILABLE] = PROBLEM_SCHEDULED_UNAVAILABLE,
                                            [BACKUP_FULL] = PROBLEM_SCHEDULED_FULL};
    struct problem *problem =
        PROBLEM_ADD_ROW(list, rows[stopped->obstacle], pool, stopped->location,
                        backup_obstacle_word(stopped->obstacle), stopped->cause, stopped->every);

    if (stopped->is_second && problem->advice.next.action == PPN_ACTION_SCHEDULE_BACKUPS)
        problem->advice.next = PPN_STEP(SCHEDULE_SECOND);
}

/* An item may be gone for good, and then no later restore can succeed, so this ends after a week. */
void problem_evaluate_restore(struct problem_list *list, const struct problem_subject *pool,
                              const struct problem_restore *restore)
{
    if (restore->age_ms < WEEK_MS)
        PROBLEM_ADD(list, POOL_RESTORE_FAILED, pool, restore->task, restore->cause);
}

void problem_evaluate_locked(struct problem_list *list, const struct problem_subject *pool,
                             const char *location, const struct ppn_failure *why)
{
    problem_advise(PROBLEM_ADD(list, BACKUPS_LOCKED, pool, location, why->text), &why->advice);
}

void problem_evaluate_secrets(struct problem_list *list, const struct problem_subject *pool,
                              enum backup_secrets_obstacle obstacle, const char *node)
{
    static const struct {
        enum problem_row row;
        const char *word;
    } cases[] = {[BACKUP_SECRETS_OLD] = {PROBLEM_SECRETS_OLD, "old"},
                 [BACKUP_SECRETS_TRIAL] = {PROBLEM_SECRETS_TRIAL, "trial"},
                 [BACKUP_SECRETS_SWAP] = {PROBLEM_SECRETS_SWAP, "swap"},
                 [BACKUP_SECRETS_NO_RUNTIME] = {PROBLEM_SECRETS_NO_RUNTIME, "runtime-dir"},
                 [BACKUP_SECRETS_OFF] = {PROBLEM_SECRETS_OFF, "off"},
                 [BACKUP_SECRETS_NO_KEY] = {PROBLEM_SECRETS_NO_KEY, "locked"},
                 [BACKUP_SECRETS_UNERASED] = {PROBLEM_SECRETS_UNERASED, "unerased"}};

    if (obstacle != BACKUP_SECRETS_NO_OBSTACLE)
        PROBLEM_ADD_ROW(list, cases[obstacle].row, pool, node, cases[obstacle].word);
}

void problem_evaluate_key_file(struct problem_list *list, const struct problem_subject *pool,
                               const char *location)
{
    PROBLEM_ADD(list, SECRETS_KEY_FILE, pool, location, "key-file");
}

void problem_evaluate_deletion(struct problem_list *list, const struct problem_subject *pool,
                               const struct problem_deletion *deletion)
{
    const char *left = deletion->left_ms > 0 ? PROBLEM_SPAN(deletion->left_ms) : "";

    if (deletion->failure[0] != '\0')
        PROBLEM_ADD(list, DELETION_FAILED, pool, deletion->location, deletion->vm,
                    deletion->failure);
    PROBLEM_ADD(list, BACKUP_DELETION, pool, deletion->location, deletion->vm, left)->level =
        (uint64_t)deletion->asked_unix_ms;
}
