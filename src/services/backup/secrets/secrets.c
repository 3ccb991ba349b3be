// SPDX-License-Identifier: ISC
/* Holds the keys of the encrypted settings, and encrypts the others. */

#include "services/backup/secrets/secrets.h"

#include <sodium.h>

#include "lib/base/json.h"
#include "lib/base/log.h"
#include "lib/base/step.h"
#include "lib/host/os_release.h"
#include "lib/os/os_clock.h"
#include "lib/os/os_file.h"
#include "lib/os/os_poll.h"
#include "node/keys/keys.h"
#include "services/backup/secrets/secrets_state.h"
#include "vm/host/state/vm_keys.h"

enum {
    POLL_S = 5,
    BUSY_MS = 250,
    ENTERED_MAX = 64,    /* above the number of destinations and views */
    SHEET_MS = 30 * 1000 /* how long a client may take to fetch a new destination's sheet */
};

static struct vm_host *host_of(const struct node_secrets *secrets)
{
    return secrets->backups->flows->host;
}

static bool is_for_current_key(const struct node_secrets *secrets, const struct ppn_vm_lock *lock)
{
    uint8_t id[PPN_POOL_KEY_ID_SIZE];
    struct keys_pool_public pool_key;
    if (!node_keys_public(secrets->backups->flows->keys, &pool_key))
        return false;

    keys_pool_id(&pool_key, id);
    return memcmp(id, lock->pool_key_id, sizeof(id)) == 0;
}

/* ---- holding the keys ---- */

static enum secrets_keys state_after(const struct ppn_failure *refusal)
{
    if (refusal->code == PPN_ERROR_UNSUPPORTED)
        return refusal->advice.next.action == PPN_ACTION_ENCRYPT_SWAP ? SECRETS_SWAP
                                                                      : SECRETS_NO_RUNTIME;
    return refusal->advice.next.action == PPN_ACTION_UNLOCK ? SECRETS_AWAY : SECRETS_LOCKED;
}

/* Returns NULL if the pool has no such destination or view. */
static const json_t *find_setting(const struct node_backups *backups, const char *location)
{
    struct node_shared_entry entry;

    for (uint32_t cursor = 0; secrets_next(backups->shared, &cursor, &entry);)
        if (strcmp(ppn_json_text(entry.value, "location"), location) == 0)
            return entry.value;
    return NULL;
}

static enum ppn_error explain_missing(const struct node_backups *backups, const json_t *setting,
                                      struct ppn_failure *failure)
{
    const struct node_pool *pool = backups->flows->pool;
    struct ppn_failure refusal = {};
    struct ppn_vm_lock lock;

    if (secrets_lock_of(setting, &lock) &&
        vm_keys_need(backups->flows->host, &lock, NULL, &refusal) == PPN_ERROR_BUSY)
        return ppn_fail(failure, PPN_ERROR_BUSY,
                        "%s is asking the other machines for the key; try again in a moment",
                        pool->name);
    return secrets_explain(pool, &pool->identity.id, state_after(&refusal), failure);
}

enum ppn_error node_secrets_need(const struct node_backups *backups,
                                 const struct restic_repository *repo, struct ppn_failure *failure)
{
    return restic_repository_is_locked(repo)
               ? explain_missing(backups, find_setting(backups, repo->location.text), failure)
               : PPN_OK;
}

enum ppn_error node_secrets_complete(const struct node_backups *backups, json_t *destination,
                                     struct ppn_failure *failure)
{
    if (json_object_get(destination, "locked") == NULL)
        return PPN_OK;

    const json_t *setting = find_setting(backups, ppn_json_text(destination, "location"));
    if (setting == NULL)
        return ppn_fail(failure, PPN_ERROR_NOT_FOUND, "the pool has forgotten this destination");
    json_auto_t *clear = secrets_decrypt(backups->secrets, setting);
    if (clear == NULL)
        return explain_missing(backups, setting, failure);

    /* The region may come from a later check, and a folder may have a new machine. */
    (void)json_object_del(clear, "s3_region");
    (void)json_object_del(clear, "node");
    if (json_object_get(destination, "s3_secret") != NULL) {
        (void)json_object_del(clear, "s3_key_id");
        (void)json_object_del(clear, "s3_secret");
    }
    (void)json_object_del(destination, "locked");
    return json_object_update(destination, clear) == 0
               ? PPN_OK
               : ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
}

/* Asks for every key, which also keeps it from expiring. Returns true while an answer is due. A
 * locked machine stays locked until it has them all. */
