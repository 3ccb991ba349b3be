// SPDX-License-Identifier: ISC

/* The requests of other services and of the owner to the core, and the messages for its errors. */

#include <string.h>

#include "lib/base/log.h"
#include "lib/base/step.h"
#include "node/keys/keys_internal.h"
#include "node/pool/pool.h"

struct node_keys *node_keys_sealing(const struct node_keys *keys)
{
    return keys->sealing;
}

const struct node_keys *node_keys_for(const struct node_keys *keys, const struct ppn_vm_lock *lock)
{
    return ppn_vm_lock_sealed(lock) ? keys->sealing : keys;
}

bool node_keys_public(const struct node_keys *keys, struct keys_pool_public *key)
{
    const struct keys_settings *settings = keys != NULL ? keys_settings(keys->core) : NULL;
    if (settings != NULL && key != NULL)
        *key = settings->pool;
    return settings != NULL;
}

bool node_keys_is_present(const struct node_keys *keys, const struct keys_pool_secret *secret)
{
    struct keys_pool_public typed = keys_pool_public(secret), key;
    return node_keys_public(keys, &key) && memcmp(&typed, &key, sizeof(key)) == 0;
}

bool node_keys_away(const struct node_keys *keys, const struct ppn_node_id *member)
{
    return keys_location(keys->core, member) == KEYS_AWAY;
}

bool node_keys_at_home(const struct node_keys *keys, const struct ppn_node_id *member)
{
    return keys_location(keys->core, member) == KEYS_HOME;
}

enum ppn_error node_keys_allows(const struct node_keys *keys, const struct ppn_node_id *member,
                                struct ppn_failure *failure)
{
    const struct node_pool *pool = keys->config.pool;
    char scratch[PPN_FINGERPRINT_TEXT];
    enum keys_location location = keys_location(keys->core, member);
    if (keys_settings(keys->core) == NULL || location == KEYS_HOME ||
        ppn_node_id_equal(member, &pool->identity.id))
        return PPN_OK;
    const char *name = node_member_name(pool, member, scratch);
    struct ppn_advice advice = PPN_NEXT(UNLOCK, name);
    advice.cause = location == KEYS_AWAY ? PPN_CAUSE_NONE : PPN_CAUSE_NOT_HOME_YET;
    return ppn_fail_with(
        failure, PPN_ERROR_UNAUTHORIZED, advice,
        "the VM is encrypted, and %s %s. On a machine that is on its usual network: {next}", name,
        location == KEYS_AWAY ? "is on another network" : KEYS_NOT_HOME_YET " (try again soon)");
}

enum ppn_error node_keys_explain(const struct node_keys *keys, enum ppn_error error,
                                 struct ppn_failure *failure)
{
    if (error == PPN_ERROR_BUSY)
        return ppn_fail(failure, error, "another key change is in progress: try again");
    if (error == PPN_ERROR_UNSUPPORTED)
        return ppn_fail(failure, error,
                        "this machine is rented, and must never see the recovery phrase or the "
                        "pool's key: do this on a machine of your own");
    if (error == PPN_ERROR_EXISTS)
        return ppn_fail_with(
            failure, error, PPN_NEXT(SHOW_ENCRYPTION),
            "the pool already has a key, from another recovery phrase; see {next}");
    if (keys->config.pool->phase != NODE_MEMBER)
        return ppn_fail_with(failure, error, PPN_NEXT(STATUS),
                             "this machine is not a member of a pool; see {next}");
    return ppn_fail_with(failure, error, PPN_NEXT(ENCRYPTION_ON),
                         "the pool has no key yet: {next}");
}

enum ppn_error node_keys_await(struct node_keys *keys, enum ppn_error error,
                               node_keys_done_fn *done, void *context, struct ppn_failure *failure)
{
    if (error != PPN_OK)
        return node_keys_explain(keys, error, failure);
    keys->done = done;
    keys->done_context = context;
    return PPN_OK;
}

enum ppn_error node_keys_rotate(struct node_keys *keys, const struct keys_pool_secret *successor,
                                node_keys_done_fn *done, void *context, struct ppn_failure *failure)
{
    enum ppn_error error = keys_rotate(keys->core, successor, node_keys_refreshed(keys));
    if (error == PPN_ERROR_EXISTS)
        return ppn_fail(failure, error,
                        "the pool has used this recovery phrase before: create a new one");
    return node_keys_await(keys, error, done, context, failure);
}

enum ppn_error node_keys_switch_on(struct node_keys *keys, const struct keys_pool_secret *secret,
                                   bool by_default, node_keys_done_fn *done, void *context,
                                   struct ppn_failure *failure)
{
    enum ppn_error error =
        keys_switch_on(keys->core, secret, by_default, node_keys_refreshed(keys));
    return node_keys_await(keys, error, done, context, failure);
}

