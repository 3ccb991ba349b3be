// SPDX-License-Identifier: ISC
#include "services/backup/destination/loss.h"

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/hash.h"
#include "lib/base/json.h"
#include "lib/base/log.h"
#include "lib/base/step.h"
#include "node/membership/time.h"
#include "services/backup/destination/repository.h"
#include "services/backup/destination/restic.h"
#include "services/backup/destination/view.h"
#include "services/backup/state/flow.h"
#include "services/backup/state/loss_record.h"

enum {
    POLL_S = 5 * 60,
    HOUR_MS = 3600 * 1000,
    DISK_HOURS = 6, /* a listing wakes a disk that sleeps */
    REFRESH_MS = HOUR_MS / 2
};

struct node_loss_watch {
    struct node_backups *backups;
    struct os_timer timer;
    struct node_restic *job;
    json_t *tried;   /* for each location, when this watch last listed it */
    json_t *expired; /* for loss_announce */
    struct backup_inventory inventory;
};

static int64_t now_ms(const struct node_backups *backups)
{
    return node_time_now(backups->flows->time).unix_ms;
}

/* ---- what the jobs find ---- */

/* Views, and repositories that are temporary or still being added, have no inventory. */
static bool read_destination(const struct node_backups *backups, const json_t *order,
                             struct restic_repository *repo)
{
    const char *location = ppn_json_text(json_object_get(order, "place"), "location");

    for (uint32_t cursor = 0; node_repository_next(backups, &cursor, repo);)
        if (strcmp(repo->location.text, location) == 0)
            return true;
    return false;
}

static struct backup_entry entry_of(const struct restic_snapshot *snapshot)
{
    char digits[sizeof("01234567")];
    uint64_t vm = ppn_hash64((struct ppn_hash_key){0},
                             ppn_slice(snapshot->vm.bytes, sizeof(snapshot->vm.bytes)));

    (void)snprintf(digits, sizeof(digits), "%.8s", snapshot->id);
    return (struct backup_entry){.id = (uint32_t)strtoul(digits, NULL, 16),
                                 .vm = (uint16_t)vm,
                                 .time = (uint16_t)(snapshot->unix_ms % UINT16_MAX)};
}

static uint64_t count_members_away(const struct node_backups *backups,
                                   const struct restic_repository *repo)
{
    const struct node_pool *pool = backups->flows->pool;
    struct node_member member;
    uint64_t count = 0;

    for (uint32_t cursor = 0; node_member_next(pool, &cursor, &member);)
        count += !ppn_node_id_equal(&member.id, &pool->identity.id) &&
                 node_shared_trusted(pool, &member.id) &&
                 (!node_member_alive(pool, &member.id) || !node_shared_synced(backups->shared));
    return repo->location.kind == RESTIC_FOLDER ? 0 : count;
}

static bool is_expired(const void *context, uint32_t id)
{
    const struct node_loss_watch *watch = context;
    return loss_is_announced(watch->backups, watch->expired, id);
}

/* Other pools expire their own backups, so those do not count. */
static void take_listing(struct node_loss_watch *watch, const struct restic_repository *repo,
                         const json_t *order, const struct node_restic_result *result)
{
    const struct node_pool *pool = watch->backups->flows->pool;
    struct backup_entry *entries = calloc(result->count + 1, sizeof(*entries));
    struct backup_listing listing = {.entries = entries,
                                     .started_ms = (int64_t)ppn_json_count(order, "started_at"),
                                     .is_expired = is_expired,
                                     .context = watch,
                                     .members_away = count_members_away(watch->backups, repo)};
    if (entries == NULL)
        return;

    for (size_t i = 0; i < result->count; i++)
        if (result->snapshots[i].complete &&
            ppn_hash_equal(&result->snapshots[i].pool, &pool->network))
            entries[listing.count++] = entry_of(&result->snapshots[i]);

    backup_inventory_listed(&watch->inventory, &listing);
    free(entries);
}

