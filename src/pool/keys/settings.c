// SPDX-License-Identifier: ISC

/* Decides which settings, and which key, this node accepts from another member. */

#include <string.h>

#include "pool/keys/keys_internal.h"

static bool is_trusted(const struct keys_peer *peer)
{
    return peer->member.operates && !peer->member.rented;
}

/* Whether the recovery phrase of the sender's key is held here. */
static bool is_phrase_held(const struct keys *keys, const struct keys_message *message)
{
    return keys->has_phrase && keys_same_pool(&keys->phrase_public, &message->status.settings.pool);
}

static const struct attest_policy *policy_in(const struct keys *keys,
                                             const struct keys_message *message)
{
    return keys_attests(keys) ? &message->attestation.policy : NULL;
}

/* A machine that loses its pin may keep shares, so the release key for them is replaced. */
void keys_set_policy(struct keys *keys, const struct attest_policy *policy)
{
    struct keys_stored *stored = &keys->stored;
    for (uint32_t i = 0; i < stored->policy.pin_count; i++)
        stored->stale |= stored->used && !attest_pin_of(policy, &stored->policy.pins[i].node);
    stored->policy = *policy;
}

void keys_check_history(struct keys *keys)
{
    struct keys_stored *stored = &keys->stored;
    if (stored->history.count != 0 &&
        !keys_history_signed(&stored->network, &stored->history, &stored->settings.pool))
        memset(&stored->history, 0, sizeof(stored->history));
}

static bool adopt(struct keys *keys, const struct keys_message *message)
{
    struct keys_stored *stored = &keys->stored;
    const struct keys_settings *settings = &message->status.settings;
    if (keys->order == KEYS_ORDER_WRITING ||
        !keys_settings_signed(&stored->network, settings, policy_in(keys, message)))
        return false;
    if (!keys_same_pool(&settings->pool, &stored->settings.pool)) {
        keys_drop_secret(keys);
        keys_drop_shares(keys);
    }
    stored->settings = *settings;
    keys_check_history(keys);
    if (keys_attests(keys))
        keys_set_policy(keys, &message->attestation.policy);
    keys_tidy(keys);
    return true;
}

/* The history has a signature of its own, because the settings are valid without it. */
static void take_history(struct keys *keys, const struct keys_history *history)
{
    struct keys_stored *stored = &keys->stored;
    if (stored->history.count == 0 && history->count != 0 && keys->order != KEYS_ORDER_WRITING &&
        keys_on(keys) && keys_history_signed(&stored->network, history, &stored->settings.pool))
        stored->history = *history;
}

/* The first key is accepted from a member that could have turned on encryption itself. Later, an
 * unrelated pool key is accepted only while its recovery phrase is held here. An unrelated sealing
 * key is never accepted. Anyone can enter a phrase at a screen, and a helper that adopted an
 * attacker's policy would help the attacker's machines open the shares of the owner's key. */
static bool may_take_key(const struct keys *keys, const struct keys_peer *peer,
                         const struct keys_message *message)
{
    if (keys_attests(keys) &&
        (keys_on(keys) || !keys_pins_a_member(keys, &message->attestation.policy)))
        return false;
    return (!keys_on(keys) && is_trusted(peer)) || is_phrase_held(keys, message);
}

enum keys_relation keys_take_settings(struct keys *keys, uint32_t index,
                                      const struct keys_message *message)
{
    struct keys_stored *stored = &keys->stored;
    const struct keys_settings *settings = &message->status.settings;
    if (keys_on(keys) && keys_same_pool(&settings->pool, &stored->settings.pool)) {
        if (keys_settings_higher(settings, &stored->settings))
            (void)adopt(keys, message);
    } else if (keys_on(keys) && keys_history_find(&stored->history, &settings->pool) >= 0) {
        return KEYS_PREDECESSOR;
    } else if (may_take_key(keys, &keys->peers[index], message) && adopt(keys, message)) {
        for (uint32_t i = 1; i < stored->count; i++)
            keys->peers[i].fresh = false;
    } else {
        return keys_on(keys) && keys_history_leads(&stored->network, &message->history,
                                                   &stored->settings.pool, &settings->pool)
                   ? KEYS_SUCCESSOR
                   : KEYS_UNRELATED;
    }
    take_history(keys, &message->history);
    return keys_on(keys) ? KEYS_SAME : KEYS_UNRELATED;
}

/* Anyone who has the old key can sign a successor and a pass too. The only defence is to revoke
 * their machine. */
void keys_take_successor(struct keys *keys, uint32_t index, const struct keys_message *message)
{
    bool believed = keys_is_home(keys, index) && is_trusted(&keys->peers[index]);
    if ((believed || is_phrase_held(keys, message)) && adopt(keys, message))
        take_history(keys, &message->history);
}
