// SPDX-License-Identifier: ISC
/* Decides when a destination is checked, and runs one check at a time. */

#include "services/backup/protection/protection.h"

#include <sodium.h>

#include "lib/base/json.h"
#include "lib/base/log.h"
#include "lib/os/os_poll.h"
#include "services/backup/destination/repository.h"
#include "services/backup/destination/restic.h"
#include "services/backup/protection/protection_task.h"
#include "services/backup/state/flow.h"
#include "services/backup/state/protection_disk.h"

enum {
    POLL_S = 5,
    TURN_S = 20 /* the time allowed for each machine with a lower id to start the check */
};

struct node_protection {
    struct node_backups *backups;
    struct os_timer timer;

    /* These three objects have locations as their keys. */
    json_t *changed;    /* this node has written there since it read the locks */
    json_t *start_at;   /* when a job that is due may start, in nanoseconds of the loop's clock */
    json_t *checked_ms; /* the time in the record, as last seen */

    struct node_restic *job;
    json_t *checked; /* the destination of the job, as it was when the job started */
};

static void start_after(const struct node_protection *protection, const char *location,
                        struct ppn_duration delay)
{
    struct ppn_instant at = ppn_after(os_now(protection->backups->flows->pool->loop), delay);
    (void)ppn_json_put(protection->start_at, location, json_integer(at.ns));
}

/* Whether the destination has received another key, another check or longer locks since the job
 * began. */
static bool is_outdated(const struct node_protection *protection,
                        const struct restic_repository *repo)
{
    return strcmp(repo->s3_key_id, ppn_json_text(protection->checked, "key_id")) != 0 ||
           ppn_json_count(protection_record(protection->backups, repo), "checked_unix_ms") !=
               ppn_json_count(protection->checked, "checked_unix_ms");
}

static void on_checked(void *context, const struct node_restic_result *result,
                       const struct ppn_failure *failure)
{
    struct node_protection *protection = context;
    const char *location = ppn_json_text(protection->checked, "location");
    struct restic_repository repo;

    protection->job = NULL;
    ppn_log(PPN_LOG_INFO, "backup-protection", "result=\"%s\"",
            failure != NULL ? failure->text : "ok");
    if (node_repository_find(protection->backups, location, &repo, NULL) != PPN_OK)
        return;

    bool outdated = is_outdated(protection, &repo);
    if (outdated || failure != NULL)
        (void)ppn_json_put(protection->changed, location, json_true());
    if (!outdated) {
        start_after(protection, location,
                    ppn_seconds(failure != NULL ? PROTECTION_RETRY_S : POLL_S));
        protection_store(protection->backups, &repo,
                         failure != NULL ? json_pack("{s:s}", "failure", failure->text)
                                         : protection_fields(&repo, result->answer));
    }
    sodium_memzero(&repo, sizeof(repo));
}

static int64_t machines_ahead(const struct node_pool *pool, const struct restic_repository *repo)
{
    struct node_member member;
    int64_t count = 0;

    for (uint32_t cursor = 0; node_member_next(pool, &cursor, &member);)
        count += memcmp(&member.id, &pool->identity.id, sizeof(member.id)) < 0 &&
                 node_member_alive(pool, &member.id) &&
                 node_repository_check_runner(pool, repo, &member.id, NULL) == PPN_OK;
    return count;
}

static bool may_have_locks(const json_t *record)
{
    return strcmp(ppn_json_text(record, "risk"), "unversioned") != 0;
}

/* The pause after a failure ends when a later check succeeds, for example with a new key. */
static void notice_check(const struct node_protection *protection, const char *location,
                         const json_t *record)
{
    uint64_t checked_ms = ppn_json_count(record, "checked_unix_ms");

    if (checked_ms != ppn_json_count(protection->checked_ms, location))
        (void)json_object_del(protection->start_at, location);
    (void)ppn_json_put(protection->checked_ms, location, json_integer((json_int_t)checked_ms));
}

