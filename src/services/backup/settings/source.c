// SPDX-License-Identifier: ISC
#include "services/backup/settings/source.h"

#include <sodium.h>

#include "lib/base/json.h"
#include "lib/os/os_random.h"
#include "node/membership/time.h"
#include "services/backup/secrets/phrase.h"
#include "services/backup/settings/plan.h"
#include "services/backup/settings/record.h"

static const struct ppn_failure no_memory = {.code = PPN_ERROR_NO_MEMORY, .text = "out of memory"};

struct candidate {
    char id[RESTIC_ID_TEXT];
    int64_t unix_ms;
    json_t *record;
};

struct restore_source {
    const struct node_flows *flows;
    struct restic_repository repo;
    int64_t until_ms;
    restore_source_fn *done;
    void *context;

    struct node_restic *job;
    json_t *found;
    struct admission *log;                                 /* the old pool's log */
    struct candidate candidates[RESTORE_SOURCE_READS_MAX]; /* newest first */
    size_t count, later_count, read_count;
};

void restore_source_cancel(struct restore_source *source)
{
    if (source == NULL)
        return;

    node_restic_cancel(source->job);
    for (size_t i = 0; i < source->count; i++)
        json_decref(source->candidates[i].record);
    if (source->log != NULL)
        admission_free(source->log);
    json_decref(source->found);
    sodium_memzero(&source->repo, sizeof(source->repo));
    free(source);
}

static void finish(struct restore_source *source, const struct ppn_failure *failure)
{
    json_auto_t *found = failure == NULL ? json_incref(source->found) : NULL;
    restore_source_fn *done = source->done;
    void *context = source->context;

    restore_source_cancel(source);
    done(context, found, failure);
}

/* ---- the settings ---- */

/* Only trusted members can seal to the phrase. So secrets that can be opened prove which pool this
 * is. They must also name that pool, because anyone with the backup password could copy them into
 * an invented pool. */
static void open_secrets(const struct node_backups *backups, json_t *settings)
{
    const json_t *encrypted = json_object_get(settings, "encrypted");
    json_auto_t *secrets = NULL;
    uint8_t key[SETTINGS_KEY_SIZE];

    if (node_phrase_unseal(backups, json_object_get(encrypted, "keys"), key, sizeof(key)))
        secrets = settings_decrypt(ppn_json_text(encrypted, "data"), key);
    sodium_memzero(key, sizeof(key));

    bool fits =
        json_equal(json_object_get(secrets, "pool_id"), json_object_get(settings, "pool_id"));
    (void)ppn_json_put(settings, "phrase_verified", json_boolean(fits));
    if (fits)
        (void)json_object_set(settings, "secrets", secrets);
}

static void reject(const struct restore_source *source, const struct candidate *candidate,
                   const char *why)
{
    (void)ppn_json_put(json_object_get(source->found, "rejected"), candidate->id, json_string(why));
}

/* Takes the newest settings that pass verification. Returns false if there are none so far. */
static bool choose_settings(const struct restore_source *source)
{
    for (size_t i = 0; i < source->read_count; i++) {
        const struct candidate *candidate = &source->candidates[i];
        struct ppn_failure why;
        if (candidate->record == NULL || candidate->unix_ms > source->until_ms)
            continue;

        json_t *settings = settings_record_verify(candidate->record, source->log, &why);
        if (settings == NULL) {
            reject(source, candidate, why.text);
            continue;
        }

        open_secrets(source->flows->backups, settings);
        (void)ppn_json_put(settings, "backup", json_string(candidate->id));
        return ppn_json_put(source->found, "settings", settings);
    }
    return false;
}

static void name_backups(const struct restore_source *source)
{
    const json_t *settings = json_object_get(source->found, "settings");
    int64_t settings_ms = 0;

    for (size_t i = 0; i < source->read_count; i++)
        if (strcmp(source->candidates[i].id, ppn_json_text(settings, "backup")) == 0)
            settings_ms = source->candidates[i].unix_ms;
    restore_name_backups(json_object_get(source->found, "backups"), settings, settings_ms);
}