static void take_backup(struct node_loss_watch *watch, const json_t *answer)
{
    struct restic_snapshot snapshot;
    if (!restic_snapshot_read(json_object_get(answer, "snapshot"), &snapshot))
        return;

    backup_inventory_stored(&watch->inventory, entry_of(&snapshot), now_ms(watch->backups));
}

static bool is_other_disk(const json_t *record, const json_t *answer)
{
    return strcmp(ppn_json_text(record, "disk"), ppn_json_text(answer, "disk")) != 0;
}

/* Objects in a bucket do not decay, so a key or config that no longer opens has been overwritten. */
static bool has_vanished(const struct restic_repository *repo, const json_t *record,
                         const json_t *answer, const struct ppn_failure *failure)
{
    if (failure->advice.cause == PPN_CAUSE_NO_REPOSITORY)
        return repo->location.kind != RESTIC_FOLDER ||
               (ppn_json_text(answer, "disk")[0] != '\0' && !is_other_disk(record, answer));
    return repo->location.kind == RESTIC_S3 && (failure->advice.cause == PPN_CAUSE_PASSWORD_WRONG ||
                                                failure->code == PPN_ERROR_CORRUPT);
}

/* A listing that only confirms a recent inventory is not sent to the whole pool again. */
static bool needs_storing(const json_t *record, const json_t *next)
{
    static const char *const keys[] = {"backups", "disk", "stored_at", "found_at", "vanished"};

    for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++)
        if (!json_equal(json_object_get(record, keys[i]), json_object_get(next, keys[i])))
            return true;
    return llabs((int64_t)ppn_json_count(next, "listed_at") -
                 (int64_t)ppn_json_count(record, "listed_at")) >= REFRESH_MS;
}

static void take_result(struct node_loss_watch *watch, const struct restic_repository *repo,
                        const json_t *order, const struct node_restic_result *result,
                        const struct ppn_failure *failure)
{
    struct node_backups *backups = watch->backups;
    const json_t *record = loss_record(backups, repo);
    const char *verb = ppn_json_text(order, "verb");
    bool lists = strcmp(verb, "list") == 0 &&
                 ppn_json_count(order, "inventory") == ppn_json_count(record, "serial");
    struct ppn_failure unset;

    loss_record_read(record, &watch->inventory);
    if (is_other_disk(record, result->answer))
        backup_inventory_change_disk(&watch->inventory);

    if (failure == NULL && strcmp(verb, "store") == 0)
        take_backup(watch, result->answer);
    else if (failure == NULL && lists && !node_restics_are_repairing(backups->restics, order))
        take_listing(watch, repo, order, result);
    else if (failure != NULL && lists && has_vanished(repo, record, result->answer, failure))
        backup_inventory_vanished(&watch->inventory, now_ms(backups));
    else
        return;

    json_auto_t *next =
        loss_record_json(repo, &watch->inventory, ppn_json_text(result->answer, "disk"));
    if (needs_storing(record, next) &&
        loss_record_store(backups, repo, next, NULL, NULL, &unset) != PPN_OK)
        ppn_log(PPN_LOG_WARN, "backup-inventory", "error=\"%s\"", unset.text);
}

static void on_job_begins(void *context, json_t *order)
{
    struct node_loss_watch *watch = context;
    struct node_backups *backups = watch->backups;
    const json_t *arguments = json_object_get(order, "arguments");
    struct restic_repository repo;

    if (ppn_json_has(arguments, "forget"))
        loss_announce(backups, watch->expired, arguments);
    if (strcmp(ppn_json_text(order, "verb"), "list") == 0 &&
        read_destination(backups, order, &repo))
        (void)json_object_update_new(
            order, json_pack("{sI sI}", "started_at", (json_int_t)now_ms(backups), "inventory",
                             (json_int_t)ppn_json_count(loss_record(backups, &repo), "serial")));
    sodium_memzero(&repo, sizeof(repo));
}

