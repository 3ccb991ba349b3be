// SPDX-License-Identifier: ISC
/* Erases the clear secrets that a machine's disk still has after they were encrypted or removed. */

#include <sodium.h>
#include <stdio.h>

#include "backup/secrets.h"
#include "backup/secrets_state.h"
#include "base/hash.h"
#include "base/json.h"
#include "base/log.h"
#include "base/text.h"
#include "node/pool/old_identity.h"
#include "os/os_erase.h"
#include "os/os_file.h"
#include "os/os_worker.h"
#include "store/store_erase.h"

enum { RETRY_S = 60 };

/* In the table META: the hash of the clear settings at the last erasure. It is deleted when they
 * change. */
static const char marker[] = "backup-secrets-erased";

static uint64_t hash_settings(const struct node_shared *shared, bool clear)
{
    struct node_shared_entry entry;
    uint64_t hash = 0;

    for (uint32_t cursor = 0; secrets_next(shared, &cursor, &entry);)
        if (secrets_are_clear(entry.value) == clear)
            hash += ppn_hash64((struct ppn_hash_key){.low = entry.revision},
                               ppn_slice(entry.name, strlen(entry.name)));
    return hash;
}

/* ---- files, on a worker thread ---- */

struct sweep {
    char folder[OS_PATH_MAX];
    json_t *texts; /* what to erase from the old stores; NULL for the SSH keys */
    struct ppn_failure failure;
};

static bool erase_key_file(void *context, const char *name)
{
    struct sweep *sweep = context;
    char work[OS_PATH_MAX], path[OS_PATH_MAX];

    if (os_path_join(work, sizeof(work), sweep->folder, name) == PPN_OK &&
        os_path_join(path, sizeof(path), work, "ssh-key") == PPN_OK && os_file_exists(path))
        (void)os_erase_file(path, &sweep->failure);
    return true;
}

/* An old store may have the only copy of another pool's passwords, so only known secrets go. */
static bool erase_from_old_store(void *context, const char *name)
{
    struct sweep *sweep = context;
    char identity[OS_PATH_MAX], path[OS_PATH_MAX];
    if (!ppn_begins(name, NODE_OLD_IDENTITY) ||
        os_path_join(identity, sizeof(identity), sweep->folder, name) != PPN_OK ||
        os_path_join(path, sizeof(path), identity, "durable/data.mdb") != PPN_OK)
        return true;

    for (size_t i = 0; i < json_array_size(sweep->texts); i++) {
        const json_t *text = json_array_get(sweep->texts, i);
        (void)os_erase_text(path, ppn_slice(json_string_value(text), json_string_length(text)),
                            &sweep->failure);
    }
    return true;
}

static void run_sweep(void *context)
{
    struct sweep *sweep = context;
    (void)!os_directory_each(
        sweep->folder, sweep->texts != NULL ? erase_from_old_store : erase_key_file, sweep, NULL);
}

static void on_swept(void *context, bool cancelled)
{
    struct sweep *sweep = context;
    (void)cancelled;

    if (sweep->failure.code != PPN_OK)
        ppn_log(PPN_LOG_WARN, "backup-secrets", "unerased=\"%s\"", sweep->failure.text);
    json_decref(sweep->texts);
    free(sweep);
}

static bool begin_sweep(const struct node_pool *pool, const char *folder, json_t *texts)
{
    struct sweep *sweep = calloc(1, sizeof(*sweep));
    if (sweep == NULL)
        return false;

    sweep->texts = json_incref(texts);
    if (os_path_join(sweep->folder, sizeof(sweep->folder), pool->options.state_dir, folder) ==
            PPN_OK &&
        os_worker_submit(pool->worker, run_sweep, on_swept, sweep) == PPN_OK)
        return true;
    on_swept(sweep, true);
    return false;
}

void secrets_erase_key_files(const struct node_pool *pool)
{
    (void)begin_sweep(pool, "backup/places", NULL);
}

/* Adds each secret as "FIELD":"VALUE", the way a clear setting has it. A short password alone could
 * match anything. */
static void add_texts(const json_t *clear, json_t *texts)
{
    for (const char *const *field = secrets_fields; *field != NULL; field++) {
        char *value = json_dumps(json_object_get(clear, *field), JSON_ENCODE_ANY);
        if (value != NULL)
            (void)json_array_append_new(texts, json_sprintf("\"%s\":%s", *field, value));
        free(value);
    }
}

