// SPDX-License-Identifier: ISC
#include "vm/host/state/vm_keys.h"

/*   unknown --need--> asked --put--> here --no VM for KEEP_S, or forget--> unknown
 *                      ^  |
 *     ASK_AGAIN_S, or  |  | refuse
 *     retry            |  v
 *                     refused
 *
 * VMs are notified of a change from the loop, so a caller never finds its VM changed by its own
 * call. */

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/step.h"
#include "vm/host/state/vm_resources.h"
#include "vm/host/state/vm_runtime.h"
#include "vm/host/state/vm_shared.h"
#include "vm/host/state/vm_state.h"

enum { ASK_AGAIN_S = 10, KEEP_S = 600, REQUEST_S = 60, REQUESTS_MAX = VM_RUNTIME_KEYS };

/* A request for a key that is not here. */
struct request {
    struct ppn_vm_lock lock;
    struct ppn_instant ask_at, until;
    struct ppn_failure refusal; /* all zeros until there is an answer */
    bool opened;                /* the key has arrived for this lock */
};

struct vm_keys {
    struct vm_runtime runtime;
    struct ppn_failure problem; /* why the runtime folder cannot be used */
    struct os_closure tell;
    struct ppn_instant keep_until[VM_RUNTIME_KEYS];
    uint32_t request_count;
    struct request requests[REQUESTS_MAX];
};

static struct ppn_instant in_seconds(const struct vm_host *host, int64_t seconds)
{
    return ppn_after(os_now(host->loop), ppn_seconds(seconds));
}

/* ---- the table ---- */

/* Finds the slot with this id, or returns VM_RUNTIME_KEYS. A free slot has the id zero. */
static uint32_t slot_of(const struct vm_keys *keys, const uint8_t id[static PPN_KEY_ID_SIZE])
{
    for (uint32_t i = 0; keys->runtime.keys != NULL && i < VM_RUNTIME_KEYS; i++)
        if (memcmp(keys->runtime.keys[i].id, id, PPN_KEY_ID_SIZE) == 0)
            return i;
    return VM_RUNTIME_KEYS;
}

bool vm_keys_have(const struct vm_host *host, const struct ppn_vm_lock *lock, struct vm_key *key)
{
    struct vm_keys *keys = host->keys;
    uint32_t slot = slot_of(keys, lock->key_id);
    if (slot == VM_RUNTIME_KEYS || !vm_key_fits(&keys->runtime.keys[slot].key, lock))
        return false;
    keys->keep_until[slot] = in_seconds(host, KEEP_S);
    if (key != NULL)
        *key = keys->runtime.keys[slot].key;
    return true;
}

const char *vm_keys_folder(const struct vm_host *host)
{
    return host->keys->runtime.keys != NULL ? host->keys->runtime.path : NULL;
}

enum ppn_error vm_keys_check_machine(struct vm_host *host, struct ppn_failure *failure)
{
    if (host->hooks.unfit != NULL && host->hooks.unfit(host->context, failure) != PPN_OK)
        return PPN_ERROR_UNSUPPORTED;
    if (vm_keys_folder(host) == NULL)
        return ppn_fail(failure, PPN_ERROR_UNSUPPORTED, "%s", host->keys->problem.text);
    return PPN_OK;
}

/* ---- asking ---- */

static struct request *find_request(struct vm_keys *keys, const struct ppn_vm_lock *lock)
{
    for (uint32_t i = 0; i < keys->request_count; i++)
        if (memcmp(&keys->requests[i].lock, lock, sizeof(*lock)) == 0)
            return &keys->requests[i];
    return NULL;
}

static void ask(struct vm_host *host, struct request *request)
{
    struct ppn_vm_lock lock = request->lock;
    request->ask_at = in_seconds(host, ASK_AGAIN_S);
    if (host->hooks.want_key != NULL) {
        host->hooks.want_key(host->context, &lock);
        return;
    }
    struct ppn_failure why;
    (void)ppn_fail_with(&why, PPN_ERROR_UNAUTHORIZED, PPN_NEXT(UNLOCK_PHRASE),
                        "it is waiting for its key; run: {next}");
    vm_keys_refuse(host, &lock, &why);
}