static void on_job_ended(void *context, const json_t *order,
                         const struct node_restic_result *result, const struct ppn_failure *failure)
{
    struct node_loss_watch *watch = context;
    struct node_backups *backups = watch->backups;
    const json_t *damaged = json_object_get(result->answer, "damaged_snapshots");
    struct restic_repository repo;

    if (read_destination(backups, order, &repo)) {
        /* In a bucket, a file that cannot be read counts as lost until a repair has dealt with it. */
        if (damaged != NULL && (repo.location.kind != RESTIC_S3 ||
                                strcmp(ppn_json_text(order, "verb"), "verify") == 0))
            loss_announce(backups, watch->expired, damaged);
        take_result(watch, &repo, order, result, failure);
        if (backups->listed != NULL && strcmp(ppn_json_text(order, "verb"), "list") == 0)
            backups->listed(backups->listed_context, repo.location.text, result->answer, failure);
    }
    sodium_memzero(&repo, sizeof(repo));
}

/* ---- listing without being asked ---- */

static bool is_due(const struct node_loss_watch *watch, const struct restic_repository *repo)
{
    bool is_disk = repo->location.kind == RESTIC_FOLDER || repo->location.kind == RESTIC_SMB;
    int64_t every_ms = (int64_t)HOUR_MS * (is_disk ? DISK_HOURS : 1), now = now_ms(watch->backups);
    int64_t listed_ms = (int64_t)ppn_json_count(loss_record(watch->backups, repo), "listed_at");
    int64_t tried_ms = (int64_t)ppn_json_count(watch->tried, repo->location.text);

    return llabs(now - listed_ms) >= every_ms && llabs(now - tried_ms) >= HOUR_MS;
}

static void on_listed(void *context, const struct node_restic_result *, const struct ppn_failure *)
{
    struct node_loss_watch *watch = context;

    watch->job = NULL;
    os_timer_after(&watch->timer, ppn_ms(0));
}

static void on_poll(void *context)
{
    struct node_loss_watch *watch = context;
    struct node_backups *backups = watch->backups;
    const struct node_pool *pool = backups->flows->pool;
    struct restic_repository repo;

    os_timer_after(&watch->timer, ppn_seconds(POLL_S));
    if (pool->phase != NODE_MEMBER || pool->stopping)
        return;
    node_views_expire(backups);

    for (uint32_t cursor = 0;
         watch->job == NULL && node_repository_next(backups, &cursor, &repo);) {
        struct node_restic_request request = {.repo = &repo, .context = watch, .done = on_listed};
        if (restic_repository_is_read_only(&repo) || !is_due(watch, &repo) ||
            !node_repository_is_first_runner(pool, &repo))
            continue;

        (void)ppn_json_put(watch->tried, repo.location.text, json_integer(now_ms(backups)));
        watch->job = node_restic_list(backups->restics, &request);
    }
    sodium_memzero(&repo, sizeof(repo));
}

struct node_loss_watch *node_loss_watch_open(struct node_backups *backups)
{
    json_auto_t *tried = json_object(), *expired = json_array();
    struct node_loss_watch *watch = tried != NULL && expired != NULL && backups->restics != NULL
                                        ? calloc(1, sizeof(*watch))
                                        : NULL;
    if (watch == NULL)
        return NULL;

    watch->backups = backups;
    watch->tried = json_incref(tried);
    watch->expired = json_incref(expired);
    node_restics_observe(backups->restics,
                         (struct node_restic_observer){watch, on_job_begins, on_job_ended});
    os_timer_init(&watch->timer, backups->flows->pool->loop, on_poll, watch);
    os_timer_after(&watch->timer, ppn_seconds(POLL_S));
    return watch;
}

void node_loss_watch_close(struct node_loss_watch *watch)
{
    if (watch == NULL)
        return;

    node_restics_observe(watch->backups->restics, (struct node_restic_observer){0});
    node_restic_cancel(watch->job);
    os_timer_stop(&watch->timer);
    json_decref(watch->tried);
    json_decref(watch->expired);
    free(watch);
}