static bool hold_keys(struct node_secrets *secrets)
{
    struct ppn_failure failure;
    struct node_shared_entry entry;
    struct ppn_vm_lock lock;
    bool busy = false;
    enum secrets_keys was = secrets->own.keys;
    enum secrets_keys keys = vm_keys_check_machine(host_of(secrets), &failure) == PPN_OK
                                 ? SECRETS_READY
                                 : state_after(&failure);

    for (uint32_t cursor = 0; secrets_next(secrets->backups->shared, &cursor, &entry);) {
        enum ppn_error error = secrets_lock_of(entry.value, &lock)
                                   ? vm_keys_need(host_of(secrets), &lock, NULL, &failure)
                                   : PPN_OK;
        busy |= error == PPN_ERROR_BUSY;
        if (error != PPN_OK && error != PPN_ERROR_BUSY)
            keys = state_after(&failure);
    }

    if (!busy || keys != SECRETS_READY)
        secrets->own.keys = keys;
    secrets->unlocks += was != SECRETS_READY && secrets->own.keys == SECRETS_READY;
    return busy;
}

bool node_secrets_request_keys(const struct node_backups *backups)
{
    return backups != NULL && backups->secrets != NULL && hold_keys(backups->secrets);
}

uint64_t node_secrets_unlocks(const struct node_backups *backups)
{
    return backups->secrets->unlocks;
}

/* ---- the owner's changes ---- */

/* A key that is already in use is preferred, because the other machines have it too. */
static bool take_key(const struct node_secrets *secrets, struct ppn_vm_lock *lock,
                     struct vm_key *key)
{
    struct node_shared_entry entry;

    for (uint32_t cursor = 0; secrets_next(secrets->backups->shared, &cursor, &entry);)
        if (secrets_lock_of(entry.value, lock) && is_for_current_key(secrets, lock) &&
            vm_keys_have(host_of(secrets), lock, key))
            return true;
    return vm_keys_make(host_of(secrets), false, lock, key, &(struct ppn_failure){}) == PPN_OK;
}

/* Returns false if this machine does not know the pool key. */
static bool wrap_new_key(const struct node_secrets *secrets, struct ppn_vm_lock *lock,
                         struct vm_key *key)
{
    struct keys_pool_public pool_key;

    vm_key_new(key);
    return node_keys_public(secrets->backups->flows->keys, &pool_key) &&
           vm_key_lock(key, &pool_key, false, lock) == PPN_OK;
}

/* A machine that cannot hold keys can still wrap one. It keeps the secrets in memory, so that the
 * recovery sheet opens the destination there. Without the pool key, the stored setting stays. */
static json_t *protect_without_key(struct node_secrets *secrets, json_t *clear,
                                   struct ppn_failure *failure)
{
    struct ppn_vm_lock lock;
    struct vm_key key;
    json_auto_t *value =
        wrap_new_key(secrets, &lock, &key)
            ? secrets_encrypt(clear, &lock, &key)
            : json_deep_copy(find_setting(secrets->backups, ppn_json_text(clear, "location")));
    sodium_memzero(&key, sizeof(key));
    if (value == NULL) {
        (void)secrets_explain(secrets->backups->flows->pool,
                              &secrets->backups->flows->pool->identity.id, SECRETS_LOCKED, failure);
        return NULL;
    }

    if (json_object_size(secrets->entered) >= ENTERED_MAX)
        (void)json_object_del(secrets->entered,
                              json_object_iter_key(json_object_iter(secrets->entered)));
    return json_object_set(secrets->entered, ppn_json_text(value, "encrypted"), clear) == 0
               ? json_incref(value)
               : NULL;
}

/* A new destination starts clear if a machine is locked, because its sheet may be printed there. */
json_t *node_secrets_protect(const struct node_backups *backups,
                             const struct restic_repository *repo, bool was_clear, json_t *value,
                             struct ppn_failure *failure)
{
    struct node_secrets *secrets = backups->secrets;
    json_auto_t *clear = value;
    struct ppn_node_id member;
    struct ppn_vm_lock lock;
    struct vm_key key;
    bool encrypts = repo->encrypted_by != NULL ||
                    (!was_clear && secrets_all_are_ready(secrets) &&
                     secrets_obstacle(secrets, repo, &member) == BACKUP_SECRETS_NO_OBSTACLE);

    (void)ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    if (clear == NULL || !encrypts)
        return json_incref(clear);
    if (!take_key(secrets, &lock, &key))
        return repo->encrypted_by != NULL ? protect_without_key(secrets, clear, failure)
                                          : json_incref(clear);

    json_t *encrypted = secrets_encrypt(clear, &lock, &key);
    sodium_memzero(&key, sizeof(key));
    return encrypted;
}

/* ---- encrypting stored settings ---- */