static void erase_old_stores(struct node_secrets *secrets)
{
    const struct node_backups *backups = secrets->backups;
    uint64_t encrypted = hash_settings(backups->shared, false);
    struct node_shared_entry entry;
    if (encrypted == secrets->erasure.searched)
        return;

    json_auto_t *texts = json_array();
    for (uint32_t cursor = 0; secrets_next(backups->shared, &cursor, &entry);) {
        json_auto_t *clear = secrets_decrypt(backups->flows->host, entry.value);
        if (clear == NULL)
            return;
        if (!secrets_are_clear(entry.value))
            add_texts(clear, texts);
    }
    if (texts != NULL && begin_sweep(backups->flows->pool, ".", texts))
        secrets->erasure.searched = encrypted;
}

/* ---- the store ---- */

struct secrets_call {
    struct node_secrets *secrets; /* NULL if the answer no longer matters */
};

static void write_marker(const struct node_secrets *secrets)
{
    const struct secrets_erasure *erasure = &secrets->erasure;
    struct ppn_slice key = ppn_slice(marker, strlen(marker));
    struct store_batch batch;

    store_batch_init(&batch);
    if (erasure->done)
        store_batch_put(&batch, STORE_META, key,
                        ppn_slice(&erasure->clear, sizeof(erasure->clear)));
    else
        store_batch_delete(&batch, STORE_META, key);
    store_commit(secrets->backups->flows->pool->store, &batch, NULL, NULL);
}

static bool has_marker(const struct node_secrets *secrets, uint64_t clear)
{
    uint64_t stored = 0;
    size_t size;

    return store_get_copy(secrets->backups->flows->pool->store, STORE_META,
                          ppn_slice(marker, strlen(marker)), &stored, sizeof(stored),
                          &size) == PPN_OK &&
           stored == clear;
}

static void on_erased(void *context, enum ppn_error error)
{
    struct node_secrets *secrets = ((struct secrets_call *)context)->secrets;
    free(context);
    if (secrets == NULL)
        return;

    struct secrets_erasure *erasure = &secrets->erasure;
    ppn_log(error == PPN_OK ? PPN_LOG_INFO : PPN_LOG_WARN, "backup-secrets", "erased=%s",
            ppn_error_name(error));
    erasure->call = NULL;
    erasure->done = error == PPN_OK;
    erasure->failed = error != PPN_OK;
    if (erasure->done)
        write_marker(secrets);
    else
        erasure->retry_at =
            ppn_after(os_now(secrets->backups->flows->pool->loop), ppn_seconds(RETRY_S));
    os_timer_after(&secrets->timer, ppn_ms(0));
}

void secrets_erase_stop(struct node_secrets *secrets)
{
    if (secrets->erasure.call != NULL)
        secrets->erasure.call->secrets = NULL;
    secrets->erasure.call = NULL;
}

/* Removals count too, and so do the values that a machine drops when it becomes rented. */
static bool all_are_written(const struct node_backups *backups)
{
    const struct ppn_node_id *self = &backups->flows->pool->identity.id;
    struct wire_shared record;

    for (uint32_t i = 0; node_shared_record(backups->shared, i, self, &record); i++)
        if ((ppn_begins(record.name, NODE_REPOSITORY_PREFIX) ||
             ppn_begins(record.name, NODE_VIEW_PREFIX)) &&
            !node_shared_is_written(backups->shared, record.name))
            return false;
    return true;
}

static void begin_erasure(struct node_secrets *secrets)
{
    struct secrets_erasure *erasure = &secrets->erasure;
    const struct node_pool *pool = secrets->backups->flows->pool;
    if (erasure->done || erasure->call != NULL || !ppn_due(erasure->retry_at, os_now(pool->loop)))
        return;

    erasure->call = all_are_written(secrets->backups) ? malloc(sizeof(*erasure->call)) : NULL;
    if (erasure->call == NULL)
        return;
    erasure->call->secrets = secrets;
    store_erase_old_values(pool->store, on_erased, erasure->call);
}

enum secrets_disk secrets_erase(struct node_secrets *secrets)
{
    struct secrets_erasure *erasure = &secrets->erasure;
    uint64_t clear = hash_settings(secrets->backups->shared, true);

    if (!erasure->known || clear != erasure->clear) {
        secrets_erase_stop(secrets);
        erasure->done = !erasure->known && has_marker(secrets, clear);
        erasure->known = true;
        erasure->clear = clear;
        if (!erasure->done)
            write_marker(secrets);
    }
    begin_erasure(secrets);
    erase_old_stores(secrets);

    if (erasure->failed)
        return SECRETS_STUCK;
    return erasure->done && clear == 0 ? SECRETS_ERASED : SECRETS_CLEAR;
}
