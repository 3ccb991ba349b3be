// SPDX-License-Identifier: ISC
#include "services/backup/verify/verify.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "lib/os/os_poll.h"
#include "lib/os/os_random.h"
#include "node/api/action.h"
#include "services/backup/destination/usb_client.h"
#include "services/backup/destination/verify_state.h"
#include "services/backup/protection/append_only.h"
#include "services/backup/retention/deletion.h"
#include "services/backup/retention/expiry.h"

enum {
    POLL_S = 5,
    SYNC_TIMEOUT_S = 60 /* how long to wait for the other members' settings after a start */
};

enum ppn_error node_verifier_of(const struct node_pool *pool, const struct restic_repository *repo,
                                struct ppn_node_id *verifier, struct ppn_failure *failure)
{
    struct node_member member;
    if (node_repository_runner(pool, repo, NULL, verifier, failure) != PPN_OK)
        return failure->code;

    for (uint32_t cursor = 0; node_member_next(pool, &cursor, &member);)
        if (memcmp(&member.id, verifier, sizeof(*verifier)) < 0 &&
            node_member_alive(pool, &member.id) &&
            node_repository_check_runner(pool, repo, &member.id, NULL) == PPN_OK)
            *verifier = member.id;
    return PPN_OK;
}

/* ---- pauses ---- */

static struct ppn_instant now_of(const struct node_verifier *verifier)
{
    return os_now(verifier->backups->flows->pool->loop);
}

static bool is_paused(const struct node_verifier *verifier, const char *key)
{
    for (size_t i = 0; i < NODE_REPOSITORIES_MAX; i++)
        if (strcmp(verifier->pauses[i].key, key) == 0 &&
            !ppn_due(verifier->pauses[i].until, now_of(verifier)))
            return true;
    return false;
}

/* ---- starting a verification ---- */

static enum backup_verify_scope due(const struct node_verifier *verifier,
                                    const struct restic_repository *repo)
{
    struct backup_verify_facts facts = verify_facts(verifier->backups, repo);

    facts.prunes &= !node_is_append_only(verifier->backups, repo);
    return backup_verify_due(&facts, verify_clock(verifier->backups));
}

/* A task that was never created records nothing itself. */
static void count_refusal(struct node_verifier *verifier, const char *key,
                          const struct ppn_failure *failure)
{
    struct node_backups *backups = verifier->backups;
    struct ppn_failure ignored; /* the next refusal tries again */

    ppn_streak_fail_at(&verifier->refusals, now_of(verifier));
    if (ppn_streak_exceeds(&verifier->refusals, ppn_seconds(BACKUP_HOUR_S)))
        (void)!verify_set(
            backups, VERIFY_RECORD_PREFIX, key,
            verify_record_after(backups, key, &(struct verify_slice){.failure = failure}), NULL,
            NULL, &ignored);
}

static void on_begun(void *context, struct node_task *task, const struct ppn_failure *failure)
{
    struct node_verifier *verifier = context;
    char key[RESTIC_REPOSITORY_KEY_TEXT];

    restic_repository_key(verifier->repo.location.text, key);
    if (task != NULL)
        verifier->refusals = (struct ppn_streak){0};
    else if (verifier->beginning && failure != NULL)
        count_refusal(verifier, key, failure);

    verifier->beginning = false;
    if (failure != NULL)
        verify_pause(verifier, key);
}

/* An absent destination gets no task, because a rotated disk is absent most of the time. */
static void on_probed(void *context, const struct node_restic_result *,
                      const struct ppn_failure *failure)
{
    struct node_verifier *verifier = context;
    const struct node_flows *flows = verifier->backups->flows;
    struct node_task_request request = {.asker = flows->pool->identity.id};
    enum backup_verify_scope scope = due(verifier, &verifier->repo);
    struct ppn_failure cause;
    uint8_t random[10];

    verifier->probe = NULL;
    if (scope == BACKUP_VERIFY_NOTHING || flows->pool->stopping ||
        (failure != NULL && failure->code == PPN_ERROR_UNREACHABLE)) {
        on_begun(verifier, NULL, failure);
        return;
    }

    os_random_bytes(random, sizeof(random));
    request.id = ppn_request_id_make(verify_clock(verifier->backups).unix_ms, random);
    verify_task_describe(&verifier->repo, scope, true, &request);
    verifier->beginning = true;
    if (node_task_begin(flows->tasks, &request, on_begun, verifier, &cause) != PPN_OK)
        on_begun(verifier, NULL, &cause);
}

static bool is_busy(const struct node_verifier *verifier)
{
    const struct node_flows *flows = verifier->backups->flows;

    for (const struct node_task *task = NULL; (task = node_tasks_next(flows->tasks, task)) != NULL;)
        if (!node_task_finished(task) && node_task_kind_of(task) == &verify_task_kind)
            return true;

    return verifier->probe != NULL || verifier->beginning || verifier->deleter->job != NULL ||
           node_backups_storing(verifier->backups) || flows->pool->load.power == PPN_POWER_BATTERY;
}

