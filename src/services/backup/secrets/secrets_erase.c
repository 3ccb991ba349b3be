// SPDX-License-Identifier: ISC
/* Erases the clear secrets that a machine's disk still has after they were encrypted or removed. */

#include "lib/base/hash.h"
#include "lib/base/log.h"
#include "lib/base/text.h"
#include "lib/os/os_erase.h"
#include "lib/os/os_file.h"
#include "lib/os/os_worker.h"
#include "node/pool/old_identity.h"
#include "services/backup/restic/restic_key_file.h"
#include "services/backup/secrets/key_file.h"
#include "services/backup/secrets/secrets.h"
#include "services/backup/secrets/secrets_state.h"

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
    const char *file; /* the key file to erase in each subfolder, or NULL */
    json_t *texts;    /* otherwise, what to erase from the old stores */
    struct ppn_failure failure;
};

static bool erase_key_file(void *context, const char *name)
{
    struct sweep *sweep = context;
    char work[OS_PATH_MAX], path[OS_PATH_MAX];

    if (os_path_join(work, sizeof(work), sweep->folder, name) == PPN_OK &&
        os_path_join(path, sizeof(path), work, sweep->file) == PPN_OK && os_file_exists(path))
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

static void on_swept(void *context, [[maybe_unused]] bool cancelled)
{
    struct sweep *sweep = context;

    if (sweep->failure.code != PPN_OK)
        ppn_log(PPN_LOG_WARN, "backup-secrets", "unerased=\"%s\"", sweep->failure.text);
    json_decref(sweep->texts);
    free(sweep);
}

static bool begin_sweep(const struct node_pool *pool, const char *folder, const char *file,
                        json_t *texts)
{
    struct sweep *sweep = calloc(1, sizeof(*sweep));
    if (sweep == NULL)
        return false;

    sweep->file = file;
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
    (void)begin_sweep(pool, "backup/places", "ssh-key", NULL);
}

/* The web UI runs `ppn` with a home folder in the state directory. The note comes first, because
 * nothing would identify the key after a crash between the two steps. */
void secrets_erase_web_key(const struct node_secrets *secrets)
{
    const struct node_backups *backups = secrets->backups;
    char path[OS_PATH_MAX], id[RESTIC_REPOSITORY_KEY_TEXT];
    if (os_path_join(path, sizeof(path), backups->flows->pool->options.state_dir,
                     "home/.config/ppn/" RESTIC_KEY_FILE) != PPN_OK ||
        !restic_key_file_id(path, id))
        return;

    if (node_key_file_is_erased(backups, id))
        (void)begin_sweep(backups->flows->pool, "home/.config", RESTIC_KEY_FILE, NULL);
    else
        (void)!node_key_file_note_erased(backups, id, NULL, NULL, &(struct ppn_failure){});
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
    if (encrypted == secrets->searched)
        return;

    json_auto_t *texts = json_array();
    for (uint32_t cursor = 0; secrets_next(backups->shared, &cursor, &entry);) {
        json_auto_t *clear = secrets_decrypt(secrets, entry.value);
        if (clear == NULL)
            return;
        if (!secrets_are_clear(entry.value))
            add_texts(clear, texts);
    }
    if (texts != NULL && begin_sweep(backups->flows->pool, ".", NULL, texts))
        secrets->searched = encrypted;
}

enum secrets_disk secrets_erase(struct node_secrets *secrets)
{
    static const char *const prefixes[] = {NODE_REPOSITORY_PREFIX, NODE_VIEW_PREFIX, NULL};
    const struct node_backups *backups = secrets->backups;
    uint64_t clear = hash_settings(backups->shared, true);

    node_shared_erase(&secrets->erasure, backups->flows->pool, backups->shared, prefixes, clear);
    erase_old_stores(secrets);

    if (secrets->erasure.failed)
        return SECRETS_STUCK;
    return secrets->erasure.done && clear == 0 ? SECRETS_ERASED : SECRETS_CLEAR;
}
