// SPDX-License-Identifier: ISC

/* The owner's requests: changing the settings, the key or the policy, sealing this machine,
 * unlocking a member, and entering the recovery phrase. */

#include <string.h>

#include "pool/keys/keys_internal.h"

static enum ppn_error check_order(const struct keys *keys, bool needs_secret)
{
    if (keys->order != KEYS_ORDER_NONE)
        return PPN_ERROR_BUSY;
    if (!keys->inside)
        return PPN_ERROR_CONFLICT;
    return needs_secret && keys->peers[0].member.rented ? PPN_ERROR_UNSUPPORTED : PPN_OK;
}

static void rotate(struct keys *keys)
{
    struct keys_pool_public pool = keys_pool_public(&keys->successor);
    if (keys_same_pool(&pool, &keys->stored.settings.pool))
        return;
    keys_history_add(&keys->stored.network, &keys->secret, &keys->successor, &keys->stored.history);
    keys_drop_shares(keys);
    keys->secret = keys->successor;
    /* Someone with the old key may have set the revision to its maximum. */
    if (keys->stored.settings.revision > UINT32_MAX)
        keys->stored.settings.revision = 1;
}

/* The new settings and this node's shares under them go to the disk in one write. */
static void sign_change(struct keys *keys, struct ppn_instant now)
{
    const struct keys_change *change = &keys->change;
    struct keys_settings *settings = &keys->stored.settings;
    memcpy(&keys->before, &keys->stored, sizeof(keys->before));
    settings->revision += settings->revision != UINT64_MAX;
    if (change->sets_default)
        settings->by_default = change->by_default;
    if (change->sets_helpers) {
        settings->named_count = change->named_count;
        memcpy(settings->named, change->named, sizeof(settings->named));
    }
    if (keys->rotates)
        rotate(keys);
    if (keys->sets_policy) {
        keys_set_policy(keys, &keys->policy);
        keys->stored.confirmed = true;
    }
    keys_settings_sign(&keys->stored.network, &keys->secret, settings,
                       keys_attests(keys) ? &keys->stored.policy : NULL);
    keys_check_history(keys);
    keys_take_secret(keys, &keys->secret, ppn_after(now, ppn_seconds(KEYS_SETTLE_S)));
    keys->order = KEYS_ORDER_WRITING;
    keys->write_at = now;
}

enum ppn_error keys_switch_on(struct keys *keys, const struct keys_pool_secret *secret,
                              bool by_default, struct ppn_instant now)
{
    struct keys_pool_public pool = keys_pool_public(secret);
    enum ppn_error error = check_order(keys, true);
    if (error != PPN_OK)
        return error;
    if (keys_on(keys) && !keys_same_pool(&pool, &keys->stored.settings.pool))
        return PPN_ERROR_EXISTS;
    /* Running members are approved only when encryption is first turned on, because later one of
     * them may have been stolen. */
    for (uint32_t i = 1; !keys_on(keys) && i < keys->stored.count; i++) {
        if (keys->peers[i].member.reachable)
            keys_approval(keys, &keys->stored.members[i].id,
                          ppn_after(now, ppn_seconds(KEYS_SETTLE_S)));
    }
    keys->change = (struct keys_change){.sets_default = true, .by_default = by_default};
    keys->unlocked = (struct ppn_node_id){0};
    keys_take_secret(keys, secret, now);
    keys->secret_session = keys->session;
    sign_change(keys, now);
    return PPN_OK;
}

enum ppn_error keys_seal(struct keys *keys, const struct keys_pool_secret *secret,
                         const struct attest_release *release, struct ppn_instant now)
{
    enum ppn_error error = check_order(keys, true);
    if (error != PPN_OK || !keys->has_boot)
        return error != PPN_OK ? error : PPN_ERROR_UNSUPPORTED;
    keys->policy = keys->stored.policy;
    error = attest_approve(&keys->policy, release);
    if (error == PPN_OK)
        error = attest_pin(&keys->policy, &keys->stored.self, &keys->boot);
    keys->sets_policy = error == PPN_OK;
    if (error == PPN_OK)
        error = keys_switch_on(keys, secret, false, now);
    keys->sets_policy = false;
    return error;
}