static void start_due_work(struct node_verifier *verifier, const struct restic_repository *repo)
{
    struct node_backups *backups = verifier->backups;
    struct node_restic_request request = {.repo = repo, .context = verifier, .done = on_probed};
    char key[RESTIC_REPOSITORY_KEY_TEXT];
    struct ppn_failure ignored; /* the next poll tries again */

    restic_repository_key(repo->location.text, key);
    bool paused = is_paused(verifier, key) && !node_suspicion_is_awaited(backups, key);
    node_deleter_work(verifier->deleter, repo,
                      !is_busy(verifier) && !paused && !node_is_suspect(backups, key));
    if (is_busy(verifier) || paused)
        return;

    if (verify_get(backups, VERIFY_RECORD_PREFIX, key) == NULL) {
        json_t *first = json_pack("{s:I}", "share_at", (json_int_t)verify_clock(backups).unix_ms);
        (void)!verify_set(backups, VERIFY_RECORD_PREFIX, key, first, NULL, NULL, &ignored);
    } else if (due(verifier, repo) != BACKUP_VERIFY_NOTHING) {
        verifier->repo = *repo;
        verifier->probe =
            node_restic_order(backups->restics, &request, json_pack("{s:s}", "verb", "prepare"));
    }
}

static bool may_work(const struct node_verifier *verifier)
{
    const struct node_pool *pool = verifier->backups->flows->pool;

    return pool->phase == NODE_MEMBER && !pool->stopping && node_settled(pool) &&
           (node_shared_synced(verifier->backups->shared) ||
            ppn_due(ppn_after(pool->started, ppn_seconds(SYNC_TIMEOUT_S)), now_of(verifier)));
}

/* The timer runs only while the pool has a destination. */
static void on_poll(void *context)
{
    struct node_verifier *verifier = context;
    const struct node_pool *pool = verifier->backups->flows->pool;
    uint64_t arrivals = node_usb_arrivals(verifier->backups->usb);
    struct restic_repository repo;
    struct ppn_failure ignored;
    struct ppn_node_id chosen;

    if (arrivals != verifier->usb_arrivals)
        memset(verifier->pauses, 0, sizeof(verifier->pauses));
    verifier->usb_arrivals = arrivals;
    node_suspicion_flush(verifier->backups);

    for (uint32_t cursor = 0; node_repository_next(verifier->backups, &cursor, &repo);) {
        os_timer_poll(&verifier->timer, ppn_seconds(POLL_S));
        if (may_work(verifier) && node_verifier_of(pool, &repo, &chosen, &ignored) == PPN_OK &&
            ppn_node_id_equal(&chosen, &pool->identity.id))
            start_due_work(verifier, &repo);
    }
    sodium_memzero(&repo, sizeof(repo));
}

/* The delay lets the schedule start its next backup first. */
static void on_settings(void *context)
{
    struct node_verifier *verifier = context;

    node_suspicion_flush(verifier->backups);
    os_timer_after(&verifier->timer, ppn_seconds(1));
}

bool node_verifier_open(struct node_backups *backups, struct node_report *report,
                        struct retention_history history)
{
    struct node_verifier *verifier = calloc(1, sizeof(*verifier));
    struct node_deleter *deleter = calloc(1, sizeof(*deleter));
    json_t *unwritten = json_object();
    if (verifier == NULL || deleter == NULL || unwritten == NULL) {
        json_decref(unwritten);
        free(verifier);
        free(deleter);
        return false;
    }

    verifier->deleter = deleter;
    backups->suspicions = unwritten;
    backups->verifier = verifier;
    verifier->backups = verifier->deleter->backups = backups;
    verifier->report = report;
    verifier->deleter->history = history;
    verifier->watch = (struct node_shared_watch){.changed = on_settings, .context = verifier};

    node_tasks_register(backups->flows->tasks, &verify_task_kind, verifier);
    node_tasks_register(backups->flows->tasks, &expiry_task_kind, backups);
    node_shared_watch(backups->shared, &verifier->watch);
    os_timer_init(&verifier->timer, backups->flows->pool->loop, on_poll, verifier);
    on_settings(verifier);
    return true;
}

void node_verifier_close(struct node_backups *backups)
{
    struct node_verifier *verifier = backups->verifier;

    os_timer_stop(&verifier->timer);
    node_shared_unwatch(backups->shared, &verifier->watch);
    node_restic_cancel(verifier->probe);
    node_restic_cancel(verifier->deleter->job);

    json_decref(backups->suspicions);
    backups->suspicions = NULL;
    sodium_memzero(verifier->deleter, sizeof(*verifier->deleter));
    free(verifier->deleter);
    sodium_memzero(verifier, sizeof(*verifier));
    free(verifier);
    backups->verifier = NULL;
}
