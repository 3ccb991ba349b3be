// SPDX-License-Identifier: ISC

/* Small queries and changes that all parts of the core use. */

#include <sodium.h>
#include <string.h>

#include "pool/keys/keys_internal.h"

uint32_t keys_find(const struct keys *keys, const struct ppn_node_id *id)
{
    for (uint32_t i = 1; keys->inside && i < keys->stored.count; i++) {
        if (ppn_node_id_equal(&keys->stored.members[i].id, id))
            return keys->peers[i].member.lapsed ? 0 : i;
    }
    return 0;
}

bool keys_is_helper(const struct keys *keys, uint32_t index)
{
    const struct keys_settings *settings = &keys->stored.settings;
    for (uint32_t i = 0; i < settings->named_count; i++) {
        if (ppn_node_id_equal(&settings->named[i], &keys->stored.members[index].first))
            return true;
    }
    return keys_on(keys) && settings->named_count == 0;
}

bool keys_is_reachable(const struct keys *keys, uint32_t index)
{
    const struct keys_peer *peer = &keys->peers[index];
    return keys->inside && !peer->member.lapsed &&
           (peer->fresh || (peer->member.has_profile && peer->member.reachable));
}

void keys_know_own_keys(struct keys *keys)
{
    keys->release = keys_point_of(&keys->stored.release);
    keys->earlier = keys_point_of(&keys->stored.earlier);
}

bool keys_has_tag(const struct keys_status *status, const struct keys_point *release)
{
    for (uint32_t i = 0; i < status->has_count; i++) {
        if (status->has[i] == keys_point_tag(release))
            return !KEYS_NONE(release);
    }
    return false;
}

bool keys_pins_a_member(const struct keys *keys, const struct attest_policy *policy)
{
    for (uint32_t i = 0; i < keys->stored.count; i++) {
        if (attest_pin_of(policy, &keys->stored.members[i].id) != NULL)
            return true;
    }
    return false;
}

bool keys_has_same_key(const struct keys *keys, uint32_t index)
{
    return index == 0 ||
           keys_same_pool(&keys->peers[index].status.settings.pool, &keys->stored.settings.pool);
}

void keys_end_round(struct keys *keys)
{
    keys->opening = false;
    for (uint32_t i = 1; i < keys->stored.count; i++) {
        keys->peers[i].ask = KEYS_ASK_NONE;
        sodium_memzero(&keys->peers[i].blind, sizeof(struct keys_scalar));
    }
}

void keys_drop_shares(struct keys *keys)
{
    keys_end_round(keys);
    keys->pass = (struct keys_signature){0};
    for (uint32_t i = 1; i < keys->stored.count; i++) {
        memset(&keys->stored.members[i].share, 0, sizeof(struct keys_share));
        keys->peers[i].share_bad = keys->peers[i].rival = false;
    }
}

void keys_drop_secret(struct keys *keys)
{
    sodium_memzero(&keys->secret, sizeof(keys->secret));
    keys->has_secret = false;
}

void keys_end_order(struct keys *keys, enum ppn_error error)
{
    keys->order = KEYS_ORDER_ENDED;
    keys->order_error = error;
    keys->order_why = keys->why;
    keys->rotates = keys->sets_policy = false;
    sodium_memzero(&keys->successor, sizeof(keys->successor));
    sodium_memzero(&keys->before, sizeof(keys->before));
}

bool keys_is_home(const struct keys *keys, uint32_t index)
{
    return index == 0 || (keys->peers[index].fresh && keys->peers[index].location == KEYS_HOME);
}