/* Marks the VMs whose chosen backup came from a revoked machine, or has forged settings. */
static void mark_suspects(const struct restore_source *source)
{
    for (size_t i = 0; i < source->read_count; i++) {
        const struct candidate *candidate = &source->candidates[i];
        json_t *backup =
            ppn_json_item(json_object_get(source->found, "backups"), "backup", candidate->id);
        struct ppn_failure why;
        if (backup == NULL || candidate->record == NULL)
            continue;

        json_auto_t *settings = settings_record_verify(candidate->record, source->log, &why);
        if (settings == NULL && why.code != PPN_ERROR_VERSION)
            (void)ppn_json_put(backup, "suspect", json_true());
    }
}

static void add_later_ports(json_t *by_vm, const char *key, const json_t *vm)
{
    if (json_object_get(by_vm, key) == NULL)
        (void)ppn_json_put(by_vm, key, json_object());
    (void)json_object_update(json_object_get(by_vm, key), json_object_get(vm, "ports"));
}

static void collect_later_ports(const struct restore_source *source)
{
    json_t *ports = json_object();

    for (size_t i = 0; i < source->later_count && i < source->read_count; i++) {
        const json_t *record = source->candidates[i].record;
        struct ppn_failure why;
        json_auto_t *settings =
            record != NULL ? settings_record_verify(record, source->log, &why) : NULL;
        const json_t *vms = json_object_get(settings, "vms");

        /* A VM keeps its ID when it is renamed, and its name when it is restored. */
        for (size_t at = 0; at < json_array_size(vms); at++) {
            const json_t *vm = json_array_get(vms, at);
            add_later_ports(ports, ppn_json_text(vm, "id"), vm);
            add_later_ports(ports, ppn_json_text(vm, "name"), vm);
        }
    }
    (void)ppn_json_put(source->found, "later_ports", ports);
}

static bool has_read_enough(const struct restore_source *source)
{
    bool read_all = source->read_count == source->count;
    if (!read_all && source->read_count < source->later_count + RESTORE_SOURCE_READS)
        return false;

    /* If nothing was rejected either, these backups predate settings, and so do the older ones. */
    return choose_settings(source) || read_all ||
           json_object_size(json_object_get(source->found, "rejected")) == 0;
}

static void read_next(struct restore_source *source);

static void on_described(void *context, const struct node_restic_result *result,
                         const struct ppn_failure *failure)
{
    struct restore_source *source = context;
    struct candidate *candidate = &source->candidates[source->read_count++];
    source->job = NULL;

    if (failure == NULL) {
        const json_t *manifest = json_object_get(result->answer, "manifest");
        candidate->record = json_incref(json_object_get(manifest, "settings"));
        if (candidate->record == NULL && json_object_get(manifest, "settings_parts") != NULL)
            reject(source, candidate, "they cannot be read");
        settings_record_merge(candidate->record, (struct ppn_wall){candidate->unix_ms},
                              source->log);
    } else if (failure->code == PPN_ERROR_CORRUPT || failure->code == PPN_ERROR_IO ||
               failure->code == PPN_ERROR_VERSION) {
        reject(source, candidate, "the backup cannot be read");
    } else {
        finish(source, failure);
        return;
    }
    read_next(source);
}

static void read_next(struct restore_source *source)
{
    const struct node_restic_request request = {
        .repo = &source->repo, .context = source, .done = on_described};
    if (has_read_enough(source)) {
        name_backups(source);
        mark_suspects(source);
        collect_later_ports(source);
        finish(source, NULL);
        return;
    }

    source->job = node_restic_describe(node_backups_restics(source->flows->backups), &request,
                                       source->candidates[source->read_count].id);
    if (source->job == NULL)
        finish(source, &no_memory);
}

