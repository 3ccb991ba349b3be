// SPDX-License-Identifier: ISC

/* Opens the keys of this machine's VMs, and wraps them again when the pool's key has changed. */

#include <inttypes.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/log.h"
#include "node/keys/keys_internal.h"
#include "node/keys/reasons.h"
#include "node/pool/pool.h"
#include "vm/host/state/vm_keys.h"
#include "vm/host/vm_firewall.h"
#include "vm/host/vm_host.h"

static bool is_for(const struct ppn_vm_lock *lock, const struct keys_pool_public *pool)
{
    uint8_t id[PPN_POOL_KEY_ID_SIZE];
    keys_pool_id(pool, id);
    return memcmp(id, lock->pool_key_id, sizeof(id)) == 0;
}

/* Whether the current key, or one that it has replaced, opens the lock. */
static bool is_own(const struct node_keys *keys, const struct ppn_vm_lock *lock)
{
    const struct keys_settings *settings = keys_settings(keys->core);
    const struct keys_history *history = keys_history(keys->core);
    bool own = settings != NULL && is_for(lock, &settings->pool);
    for (uint32_t i = 0; i < history->count; i++)
        own |= is_for(lock, &history->keys[i].pool);
    return own;
}

static bool is_phrase_held(const struct node_keys *keys, const struct ppn_vm_lock *lock)
{
    const struct keys_pool_secret *phrase = keys_phrase(keys->core);
    if (phrase == NULL)
        return false;
    struct keys_pool_public typed = keys_pool_public(phrase);
    return is_for(lock, &typed);
}

/* Returns false if `keys` manages the sealing key, and this machine is not sealed. */
static bool may_open(const struct node_keys *keys)
{
    return !node_keys_attests(keys) || node_keys_sealed(keys->pool_keys, NULL);
}

bool node_keys_fit(const struct node_keys *keys, const struct ppn_vm_lock *lock)
{
    keys = node_keys_for(keys, lock);
    return keys != NULL && is_own(keys, lock);
}

/* ---- a VM from another pool, or from before a rotation, gets the current key ("relocked") ---- */

/* The mark for --no-internet follows the record only if that is genuine. Otherwise a record that has
 * lost the setting would lose the mark too, and its next backup would have internet access. */
static bool wrap_key(struct vm_host *host, const struct vm_key *key,
                     const struct keys_pool_public *pool, struct ppn_vm_info *info)
{
    struct ppn_vm_lock *lock = &info->config.lock;
    struct ppn_failure unused;

    if (vm_key_is_locked_offline(key, lock) &&
        vm_host_check_firewall(host, &info->id, false, &unused) != PPN_OK)
        return vm_key_lock_offline(key, pool, lock) == PPN_OK;

    if (vm_key_lock(key, pool, ppn_vm_lock_sealed(lock), lock) != PPN_OK)
        return false;
    vm_keys_mark_lock(host, &info->config, key);
    return true;
}

static bool relock(const struct node_keys *keys, const struct keys_pool_public *pool,
                   struct ppn_vm_info *info)
{
    struct vm_host *host = keys->host;
    struct ppn_vm_lock *lock = &info->config.lock;
    struct vm_key key;
    /* A VM in the trash keeps its revision, which must not become higher than that of the same VM
     * on another machine. Such a VM does not request its key automatically, so that is done
     * here. */
    if (info->status.state != PPN_VM_TRASHED)
        info->config.revision++;
    else if (is_own(keys, lock))
        (void)!vm_keys_need(host, lock, NULL, NULL);
    bool done = vm_keys_have(host, lock, &key) && wrap_key(host, &key, pool, info) &&
                vm_host_change(host, &info->id, &info->config, &info->ownership) == PPN_OK;
    sodium_memzero(&key, sizeof(key));
    if (done)
        ppn_log(PPN_LOG_INFO, "keys-relocked", "name=%s", info->config.name);
    return done;
}

/* The key of a sealed VM is wrapped for an unrelated sealing key only while the VM's own recovery
 * phrase is held here. Otherwise a thief could join the running machine to their own pool, and so
 * get the key. */
static bool wants_relock(const struct node_keys *keys, const struct ppn_vm_config *config,
                         const struct keys_pool_public *pool)
{
    const struct ppn_vm_lock *lock = &config->lock;
    if (!config->demand.encrypted || is_for(lock, pool) ||
        ppn_vm_lock_sealed(lock) != node_keys_attests(keys))
        return false;
    return !node_keys_attests(keys) || is_own(keys, lock) || is_phrase_held(keys, lock);
}