static enum ppn_error open_and_sign(struct keys *keys, const struct keys_change *change,
                                    struct ppn_instant now)
{
    keys->change = *change;
    keys->unlocked = (struct ppn_node_id){0};
    keys->order = KEYS_ORDER_OPENING;
    keys_follow_order(keys, now);
    return PPN_OK;
}

static enum ppn_error check_change(const struct keys *keys)
{
    enum ppn_error error = check_order(keys, true);
    if (error != PPN_OK || !keys_on(keys))
        return error != PPN_OK ? error : PPN_ERROR_CONFLICT;
    return keys_may_get(keys, 0) ? PPN_OK : PPN_ERROR_UNSUPPORTED;
}

static bool is_earlier(const struct keys *keys, const struct keys_pool_secret *secret)
{
    struct keys_pool_public pool = keys_pool_public(secret);
    return keys_history_find(&keys->stored.history, &pool) >= 0;
}

enum ppn_error keys_rotate(struct keys *keys, const struct keys_pool_secret *successor,
                           struct ppn_instant now)
{
    enum ppn_error error = check_change(keys);
    if (error != PPN_OK)
        return error;
    if (is_earlier(keys, successor))
        return PPN_ERROR_EXISTS;
    keys->rotates = true;
    keys->successor = *successor;
    return open_and_sign(keys, &(struct keys_change){0}, now);
}

enum ppn_error keys_change_policy(struct keys *keys, const struct attest_policy *policy,
                                  struct ppn_instant now)
{
    enum ppn_error error = keys_attests(keys) ? check_change(keys) : PPN_ERROR_UNSUPPORTED;
    if (error != PPN_OK)
        return error;
    if (attest_evaluate(policy, &keys->stored.self, &keys->boot) != ATTEST_GOOD)
        return PPN_ERROR_INVALID;
    keys->sets_policy = true;
    keys->policy = *policy;
    keys->policy_base = keys->stored.settings.signature;
    return open_and_sign(keys, &(struct keys_change){0}, now);
}

/* A new helper's release key must be known. Otherwise the change would erase shares without
 * creating new ones. */
static bool can_be_named(const struct keys *keys, uint32_t index)
{
    const struct keys_peer *peer = &keys->peers[index];
    return peer->fresh && peer->location == KEYS_HOME && !KEYS_NONE(&peer->status.release) &&
           !keys_settings_higher(&keys->stored.settings, &peer->status.settings);
}

enum ppn_error keys_change(struct keys *keys, const struct keys_change *change, uint32_t *culprit,
                           struct ppn_instant now)
{
    struct keys_change made = *change;
    enum ppn_error error = check_change(keys);
    if (error != PPN_OK)
        return error;
    made.named_count = change->sets_helpers ? change->named_count : 0;
    memset(made.named, 0, sizeof(made.named));
    for (uint32_t i = 0; i < made.named_count; i++) {
        uint32_t index = keys_find(keys, &change->named[i]);
        *culprit = i;
        if (index == 0 ? !ppn_node_id_equal(&change->named[i], &keys->stored.self)
                       : !can_be_named(keys, index))
            return PPN_ERROR_INVALID;
        made.named[i] = keys->stored.members[index].first;
    }
    return open_and_sign(keys, &made, now);
}

enum ppn_error keys_unlock(struct keys *keys, const struct ppn_node_id *member,
                           struct ppn_instant now)
{
    enum ppn_error error = check_order(keys, false);
    uint32_t index = keys_find(keys, member);
    if (error != PPN_OK)
        return error;
    if (!keys_on(keys))
        return PPN_ERROR_CONFLICT;
    if (ppn_node_id_equal(member, &keys->stored.self))
        return PPN_ERROR_INVALID;
    if (index == 0)
        return PPN_ERROR_NOT_FOUND;
    if (!keys->at_home || keys_self_away(keys))
        return PPN_ERROR_UNAUTHORIZED;
    if (!keys->peers[index].fresh && !keys->peers[index].member.reachable)
        return PPN_ERROR_UNREACHABLE;
    keys->unlocked = *member;
    keys->order = KEYS_ORDER_SPREADING;
    keys->order_until = ppn_after(now, ppn_seconds(KEYS_SPREAD_S));
    keys->peers[index].due = true;
    keys_approval(keys, member, keys->order_until);
    return PPN_OK;
}