enum ppn_error node_keys_change(struct node_keys *keys, const struct node_keys_change *change,
                                node_keys_done_fn *done, void *context, struct ppn_failure *failure)
{
    char scratch[PPN_FINGERPRINT_TEXT];
    uint32_t culprit = 0;
    struct keys_change made = {.sets_default = change->sets_default,
                               .by_default = change->by_default,
                               .sets_helpers = change->sets_helpers,
                               .named_count = change->named_count};
    if (change->named_count > KEYS_NAMED_MAX)
        return ppn_fail(failure, PPN_ERROR_TOO_BIG, "name at most %d helpers", KEYS_NAMED_MAX);
    memcpy(made.named, change->named, sizeof(made.named));
    enum ppn_error error = keys_change(keys->core, &made, &culprit, node_keys_refreshed(keys));
    if (error != PPN_ERROR_INVALID)
        return node_keys_await(keys, error, done, context, failure);
    const struct ppn_node_id *id = &change->named[culprit];
    const char *name = node_member_name(keys->config.pool, id, scratch);
    if (node_keys_away(keys, id))
        return ppn_fail_with(failure, error, PPN_NEXT(UNLOCK, name),
                             "%s is on another network; first use {next}", name);
    return ppn_fail_with(
        failure, error, PPN_NEXT(LIST_NODES),
        "%s must be running and have free disk space to become a helper; see {next}", name);
}

enum ppn_error node_keys_unlock(struct node_keys *keys, const struct ppn_node_id *member,
                                node_keys_done_fn *done, void *context, struct ppn_failure *failure)
{
    char scratch[PPN_FINGERPRINT_TEXT];
    const char *name = node_member_name(keys->config.pool, member, scratch);
    enum ppn_error error = keys_unlock(keys->core, member, node_keys_refreshed(keys));
    if (error == PPN_ERROR_INVALID)
        return ppn_fail_with(failure, error,
                             PPN_NEXT_OR(PPN_STEP(UNLOCK, name), PPN_STEP(UNLOCK_PHRASE, name)),
                             "a machine cannot unlock itself. Use {next} on another machine that "
                             "is on its usual network, or use {other} here");
    if (error == PPN_ERROR_UNAUTHORIZED)
        return ppn_fail_with(failure, error, PPN_NEXT(UNLOCK_PHRASE, name),
                             "this machine is itself on another network. Use a machine that is on "
                             "its usual network, or run this on %s: {next}",
                             name);
    if (error == PPN_ERROR_UNREACHABLE)
        return ppn_fail_with(failure, error, PPN_NEXT(LIST_NODES),
                             "%s is not running: switch it on first; see {next}", name);
    if (error == PPN_ERROR_NOT_FOUND)
        return ppn_fail(failure, error, "%s is not among the %d members that share the pool's key",
                        name, KEYS_MEMBERS_MAX);
    if (error != PPN_OK)
        return node_keys_explain(keys, error, failure);
    ppn_log(PPN_LOG_INFO, "keys-unlock", "node=%s", name);
    keys->unlocking = *member;
    if (keys->sealing != NULL)
        (void)!keys_unlock(keys->sealing->core, member, node_keys_refreshed(keys->sealing));
    return node_keys_await(keys, PPN_OK, done, context, failure);
}

enum ppn_error node_keys_hold(struct node_keys *keys, const struct keys_pool_secret *secret,
                              bool *own, struct ppn_failure *failure)
{
    enum ppn_error error = keys_hold(keys->core, secret, node_keys_refreshed(keys));
    if (error != PPN_OK)
        return node_keys_explain(keys, error, failure);
    *own = node_keys_is_present(keys, secret);
    ppn_log(PPN_LOG_INFO, "keys-paper", "own=%s", *own ? "yes" : "no");
    return PPN_OK;
}

bool node_keys_holds_phrase(const struct node_keys *keys)
{
    return keys_phrase(keys->core) != NULL;
}

void node_keys_pin_phrase(struct node_keys *keys, bool pinned)
{
    for (; keys != NULL; keys = keys->sealing)
        keys_pin_phrase(keys->core, pinned, os_now(keys->config.pool->loop));
}

void node_keys_forget(struct node_keys *keys, const void *context)
{
    if (keys->done_context == context)
        keys->done = NULL;
    if (keys->sealing != NULL && keys->sealing->done_context == context)
        keys->sealing->done = NULL;
}

void node_keys_admitted(struct node_keys *keys, const struct ppn_node_id *member)
{
    for (; keys != NULL; keys = keys->sealing)
        keys_admitted(keys->core, member, os_now(keys->config.pool->loop));
}
