// SPDX-License-Identifier: ISC
#include "node/keys/rotation.h"

#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/log.h"
#include "lib/base/step.h"
#include "lib/host/os_release.h"
#include "lib/os/os_clock.h"
#include "node/keys/keys_internal.h"
#include "node/keys/sealing.h"
#include "node/pool/pool.h"
#include "node/pool/shared_settings.h"
#include "node/pool/too_old.h"

enum { MS_A_SECOND = 1000 };

static bool has_sealing_key(const struct node_keys *keys)
{
    return node_keys_public(keys->sealing, NULL);
}

/* A member that is too old may keep the old key, and wrap the keys of new VMs with it. */
static enum ppn_error check_members(const struct node_pool *pool, struct ppn_failure *failure)
{
    struct node_member member;
    for (uint32_t cursor = 0; node_member_next(pool, &cursor, &member);) {
        if (node_member_is_too_old(pool, &member.id))
            return ppn_fail(failure, PPN_ERROR_UNSUPPORTED,
                            "%s runs a version of PPN that is too old to accept a new key: upgrade "
                            "it, or revoke it",
                            member.name);
    }
    return PPN_OK;
}

enum ppn_error node_rotation_check(const struct node_keys *keys, struct ppn_failure *failure)
{
    const struct node_pool *pool = keys->config.pool;
    if (pool->phase != NODE_MEMBER || !node_keys_public(keys, NULL))
        return node_keys_explain(keys, PPN_ERROR_CONFLICT, failure);
    if ((node_rights(pool) & PPN_RIGHT_RENTED) != 0)
        return node_keys_explain(keys, PPN_ERROR_UNSUPPORTED, failure);
    if (has_sealing_key(keys) && !node_keys_sealed(keys, NULL))
        return ppn_fail_with(
            failure, PPN_ERROR_UNAUTHORIZED, PPN_NEXT(LIST_NODES),
            "the recovery phrase also opens sealed VMs, and this machine is not sealed. Create the "
            "new phrase on the screen of a sealed machine; see {next}");
    if (!node_shared_trusted(pool, &pool->identity.id) || node_keys_away(keys, &pool->identity.id))
        return ppn_fail(failure, PPN_ERROR_UNAUTHORIZED,
                        "the other machines accept a new key only from a machine that is on its "
                        "usual network and has the `operate` permission: use another one");
    return check_members(pool, failure);
}

uint32_t node_rotation_allowed_s(const struct node_keys *keys)
{
    struct ppn_instant now = os_now(keys->config.pool->loop);
    if (ppn_due(keys->new_phrase_until, now))
        return 0;
    return (uint32_t)(ppn_to_ms(ppn_between(now, keys->new_phrase_until)) / MS_A_SECOND);
}

bool node_rotation_needs_phrase(const struct node_keys *keys)
{
    return (host_runs_os() || node_sealing_confirmed(keys)) && node_rotation_allowed_s(keys) == 0;
}

void node_rotation_allow(struct node_keys *keys)
{
    keys->new_phrase_until =
        ppn_after(os_now(keys->config.pool->loop), ppn_seconds(NODE_NEW_PHRASE_S));
}

/* ---- the shared setting that tells people of the last rotation ---- */

static void id_text(const struct keys_pool_public *key, char text[static PPN_HEX_MAX])
{
    uint8_t id[PPN_POOL_KEY_ID_SIZE];
    keys_pool_id(key, id);
    ppn_hex(id, sizeof(id), text);
}

/* The setting's name contains the id of the rotation's first new key. It is looked up by the
 * current key, so the setting of a rotation that failed before it replaced any key is never
 * found. */
static void name_setting(const struct keys_pool_public *key,
                         char name[static NODE_SHARED_NAME_MAX + 1])
{
    char id[PPN_HEX_MAX];
    id_text(key, id);
    (void)snprintf(name, NODE_SHARED_NAME_MAX + 1, "rotation/%.16s", id);
}

