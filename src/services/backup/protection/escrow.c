// SPDX-License-Identifier: ISC
#include "services/backup/protection/escrow.h"

#include <sodium.h>

#include "lib/base/json.h"
#include "lib/base/log.h"
#include "lib/input/text.h"
#include "lib/os/os_clock.h"
#include "services/backup/destination/repository.h"
#include "services/backup/destination/restic.h"
#include "services/backup/protection/protection.h"
#include "services/backup/secrets/phrase.h"
#include "services/backup/state/flow.h"

#define PREFIX "backup-escrow/"

enum {
    SETTING_VERSION = 1,
    NAME_TEXT = sizeof(PREFIX) + RESTIC_REPOSITORY_KEY_TEXT,
    POLL_S = 60,
    RETRY_S = 3600,
    CHECK_MS = 24 * 3600 * 1000
};

_Static_assert((int)RESTIC_SECRET_MAX < (int)BACKUP_BOX_CLEAR_MAX, "a password fits in a box");

struct node_escrow {
    struct node_backups *backups;
    struct node_shared_watch watch;
    struct os_timer timer;
    char reachable[RESTIC_LOCATION_MAX + 1];

    json_t *tried; /* for each setting's name, the digest that was tried this hour */
    struct ppn_instant tried_until;

    struct node_restic *job;
    char name[NAME_TEXT], digest[PPN_HEX_MAX]; /* these identify the running job */
};

static void name_setting(const struct restic_repository *repo, char name[static NAME_TEXT])
{
    (void)ppn_text_copy(name, NAME_TEXT, PREFIX);
    restic_repository_key(repo->location.text, name + strlen(PREFIX));
}

/* Identifies what the boxes should contain. The backup keys are not public, so the digest does not
 * help anybody to guess the password. */
static void make_digest(const struct node_phrase_keys *current,
                        const struct restic_repository *repo, char digest[static PPN_HEX_MAX])
{
    crypto_generichash_state state;
    struct ppn_hash hash;

    (void)crypto_generichash_init(&state, NULL, 0, sizeof(hash));
    (void)crypto_generichash_update(&state, (const uint8_t *)current->keys,
                                    current->count * sizeof(*current->keys));
    (void)crypto_generichash_update(&state, (const uint8_t *)repo->repository,
                                    strlen(repo->repository));
    (void)crypto_generichash_update(&state, (const uint8_t *)repo->password,
                                    strlen(repo->password));
    (void)crypto_generichash_final(&state, hash.bytes, sizeof(hash));
    ppn_hex(hash.bytes, sizeof(hash), digest);
}

/* Returns NULL unless the setting is about the boxes with this digest. NULL matches any. */
static const json_t *read_setting(const struct node_backups *backups, const char *name,
                                  const char *digest)
{
    const json_t *value = node_shared_get(backups->shared, name);
    return digest == NULL || strcmp(ppn_json_text(value, "digest"), digest) == 0 ? value : NULL;
}

enum node_escrow_state node_escrow_state(const struct node_backups *backups,
                                         const struct restic_repository *repo, const char **cause)
{
    const struct node_phrase_keys *current = node_phrase_keys(backups);
    if (current->incomplete)
        return NODE_ESCROW_NEEDED;
    if (current->count == 0)
        return NODE_ESCROW_NONE;

    char name[NAME_TEXT], digest[PPN_HEX_MAX];
    name_setting(repo, name);
    make_digest(current, repo, digest);
    const json_t *setting =
        read_setting(backups, name, restic_repository_is_locked(repo) ? NULL : digest);
    if (setting == NULL)
        return NODE_ESCROW_PENDING;

    if (cause != NULL)
        *cause = ppn_json_text(setting, "failure");
    return json_object_get(setting, "failure") != NULL ? NODE_ESCROW_FAILED : NODE_ESCROW_OPENS;
}

const char *node_escrow_state_name(enum node_escrow_state state)
{
    static const char *const names[] = {"none", "needed", "pending", "failed", "opens"};
    return names[state];
}

static void poll_soon(void *context)
{
    struct node_escrow *escrow = context;
    os_timer_after(&escrow->timer, ppn_ms(0));
}