enum ppn_error keys_hold(struct keys *keys, const struct keys_pool_secret *phrase,
                         struct ppn_instant now)
{
    if (keys->stored.members[0].rented)
        return PPN_ERROR_UNSUPPORTED;
    keys->phrase = *phrase;
    keys->phrase_public = keys_pool_public(phrase);
    keys->phrase_until = ppn_after(now, ppn_seconds(KEYS_PHRASE_S));
    keys->phrase_session = keys->session;
    keys->has_phrase = keys->retry_due = true;
    return PPN_OK;
}

void keys_pin_phrase(struct keys *keys, bool pinned, struct ppn_instant now)
{
    if (pinned || keys->phrase_pinned)
        keys->phrase_until = ppn_after(now, ppn_seconds(KEYS_PHRASE_S));
    keys->phrase_pinned = pinned;
}

void keys_admitted(struct keys *keys, const struct ppn_node_id *member, struct ppn_instant now)
{
    if (keys->inside && keys_on(keys) && keys->at_home && !keys_self_away(keys))
        keys_approval(keys, member, ppn_after(now, ppn_seconds(KEYS_APPROVAL_S)));
}

bool keys_settled(const struct keys *keys)
{
    if (!keys_same_bytes(&keys->stored, &keys->durable, sizeof(keys->stored)) ||
        keys_missing_shares(keys, 0) != 0)
        return false;
    for (uint32_t i = 1; i < keys->stored.count; i++) {
        const struct keys_peer *peer = &keys->peers[i];
        if (peer->member.lapsed || (!peer->fresh && !peer->member.reachable) ||
            peer->location == KEYS_AWAY)
            continue;
        if (!peer->fresh || peer->location != KEYS_HOME || KEYS_NONE(&peer->status.release) ||
            !keys_has_same_key(keys, i) ||
            keys_settings_higher(&keys->stored.settings, &peer->status.settings) ||
            keys_missing_shares(keys, i) != 0 || keys_reported_location(keys, i, 0) != KEYS_HOME)
            return false;
    }
    return true;
}

/* A change succeeds even if some members are late, because it is already stored. An unlock fails
 * unless the member is at home by then. */
static void follow_spreading(struct keys *keys, struct ppn_instant now)
{
    bool home = KEYS_NONE(&keys->unlocked) || keys_location(keys, &keys->unlocked) == KEYS_HOME;
    if (home && keys_settled(keys))
        keys_end_order(keys, PPN_OK);
    else if (ppn_due(keys->order_until, now))
        keys_end_order(keys, home ? PPN_OK : PPN_ERROR_UNREACHABLE);
}

/* Another member's change may have arrived while this node waited for the key. Signing would then
 * undo that change of the policy, or go back to an earlier key. */
static bool is_outdated(const struct keys *keys)
{
    if (keys->sets_policy &&
        !keys_same_bytes(&keys->policy_base, &keys->stored.settings.signature, KEYS_SIGNATURE_SIZE))
        return true;
    return keys->has_secret && keys->rotates && is_earlier(keys, &keys->successor);
}

void keys_follow_order(struct keys *keys, struct ppn_instant now)
{
    if (keys->order == KEYS_ORDER_OPENING && is_outdated(keys))
        keys_end_order(keys, PPN_ERROR_BUSY);
    if (keys->order == KEYS_ORDER_OPENING && keys->has_secret && keys_may_hold(keys, 0))
        sign_change(keys, now);
    if (keys->order == KEYS_ORDER_WRITING &&
        !keys_settings_higher(&keys->stored.settings, &keys->durable.settings) &&
        keys_same_pool(&keys->stored.settings.pool, &keys->durable.settings.pool)) {
        keys->order = KEYS_ORDER_SPREADING;
        keys->order_until = ppn_after(now, ppn_seconds(KEYS_SPREAD_S));
    }
    if (keys->order == KEYS_ORDER_SPREADING)
        follow_spreading(keys, now);
}
