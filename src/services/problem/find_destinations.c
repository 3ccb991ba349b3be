// SPDX-License-Identifier: ISC
#include <sodium.h>

#include "lib/base/json.h"
#include "node/keys/keys.h"
#include "services/backup/destination/verify_record.h"
#include "services/backup/retention/deletion.h"
#include "services/backup/schedule/schedule.h"
#include "services/backup/secrets/key_file.h"
#include "services/backup/secrets/secrets.h"
#include "services/backup/settings/task.h"
#include "services/backup/state/loss_record.h"
#include "services/backup/state/protection_record.h"
#include "services/problem/core/evaluate_destination.h"
#include "services/problem/parts.h"

static void evaluate(const struct node_backups *backups, const struct problem_pool *pool,
                     const char *location, struct problem_list *list)
{
    char key[RESTIC_REPOSITORY_KEY_TEXT];
    struct backup_deletion deletion;

    restic_repository_key(location, key);
    struct verify_status status = node_verify_status(backups, key);
    struct problem_destination facts = {.location = location,
                                        .found_unix_ms = status.found_ms,
                                        .recent = status.recent,
                                        .suspect = status.suspected_ms != 0,
                                        .stuck = status.stuck,
                                        .repaired_files = status.damaged_files,
                                        .affected_backups =
                                            status.damaged_backups + status.lost_backups,
                                        .vm = status.vm,
                                        .failure = status.note,
                                        .obstacle = status.obstacle};
    problem_evaluate_destination(list, &pool->subject, &facts);

    for (uint32_t cursor = 0; node_deletion_next(backups, key, &cursor, &deletion);)
        problem_evaluate_deletion(
            list, &pool->subject,
            &(struct problem_deletion){location, deletion.name, deletion.asked_ms,
                                       deletion.due_ms - pool->now_unix_ms, deletion.failure});
}

static void evaluate_loss(const struct node_backups *backups, const struct problem_pool *pool,
                          const struct restic_repository *repo, struct problem_list *list)
{
    char key[RESTIC_REPOSITORY_KEY_TEXT];
    struct node_loss loss = node_loss_of(backups, repo);
    if (loss.found_ms == 0)
        return;

    restic_repository_key(repo->location.text, key);
    problem_evaluate_loss(
        list, &pool->subject,
        &(struct problem_loss){.location = repo->location.text,
                               .key = key,
                               .as_of = repo->location.kind == RESTIC_S3 ? loss.as_of : NULL,
                               .found_unix_ms = loss.found_ms,
                               .lost_backups = loss.vanished ? 0 : loss.lost_backups});
}

static void evaluate_protection(const struct node_backups *backups, const struct problem_pool *pool,
                                const struct restic_repository *repo, struct problem_list *list)
{
    struct node_protection_trend trend = node_protection_trend(backups, repo);

    problem_evaluate_protection(list, &pool->subject,
                                &(struct problem_protection){.location = repo->location.text,
                                                             .note = trend.note,
                                                             .failure = trend.failure,
                                                             .rule = trend.rule,
                                                             .now_unix_ms = pool->now_unix_ms,
                                                             .ends_unix_ms = trend.ends_ms,
                                                             .weakened_unix_ms = trend.weakened_ms,
                                                             .failing_unix_ms = trend.failing_ms});
}

static void evaluate_lock(const struct node_flows *flows, const struct problem_pool *pool,
                          const struct restic_repository *repo, struct problem_list *list)
{
    struct ppn_failure why;

    if (node_repository_check_unlocked(flows->pool, repo, &why) != PPN_OK)
        problem_evaluate_locked(list, &pool->subject, repo->location.text, &why);
}

static void evaluate_key_files(const struct node_flows *flows, const struct problem_pool *pool,
                               struct problem_list *list)
{
    struct restic_repository repo;

    for (uint32_t cursor = 0; node_repository_next(flows->backups, &cursor, &repo);) {
        if (repo.ssh_key_id[0] != '\0' &&
            !node_key_file_is_erased(flows->backups, repo.ssh_key_id)) {
            problem_evaluate_key_file(list, &pool->subject, repo.location.text);
            break;
        }
    }
    sodium_memzero(&repo, sizeof(repo));
}