static void check_if_due(struct node_protection *protection, const struct restic_repository *repo)
{
    const struct node_backups *backups = protection->backups;
    const struct node_pool *pool = backups->flows->pool;
    const char *location = repo->location.text;
    const json_t *record = protection_record(backups, repo);
    bool due = protection_is_due(record, repo);
    bool changed = json_object_get(protection->changed, location) != NULL ||
                   (may_have_locks(record) && json_object_get(record, "locked_until_s") == NULL);

    notice_check(protection, location, record);
    if (!due && (!changed || backups->first != NULL)) {
        if (!changed)
            (void)json_object_del(protection->start_at, location);
        return;
    }

    if (json_object_get(protection->start_at, location) == NULL)
        start_after(protection, location, ppn_seconds(TURN_S * machines_ahead(pool, repo)));
    if ((uint64_t)os_now(pool->loop).ns < ppn_json_count(protection->start_at, location))
        return;

    struct node_restic_request request = {.repo = repo, .context = protection, .done = on_checked};
    json_decref(protection->checked);
    protection->checked =
        json_pack("{s:s, s:s, s:I}", "location", location, "key_id", repo->s3_key_id,
                  "checked_unix_ms", (json_int_t)ppn_json_count(record, "checked_unix_ms"));
    protection->job = node_restic_order(backups->restics, &request,
                                        json_pack("{s:s, s:b, s:o*}", "verb", "protection", "check",
                                                  due, "record", json_deep_copy(record)));
    (void)json_object_del(protection->changed, location);
}

static void check_disk(const struct node_backups *backups, const struct restic_repository *repo)
{
    const json_t *record = protection_record(backups, repo);
    json_auto_t *fields = protection_disk_fields("", record, repo->location.path, false);

    if (json_is_true(json_object_get(fields, "offline")) !=
        json_is_true(json_object_get(record, "offline")))
        protection_store(backups, repo, json_incref(fields));
}

static void on_poll(void *context)
{
    struct node_protection *protection = context;
    const struct node_pool *pool = protection->backups->flows->pool;
    struct restic_repository repo;
    os_timer_poll(&protection->timer, ppn_seconds(POLL_S));

    for (uint32_t cursor = 0; node_repository_next(protection->backups, &cursor, &repo);) {
        if (node_repository_check_runner(pool, &repo, &pool->identity.id, NULL) != PPN_OK)
            continue;
        if (repo.location.kind == RESTIC_FOLDER)
            check_disk(protection->backups, &repo);
        else if (repo.location.kind == RESTIC_S3 && protection->job == NULL)
            check_if_due(protection, &repo);
    }
    sodium_memzero(&repo, sizeof(repo));
}

/* The locks are read again as soon as no backup runs. */
static void note_change(const struct node_backups *backups, const struct restic_repository *repo)
{
    struct node_protection *protection = backups->protection;
    const json_t *record = protection_record(backups, repo);

    if (repo->location.kind == RESTIC_FOLDER)
        protection_store(backups, repo,
                         protection_disk_fields("", record, repo->location.path, true));
    if (repo->location.kind != RESTIC_S3 || !may_have_locks(record))
        return;

    (void)ppn_json_put(protection->changed, repo->location.text, json_true());
    start_after(protection, repo->location.text, ppn_ms(0));
    os_timer_after(&protection->timer, ppn_seconds(1));
}

void node_protection_written(struct node_backups *backups, const char *location)
{
    struct restic_repository repo;

    if (node_repository_find(backups, location, &repo, NULL) == PPN_OK &&
        node_repository_check_permanent(backups->flows->pool, &repo.location, NULL) == PPN_OK)
        note_change(backups, &repo);
    sodium_memzero(&repo, sizeof(repo));
}

struct node_protection *node_protection_open(struct node_backups *backups)
{
    struct node_protection *protection = calloc(1, sizeof(*protection));
    if (protection == NULL)
        return NULL;

    *protection = (struct node_protection){.backups = backups,
                                           .changed = json_object(),
                                           .start_at = json_object(),
                                           .checked_ms = json_object()};
    os_timer_init(&protection->timer, backups->flows->pool->loop, on_poll, protection);
    if (protection->changed == NULL || protection->start_at == NULL ||
        protection->checked_ms == NULL) {
        node_protection_close(protection);
        return NULL;
    }

    os_timer_after(&protection->timer, ppn_seconds(POLL_S));
    node_tasks_register(backups->flows->tasks, &extend_locks_kind, backups);
    return protection;
}

void node_protection_close(struct node_protection *protection)
{
    if (protection == NULL)
        return;

    node_restic_cancel(protection->job);
    os_timer_stop(&protection->timer);
    json_decref(protection->changed);
    json_decref(protection->start_at);
    json_decref(protection->checked_ms);
    json_decref(protection->checked);
    free(protection);
}