static void write_setting(struct node_shared *shared, const struct keys_pool_secret *first,
                          const struct keys_pool_secret *pool)
{
    char name[NODE_SHARED_NAME_MAX + 1], id[PPN_HEX_MAX];
    struct keys_pool_public first_key = keys_pool_public(first), pool_key = keys_pool_public(pool);
    struct ppn_failure failure;
    name_setting(&first_key, name);
    id_text(&pool_key, id);
    json_auto_t *value =
        json_pack("{ss sI}", "pool_key_id", id, "unix_ms", (json_int_t)os_clock_wall().unix_ms);
    if (value != NULL &&
        node_shared_set(shared, name, value, NODE_SHARED_ALL, NULL, NULL, &failure) != PPN_OK)
        ppn_log(PPN_LOG_WARN, "keys-unstored", "text=\"%s\"", failure.text);
}

static const json_t *read_setting(const struct node_keys *keys, const struct node_shared *shared)
{
    char name[NODE_SHARED_NAME_MAX + 1];
    struct keys_pool_public key;
    if (!node_keys_public(keys, &key))
        return NULL;
    name_setting(&key, name);
    return node_shared_get(shared, name);
}

struct node_rotation node_rotation_last(const struct node_keys *keys,
                                        const struct node_shared *shared)
{
    struct ppn_vm_lock lock = {0};
    struct node_rotation last = {0};
    const json_t *value = read_setting(keys->sealing, shared);
    value = value != NULL ? value : read_setting(keys, shared);
    const char *id = json_string_value(json_object_get(value, "pool_key_id"));
    if (id == NULL || ppn_unhex(id, lock.pool_key_id, sizeof(lock.pool_key_id)) != PPN_OK)
        return last;
    last.unix_ms = json_integer_value(json_object_get(value, "unix_ms"));
    last.unfinished = !node_keys_fit(keys, &lock);
    memcpy(last.pool_key_id, lock.pool_key_id, sizeof(last.pool_key_id));
    return last;
}

/* ---- the request ---- */

/* If the pool has a sealing key, the phrase is compared with that key. The pool key is not enough,
 * because root on any member can replace it, and would then have a phrase that matches. */
static enum ppn_error check_phrase(const struct node_keys *keys,
                                   const struct node_phrase_secrets *present,
                                   struct ppn_failure *failure)
{
    if (present == NULL && node_rotation_needs_phrase(keys))
        return ppn_fail(failure, PPN_ERROR_UNAUTHORIZED,
                        "on PPN OS this needs the current recovery phrase. If that is lost, first "
                        "allow a new recovery phrase for this machine in the web UI");
    if (present != NULL &&
        !(has_sealing_key(keys) ? node_keys_is_present(keys->sealing, &present->sealing)
                                : node_keys_is_present(keys, &present->pool)))
        return ppn_fail(
            failure, PPN_ERROR_UNAUTHORIZED,
            "that is not the recovery phrase of this pool's encrypted VMs: use the newest one");
    return PPN_OK;
}

enum ppn_error node_rotation_begin(struct node_keys *keys, struct node_shared *shared,
                                   const struct node_phrase_secrets *next,
                                   const struct node_phrase_secrets *present,
                                   node_keys_done_fn *done, void *context,
                                   struct ppn_failure *failure)
{
    bool both = has_sealing_key(keys);
    const struct keys_pool_secret *first = both ? &next->sealing : &next->pool;
    enum ppn_error error = node_rotation_check(keys, failure);
    if (error == PPN_OK)
        error = check_phrase(keys, present, failure);
    if (error == PPN_OK && sodium_is_zero(first->bytes, KEYS_SIZE) == 1)
        error = ppn_fail(failure, PPN_ERROR_INVALID,
                         "the body is missing a key of the new recovery phrase");
    if (error == PPN_OK)
        error = node_keys_rotate(both ? keys->sealing : keys, first, done, context, failure);
    if (error != PPN_OK)
        return error;
    keys->new_phrase_until = (struct ppn_instant){0};
    if (!node_keys_is_present(keys, &next->pool))
        write_setting(shared, first, &next->pool);
    return PPN_OK;
}