/* Returns true if it should be called again, because a VM is busy or its key may still arrive. */
static bool relock_all(const struct node_keys *keys, const struct keys_pool_public *pool)
{
    struct ppn_vm_info *infos = malloc(PPN_VMS_MAX * sizeof(*infos));
    if (infos == NULL)
        return true;
    bool again = false;
    for (uint32_t i = vm_host_list(keys->host, infos, PPN_VMS_MAX); i-- > 0;) {
        if (wants_relock(keys, &infos[i].config, pool))
            again |= !may_open(keys) || !relock(keys, pool, &infos[i]);
    }
    free(infos);
    return again;
}

/* After a rotation a VM with an earlier key can arrive at any time, from a replica or another node. */
void node_keys_relock(struct node_keys *keys)
{
    const struct keys_settings *settings = keys_settings(keys->core);
    if (settings != NULL && keys->host != NULL &&
        (keys->relock_due || keys_phrase(keys->core) != NULL ||
         keys_history(keys->core)->count > 0 ||
         memcmp(&keys->relocked_to, &settings->pool, sizeof(settings->pool)) != 0)) {
        keys->relocked_to = settings->pool;
        keys->relock_due = relock_all(keys, &settings->pool);
    }
}

/* ---- VMs that wait for their keys ---- */

static void open_lock(struct node_keys *keys, const struct ppn_vm_lock *lock,
                      const struct keys_pool_secret *secret)
{
    struct ppn_failure failure = {0};
    struct keys_pool_secret earlier = *secret;
    struct vm_key key;
    if (keys_history_open(keys_history(keys->core), lock->pool_key_id, &earlier))
        secret = &earlier;
    if (vm_key_unlock(lock, secret, &key, &failure) != PPN_OK ||
        vm_keys_put(keys->host, lock, &key, &failure) != PPN_OK)
        vm_keys_refuse(keys->host, lock, &failure);
    sodium_memzero(&earlier, sizeof(earlier));
    sodium_memzero(&key, sizeof(key));
}

/* An answer may make the VM ask again, so its lock is removed from the list first. */
static struct ppn_vm_lock take_wanted(struct node_keys *keys, uint32_t index)
{
    struct ppn_vm_lock lock = keys->wanted[index];
    keys->wanted[index] = keys->wanted[--keys->wanted_count];
    return lock;
}

void node_keys_sort_wanted(struct node_keys *keys)
{
    const struct keys_pool_secret *phrase = keys_phrase(keys->core);
    struct ppn_failure why = {.code = PPN_ERROR_UNAUTHORIZED};
    for (uint32_t i = keys->wanted_count; may_open(keys) && i-- > 0;) {
        bool by_phrase = phrase != NULL && is_phrase_held(keys, &keys->wanted[i]);
        if (!by_phrase && (keys_settings(keys->core) == NULL || is_own(keys, &keys->wanted[i])))
            continue;
        struct ppn_vm_lock lock = take_wanted(keys, i);
        why.advice = node_keys_reason_foreign(keys->config.pool, phrase != NULL, why.text);
        if (by_phrase)
            open_lock(keys, &lock, phrase);
        else
            vm_keys_refuse(keys->host, &lock, &why);
    }
    if (keys->wanted_count > 0)
        keys_want(keys->core);
}

void node_keys_answer_wanted(struct node_keys *keys, const struct keys_update *update)
{
    static struct keys_view view;
    struct ppn_failure why = {.code = PPN_ERROR_UNAUTHORIZED};
    if (update->kind == KEYS_DO_OPEN) {
        ppn_log(PPN_LOG_INFO, "keys-opened", "vms=%" PRIu32 "%s", keys->wanted_count,
                node_keys_label(keys));
    } else {
        node_keys_view(keys, &view);
        why.advice = node_keys_reason(keys->config.pool, update->why, &view, why.text);
    }
    for (uint32_t i = keys->wanted_count; i-- > 0;) {
        struct ppn_vm_lock lock = take_wanted(keys, i);
        if (update->kind == KEYS_DO_OPEN)
            open_lock(keys, &lock, update->secret);
        else
            vm_keys_refuse(keys->host, &lock, &why);
    }
}