static enum ppn_error request_key(struct vm_host *host, const struct ppn_vm_lock *lock,
                                  struct vm_key *key, struct ppn_failure *failure)
{
    struct vm_keys *keys = host->keys;
    struct request *request = find_request(keys, lock);
    if (request == NULL && keys->request_count < REQUESTS_MAX) {
        request = &keys->requests[keys->request_count++];
        *request = (struct request){.lock = *lock};
    }
    if (request != NULL) {
        request->until = in_seconds(host, REQUEST_S);
        request->opened &= vm_keys_have(host, lock, NULL);
        if (!request->opened && ppn_due(request->ask_at, os_now(host->loop)))
            ask(host, request);
    }
    if (request != NULL && request->opened && vm_keys_have(host, lock, key))
        return PPN_OK;
    if (request != NULL && request->refusal.code != PPN_OK)
        return ppn_fail_with(failure, PPN_ERROR_UNAUTHORIZED, request->refusal.advice, "%s",
                             request->refusal.text);
    return ppn_fail_with(
        failure, PPN_ERROR_BUSY, PPN_NEXT(UNLOCK_PHRASE),
        "it is asking the other machines for its key; if none is left, run: {next}");
}

enum ppn_error vm_keys_need(struct vm_host *host, const struct ppn_vm_lock *lock,
                            struct vm_key *key, struct ppn_failure *failure)
{
    enum ppn_error error = vm_keys_check_machine(host, failure);
    if (error != PPN_OK || vm_keys_have(host, lock, key))
        return error;
    return request_key(host, lock, key, failure);
}

enum ppn_error vm_keys_need_from(struct vm_host *host, const struct ppn_vm_lock *lock,
                                 struct vm_key *key, struct ppn_failure *failure)
{
    enum ppn_error error = vm_keys_check_machine(host, failure);
    return error != PPN_OK ? error : request_key(host, lock, key, failure);
}

void vm_keys_refuse(struct vm_host *host, const struct ppn_vm_lock *lock,
                    const struct ppn_failure *why)
{
    struct request *request = find_request(host->keys, lock);
    if (request == NULL)
        return;
    request->refusal = *why;
    os_defer(host->loop, &host->keys->tell);
}

void vm_keys_retry(struct vm_host *host)
{
    struct vm_keys *keys = host->keys;
    for (uint32_t i = 0; i < keys->request_count; i++) {
        keys->requests[i].refusal.code = PPN_OK;
        keys->requests[i].ask_at = (struct ppn_instant){0};
    }
    os_defer(host->loop, &keys->tell);
}

enum ppn_error vm_keys_put(struct vm_host *host, const struct ppn_vm_lock *lock,
                           const struct vm_key *key, struct ppn_failure *failure)
{
    static const uint8_t free_id[PPN_KEY_ID_SIZE];
    struct vm_keys *keys = host->keys;
    enum ppn_error error = vm_keys_check_machine(host, failure);
    if (error != PPN_OK)
        return error;
    if (!vm_key_fits(key, lock))
        return ppn_fail(failure, PPN_ERROR_INVALID, "that is the key of another VM");
    uint32_t slot = slot_of(keys, lock->key_id);
    if (slot == VM_RUNTIME_KEYS)
        slot = slot_of(keys, free_id);
    if (slot == VM_RUNTIME_KEYS)
        return ppn_fail(failure, PPN_ERROR_FULL,
                        "this node already holds %d keys; try again in %d s", VM_RUNTIME_KEYS,
                        KEEP_S);
    memcpy(keys->runtime.keys[slot].id, lock->key_id, PPN_KEY_ID_SIZE);
    keys->runtime.keys[slot].key = *key;
    keys->keep_until[slot] = in_seconds(host, KEEP_S);
    struct request *request = find_request(keys, lock);
    if (request != NULL)
        *request = (struct request){.lock = *lock, .until = request->until, .opened = true};
    os_defer(host->loop, &keys->tell);
    return PPN_OK;
}

void vm_keys_forget(struct vm_host *host)
{
    struct vm_runtime_key *table = host->keys->runtime.keys;
    if (table != NULL)
        sodium_memzero(table, VM_RUNTIME_KEYS * sizeof(*table));
    os_defer(host->loop, &host->keys->tell);
}