static void evaluate_secrets(const struct node_flows *flows, const struct problem_pool *pool,
                             struct problem_list *list)
{
    char scratch[PPN_FINGERPRINT_TEXT];
    struct ppn_node_id member;
    enum backup_secrets_obstacle obstacle = node_secrets_exposure(flows->backups, &member);

    if (obstacle != BACKUP_SECRETS_NO_OBSTACLE)
        problem_evaluate_secrets(list, &pool->subject, obstacle,
                                 node_member_name(flows->pool, &member, scratch));
    else if (node_keys_public(flows->keys, NULL))
        evaluate_key_files(flows, pool, list);
}

static void evaluate_schedule(const struct node_flows *flows, struct problem_pool *pool,
                              struct problem_list *list)
{
    struct schedule_obstacle obstacles[SCHEDULE_OBSTACLES_MAX];
    struct schedule_setting setting;
    char every[BACKUP_WORD_TEXT];

    pool->unscheduled = !node_schedule_last(flows->schedule, &setting);
    pool->schedule_ended = pool->unscheduled && setting.repo[0] != '\0';
    if (pool->unscheduled)
        return;

    backup_every_text(setting.plan.every_s, every);
    for (size_t i = 0, count = node_schedule_obstacles(flows->schedule, obstacles); i < count; i++)
        problem_evaluate_stopped(list, &pool->subject,
                                 &(struct problem_stopped){.obstacle = obstacles[i].kind,
                                                           .location = obstacles[i].location,
                                                           .cause = obstacles[i].why.text,
                                                           .every = every,
                                                           .is_second = obstacles[i].is_second});
}

static void evaluate_machine(const struct node_flows *flows, const struct problem_pool *pool,
                             const struct restic_repository *repo, struct problem_list *list)
{
    struct node_member host;

    if (repo->location.kind == RESTIC_FOLDER && !node_repository_host(flows->pool, repo, &host) &&
        !node_schedule_uses(flows->schedule, repo->location.text))
        PROBLEM_ADD(list, DESTINATION_WITHOUT_MACHINE, &pool->subject, repo->location.text,
                    repo->location.host);
}

static void evaluate_restore(const struct node_flows *flows, const struct problem_pool *pool,
                             struct problem_list *list)
{
    const struct node_task *last = NULL;
    for (const struct node_task *task = NULL;
         flows->tasks != NULL && (task = node_tasks_next(flows->tasks, task)) != NULL;)
        if (node_task_kind_of(task) == &restore_all_kind)
            last = task;

    json_auto_t *shown = last != NULL ? node_task_json(last) : NULL;
    if (ppn_json_is(shown, "state", "failed"))
        problem_evaluate_restore(
            list, &pool->subject,
            &(struct problem_restore){
                .task = ppn_json_text(shown, "id"),
                .cause = ppn_json_text(json_object_get(shown, "error"), "message"),
                .age_ms = pool->now_unix_ms - (int64_t)ppn_json_count(shown, "updated_unix_ms")});
}

void node_problems_find_in_destinations(const struct node_flows *flows, struct problem_pool *pool,
                                        struct problem_list *list)
{
    struct restic_repository repo;
    if (flows->schedule == NULL)
        return;

    for (uint32_t cursor = 0; node_repository_next(flows->backups, &cursor, &repo);) {
        pool->has_destination = true;
        evaluate(flows->backups, pool, repo.location.text, list);
        evaluate_machine(flows, pool, &repo, list);
    }
    for (uint32_t cursor = 0; node_repository_next(flows->backups, &cursor, &repo);)
        evaluate_loss(flows->backups, pool, &repo, list);
    for (uint32_t cursor = 0; node_repository_next(flows->backups, &cursor, &repo);)
        evaluate_protection(flows->backups, pool, &repo, list);
    for (uint32_t cursor = 0; node_repository_next(flows->backups, &cursor, &repo);)
        evaluate_lock(flows, pool, &repo, list);
    evaluate_secrets(flows, pool, list);
    if (pool->trusted)
        evaluate_schedule(flows, pool, list);
    evaluate_restore(flows, pool, list);
    sodium_memzero(&repo, sizeof(repo));
}