/* ---- the list of backups ---- */

static const struct restic_snapshot *newest_of_other_pool(const struct restore_source *source,
                                                          const struct node_restic_result *list,
                                                          int64_t until_ms)
{
    for (size_t i = list->count; i-- > 0;) {
        const struct restic_snapshot *snapshot = &list->snapshots[i];
        if (snapshot->complete && snapshot->unix_ms <= until_ms &&
            !ppn_hash_equal(&snapshot->pool, &source->flows->pool->network))
            return snapshot;
    }
    return NULL;
}

static void list_candidates(struct restore_source *source, const struct node_restic_result *list,
                            const struct ppn_hash *pool)
{
    for (size_t i = list->count; i-- > 0 && source->count < RESTORE_SOURCE_READS_MAX;) {
        const struct restic_snapshot *snapshot = &list->snapshots[i];
        bool later = snapshot->unix_ms > source->until_ms;
        if (!snapshot->complete || !ppn_hash_equal(&snapshot->pool, pool) ||
            (later && source->later_count == RESTORE_SOURCE_LATER_READS))
            continue;

        struct candidate *candidate = &source->candidates[source->count++];
        memcpy(candidate->id, snapshot->id, sizeof(candidate->id));
        candidate->unix_ms = snapshot->unix_ms;
        source->later_count += later;
    }
}

static void on_listed(void *context, const struct node_restic_result *list,
                      const struct ppn_failure *failure)
{
    struct restore_source *source = context;
    source->job = NULL;
    if (failure != NULL) {
        finish(source, failure);
        return;
    }

    int64_t now_ms = node_time_now(source->flows->time).unix_ms;
    json_t *backups =
        restore_choose_backups(list->snapshots, list->count, source->until_ms, now_ms);

    /* A backup dated in the future may really be old, so its settings are the last resort. */
    if (now_ms < source->until_ms && newest_of_other_pool(source, list, now_ms) != NULL)
        source->until_ms = now_ms;
    const struct restic_snapshot *newest = newest_of_other_pool(source, list, source->until_ms);

    source->found = json_pack(
        "{ss sb so s{} so*}", "place", source->repo.location.text, "read_only",
        restic_repository_is_read_only(&source->repo), "backups", backups, "rejected", "old_pool",
        newest != NULL ? ppn_json_hex(newest->pool.bytes, PPN_HASH_SIZE) : NULL);
    if (newest != NULL) {
        list_candidates(source, list, &newest->pool);
        source->log = admission_new(
            &(struct admission_config){.network = newest->pool, .seed = os_random_u64()});
    }

    if (source->found == NULL || (newest != NULL && source->log == NULL))
        finish(source, &no_memory);
    else
        read_next(source);
}

struct restore_source *restore_source_read(const struct node_flows *flows, const json_t *request,
                                           restore_source_fn *done, void *context,
                                           struct ppn_failure *failure)
{
    const json_t *until = json_object_get(request, "until_unix_ms");
    const struct node_pool *pool = flows->pool;
    struct restore_source *source = malloc(sizeof(*source));
    *failure = no_memory;
    if (source == NULL)
        return NULL;

    *source =
        (struct restore_source){.flows = flows,
                                .until_ms = until != NULL ? json_integer_value(until) : INT64_MAX,
                                .done = done,
                                .context = context};
    const struct node_restic_request list = {
        .repo = &source->repo, .context = source, .done = on_listed};
    if (node_repository_find_readable(flows->backups, ppn_json_text(request, "place"),
                                      &source->repo, failure) == PPN_OK &&
        node_repository_check_reader(pool, &source->repo, &pool->identity.id, failure) == PPN_OK)
        source->job = node_restic_list(node_backups_restics(flows->backups), &list);

    if (source->job != NULL)
        return source;
    restore_source_cancel(source);
    return NULL;
}