enum ppn_error vm_keys_make(struct vm_host *host, bool sealed, struct ppn_vm_lock *lock,
                            struct vm_key *key, struct ppn_failure *failure)
{
    struct keys_pool_public pool;
    enum ppn_error error = vm_keys_check_machine(host, failure);
    if (error != PPN_OK)
        return error;
    vm_key_new(key);
    if (host->hooks.pool_key != NULL && host->hooks.pool_key(host->context, sealed, &pool) &&
        vm_key_lock(key, &pool, sealed, lock) == PPN_OK)
        error = vm_keys_put(host, lock, key, failure);
    else if (sealed)
        error = ppn_fail_with(failure, PPN_ERROR_CONFLICT, PPN_NEXT(LIST_NODES),
                              "its machine is not sealed; see {next}");
    else
        error = ppn_fail_with(failure, PPN_ERROR_CONFLICT, PPN_NEXT(ENCRYPTION_ON),
                              "the pool has no key for disks yet; run: {next}");
    if (error != PPN_OK)
        sodium_memzero(key, sizeof(*key));
    return error;
}

/* ---- dropping the keys and logs of VMs that have gone ---- */

static bool sweep_log(void *context, const char *name)
{
    struct vm_host *host = context;
    struct ppn_request_id id;
    char logs[OS_PATH_MAX];
    if (ppn_request_id_parse(name, &id) == PPN_OK && vm_instance_find(host, &id) == NULL &&
        vm_expected_find(host, &id) == NULL && vm_damaged_find(host, &id) == NULL &&
        os_path_join(logs, sizeof(logs), vm_keys_folder(host), VM_RUNTIME_LOGS) == PPN_OK)
        (void)!os_directory_remove(logs, name, NULL);
    return true;
}

static void sweep(struct vm_host *host)
{
    struct vm_keys *keys = host->keys;
    char logs[OS_PATH_MAX];
    for (uint32_t i = 0; i < host->preparation_count; i++)
        (void)vm_keys_have(host, &host->preparations[i]->record.config.lock, NULL);
    for (uint32_t i = 0; i < host->expected_count; i++)
        (void)vm_keys_have(host, &host->expected[i]->record.config.lock, NULL);
    for (uint32_t i = 0; i < VM_RUNTIME_KEYS; i++)
        if (ppn_due(keys->keep_until[i], os_now(host->loop)))
            sodium_memzero(&keys->runtime.keys[i], sizeof(keys->runtime.keys[i]));
    if (os_path_join(logs, sizeof(logs), keys->runtime.path, VM_RUNTIME_LOGS) == PPN_OK)
        (void)!os_directory_each(logs, sweep_log, host, NULL);
}

void vm_keys_expire(struct vm_host *host)
{
    struct vm_keys *keys = host->keys;
    for (uint32_t i = keys->request_count; i-- > 0;)
        if (ppn_due(keys->requests[i].until, os_now(host->loop)))
            keys->requests[i] = keys->requests[--keys->request_count];
    if (vm_keys_folder(host) != NULL)
        sweep(host);
}

bool vm_keys_open(struct vm_host *host, const char *runtime_dir, void (*tell)(void *host))
{
    struct vm_keys *keys = calloc(1, sizeof(*keys));
    if (keys == NULL)
        return false;
    host->keys = keys;
    os_closure_init(&keys->tell, tell, host);
    (void)!vm_runtime_open(runtime_dir, &keys->runtime, &keys->problem);
    for (uint32_t i = 0; i < VM_RUNTIME_KEYS; i++)
        keys->keep_until[i] = in_seconds(host, KEEP_S);
    return true;
}

void vm_keys_close(struct vm_host *host)
{
    if (host->keys == NULL)
        return;
    os_defer_cancel(host->loop, &host->keys->tell);
    vm_runtime_close(&host->keys->runtime);
    free(host->keys);
    host->keys = NULL;
}

void vm_keys_mark_lock(struct vm_host *host, struct ppn_vm_config *config, const struct vm_key *key)
{
    struct ppn_vm_lock *lock = &config->lock;
    bool offline = config->demand.firewall.no_internet;
    struct keys_pool_public pool;
    uint8_t id[PPN_POOL_KEY_ID_SIZE];

    if (!ppn_config_sealed(config) || vm_key_is_locked_offline(key, lock) == offline ||
        host->hooks.pool_key == NULL || !host->hooks.pool_key(host->context, true, &pool))
        return;

    /* Neither call can fail for a key that has already wrapped this lock. */
    keys_pool_id(&pool, id);
    if (memcmp(id, lock->pool_key_id, sizeof(id)) == 0)
        (void)!(offline ? vm_key_lock_offline(key, &pool, lock)
                        : vm_key_lock(key, &pool, true, lock));
}