static void on_stored(void *context, const struct node_restic_result *,
                      const struct ppn_failure *failure)
{
    struct node_escrow *escrow = context;
    struct ppn_failure unset;
    escrow->job = NULL;
    poll_soon(escrow);

    /* An unplugged disk still has its boxes, so the state does not change. */
    ppn_log(PPN_LOG_INFO, "backup-escrow", "place=%s result=\"%s\"", escrow->name + strlen(PREFIX),
            failure != NULL ? failure->text : "ok");
    if (failure != NULL && failure->code == PPN_ERROR_UNREACHABLE)
        return;
    if (failure == NULL)
        node_protection_written(escrow->backups, escrow->name + strlen(PREFIX));

    json_auto_t *value = json_pack("{s:i, s:s, s:I, s:s*}", "version", SETTING_VERSION, "digest",
                                   escrow->digest, "unix_ms", (json_int_t)os_clock_wall().unix_ms,
                                   "failure", failure != NULL ? failure->text : NULL);
    if (value != NULL && node_shared_set(escrow->backups->shared, escrow->name, value,
                                         NODE_SHARED_PRIVATE, NULL, NULL, &unset) != PPN_OK)
        ppn_log(PPN_LOG_WARN, "backup-escrow", "result=\"%s\"", unset.text);
}

static bool is_fresh(const json_t *setting)
{
    int64_t age_ms = os_clock_wall().unix_ms - (int64_t)ppn_json_count(setting, "unix_ms");
    return setting != NULL && json_object_get(setting, "failure") == NULL &&
           llabs(age_ms) < CHECK_MS;
}

static void store_if_due(struct node_escrow *escrow, const struct restic_repository *repo)
{
    const struct node_backups *backups = escrow->backups;
    const struct node_pool *pool = backups->flows->pool;
    const struct node_phrase_keys *current = node_phrase_keys(backups);
    bool reachable = strcmp(escrow->reachable, repo->location.text) == 0;
    if (reachable)
        escrow->reachable[0] = '\0';

    name_setting(repo, escrow->name);
    make_digest(current, repo, escrow->digest);
    bool tried = strcmp(ppn_json_text(escrow->tried, escrow->name), escrow->digest) == 0;
    if (current->count == 0 || is_fresh(read_setting(backups, escrow->name, escrow->digest)) ||
        (!reachable && (tried || !node_repository_is_first_runner(pool, repo))))
        return;

    struct node_restic_request request = {.repo = repo, .context = escrow, .done = on_stored};
    json_t *order =
        json_pack("{s:s, s:o, s:s, s:o}", "verb", "deposit", "pool",
                  ppn_json_hex(&pool->network, sizeof(pool->network)), "digest", escrow->digest,
                  "boxes", node_phrase_seal(backups, input_string(repo->password)));
    (void)ppn_json_put(escrow->tried, escrow->name, json_string(escrow->digest));
    escrow->job = node_restic_order(backups->restics, &request, order);
}

static void on_poll(void *context)
{
    struct node_escrow *escrow = context;
    struct ppn_instant now = os_now(escrow->backups->flows->pool->loop);
    struct restic_repository repo;
    os_timer_after(&escrow->timer, ppn_seconds(POLL_S));

    if (ppn_due(escrow->tried_until, now)) {
        (void)json_object_clear(escrow->tried);
        escrow->tried_until = ppn_after(now, ppn_seconds(RETRY_S));
    }

    uint32_t cursor = 0;
    while (escrow->job == NULL && node_repository_next(escrow->backups, &cursor, &repo))
        if (!restic_repository_is_locked(&repo))
            store_if_due(escrow, &repo);
    sodium_memzero(&repo, sizeof(repo));
}

void node_escrow_reachable(struct node_escrow *escrow, const char *location)
{
    (void)ppn_text_copy(escrow->reachable, sizeof(escrow->reachable), location);
    poll_soon(escrow);
}

struct node_escrow *node_escrow_open(struct node_backups *backups)
{
    json_auto_t *tried = json_object();
    struct node_escrow *escrow = tried != NULL ? calloc(1, sizeof(*escrow)) : NULL;
    if (escrow == NULL)
        return NULL;

    escrow->backups = backups;
    escrow->tried = json_incref(tried);
    escrow->watch = (struct node_shared_watch){.changed = poll_soon, .context = escrow};
    node_shared_watch(backups->shared, &escrow->watch);

    os_timer_init(&escrow->timer, backups->flows->pool->loop, on_poll, escrow);
    os_timer_after(&escrow->timer, ppn_seconds(POLL_S));
    return escrow;
}

void node_escrow_close(struct node_escrow *escrow)
{
    if (escrow == NULL)
        return;

    node_shared_unwatch(escrow->backups->shared, &escrow->watch);
    node_restic_cancel(escrow->job);
    os_timer_stop(&escrow->timer);
    json_decref(escrow->tried);
    free(escrow);
}