static bool is_due(const struct node_secrets *secrets, const struct node_shared_entry *entry)
{
    const struct node_pool *pool = secrets->backups->flows->pool;
    struct restic_repository repo;
    struct ppn_node_id member;
    struct ppn_vm_lock lock;
    if (secrets_lock_of(entry->value, &lock))
        return !is_for_current_key(secrets, &lock) && vm_keys_have(host_of(secrets), &lock, NULL);

    /* A revision is the time of the owner's last change. */
    bool is_new = llabs(os_clock_wall().unix_ms - (int64_t)entry->revision) < SHEET_MS;
    bool due = secrets_are_clear(entry->value) && restic_repository_read(entry->value, &repo) &&
               secrets_is_runner(pool, &repo, &pool->identity.id) &&
               secrets_obstacle(secrets, &repo, &member) == BACKUP_SECRETS_NO_OBSTACLE &&
               (!is_new || secrets_all_are_ready(secrets));
    sodium_memzero(&repo, sizeof(repo));
    return due;
}

/* Wraps a new key, forgets it, and has the pool release it (invariant 1). After a rotation the key is
 * new too, because the old recovery phrase opens the old one. */
static enum ppn_error release_fresh_key(struct node_secrets *secrets, struct vm_key *key)
{
    if (!is_for_current_key(secrets, &secrets->fresh)) {
        bool wrapped = wrap_new_key(secrets, &secrets->fresh, key);
        sodium_memzero(key, sizeof(*key));
        if (!wrapped)
            return PPN_ERROR_INVALID;
    }
    return vm_keys_need_from(host_of(secrets), &secrets->fresh, key, &(struct ppn_failure){});
}

static void encrypt_setting(const struct node_secrets *secrets,
                            const struct node_shared_entry *entry, const struct vm_key *key)
{
    json_auto_t *clear = secrets_decrypt(secrets, entry->value);
    json_auto_t *value = clear != NULL ? secrets_encrypt(clear, &secrets->fresh, key) : NULL;

    if (value != NULL && node_shared_reencode(secrets->backups->shared, entry->name, value))
        ppn_log(PPN_LOG_INFO, "backup-secrets", "encrypted=%s", entry->name);
}

/* Returns true while the key is due to arrive. */
static bool encrypt_settings(struct node_secrets *secrets)
{
    struct node_shared_entry entry;
    enum ppn_error error = PPN_OK;
    struct vm_key key;

    for (uint32_t cursor = 0;
         error == PPN_OK && secrets_next(secrets->backups->shared, &cursor, &entry);) {
        if (!is_due(secrets, &entry))
            continue;
        error = release_fresh_key(secrets, &key);
        if (error == PPN_OK)
            encrypt_setting(secrets, &entry, &key);
    }
    sodium_memzero(&key, sizeof(key));

    if (error != PPN_ERROR_BUSY)
        secrets->own.waits = error != PPN_OK;
    return error == PPN_ERROR_BUSY;
}

/* ---- the service ---- */

static bool is_on_trial(const struct node_pool *pool)
{
    char folder[HOST_PATH_MAX], path[OS_PATH_MAX];

    host_os_folder(pool->options.socket, folder);
    return os_path_join(path, sizeof(path), folder, "trial") == PPN_OK && os_file_exists(path);
}

static void on_poll(void *context)
{
    struct node_secrets *secrets = context;
    const struct node_flows *flows = secrets->backups->flows;
    const struct node_pool *pool = flows->pool;
    os_timer_poll(&secrets->timer, ppn_seconds(POLL_S));
    if (pool->stopping)
        return;

    secrets->own.trial = is_on_trial(pool);
    bool busy = hold_keys(secrets);
    if (!node_keys_public(flows->keys, NULL))
        return;

    secrets->own.disk = secrets_erase(secrets);
    if (pool->phase == NODE_MEMBER && node_shared_trusted(pool, &pool->identity.id)) {
        busy |= encrypt_settings(secrets);
        secrets_report_own(secrets);
        secrets_erase_web_key(secrets);
    }
    if (busy)
        os_timer_after(&secrets->timer, ppn_ms(BUSY_MS));
}

static void poll_soon(void *context)
{
    struct node_secrets *secrets = context;
    os_timer_after(&secrets->timer, ppn_ms(0));
}

struct node_secrets *node_secrets_open(struct node_backups *backups)
{
    struct node_secrets *secrets = calloc(1, sizeof(*secrets));
    if (secrets == NULL)
        return NULL;

    secrets->backups = backups;
    secrets->entered = json_object();
    secrets->erasure =
        (struct node_shared_erasure){.marker = "backup-secrets-erased", .wake = &secrets->timer};
    secrets->watch = (struct node_shared_watch){.changed = poll_soon, .context = secrets};
    node_shared_watch(backups->shared, &secrets->watch);
    os_timer_init(&secrets->timer, backups->flows->pool->loop, on_poll, secrets);
    poll_soon(secrets);
    secrets_erase_key_files(backups->flows->pool);
    return secrets;
}

void node_secrets_close(struct node_secrets *secrets)
{
    if (secrets == NULL)
        return;

    node_shared_erase_stop(&secrets->erasure);
    json_decref(secrets->entered);
    node_shared_unwatch(secrets->backups->shared, &secrets->watch);
    os_timer_stop(&secrets->timer);
    free(secrets);
}
