// SPDX-License-Identifier: ISC

/* Follows the membership and the settings, to decide which shares and release keys this node may
 * keep. */

#include <sodium.h>
#include <string.h>

#include "lib/base/assert.h"
#include "pool/keys/keys_internal.h"

static void destroy_release_keys(struct keys *keys)
{
    sodium_memzero(&keys->stored.release, sizeof(keys->stored.release));
    sodium_memzero(&keys->stored.earlier, sizeof(keys->stored.earlier));
    keys->stored.used = keys->stored.stale = false;
    keys_know_own_keys(keys);
}

/* Whether no member needs the earlier release key any more. A member that is off may still need it.
 * The key is also kept while there is no other way to get the pool key, because a revoked machine
 * may rejoin with the last share. */
static bool earlier_is_unused(const struct keys *keys)
{
    bool has_way = false;
    if (memcmp(&keys->durable.release, &keys->stored.release, KEYS_SIZE) != 0)
        return false;
    for (uint32_t i = 1; i < keys->stored.count; i++) {
        const struct keys_peer *peer = &keys->peers[i];
        bool never_had = peer->member.too_old && KEYS_NONE(&keys->stored.members[i].release);
        bool holds = keys_may_hold(keys, i) && !never_had;
        if (holds && !keys_has_tag(&peer->status, &keys->release))
            return false;
        has_way |= holds || (!KEYS_NONE(&keys->stored.members[i].share.helper) && !peer->share_bad);
    }
    return has_way;
}

static void tidy_release_keys(struct keys *keys)
{
    struct keys_stored *stored = &keys->stored;
    if (stored->used && !keys_is_helper(keys, 0))
        destroy_release_keys(keys);
    if (!KEYS_NONE(&stored->earlier) && earlier_is_unused(keys)) {
        sodium_memzero(&stored->earlier, sizeof(stored->earlier));
        keys_know_own_keys(keys);
    }
    bool replace = stored->stale && stored->used && KEYS_NONE(&stored->earlier);
    if (replace)
        stored->earlier = stored->release;
    /* A node that is not a helper has a release key too, so that it can be named as a helper and
     * get its shares in one step. */
    if (replace || KEYS_NONE(&stored->release)) {
        keys_random_scalar(&keys->random, &stored->release);
        stored->stale = false;
        keys_know_own_keys(keys);
    }
    stored->used = keys_is_helper(keys, 0);
}

/* A sealing key whose machines have all left is forgotten, so that a new one can replace it. Its
 * history is kept: if the same recovery phrase seals the next machine, it still opens what the
 * earlier keys opened. */
static void tidy_sealing(struct keys *keys)
{
    struct keys_stored *stored = &keys->stored;
    stored->confirmed &= attest_pin_of(&stored->policy, &stored->self) != NULL;
    keys->forget_due |= keys->was_confirmed && !stored->confirmed;
    keys->was_confirmed = stored->confirmed;
    if (stored->confirmed || !keys->inside || !keys_on(keys) ||
        keys_pins_a_member(keys, &stored->policy))
        return;
    destroy_release_keys(keys);
    memset(&stored->settings, 0, sizeof(stored->settings));
    memset(&stored->policy, 0, sizeof(stored->policy));
    keys_drop_shares(keys);
    /* The other members destroy their release keys too, so what they reported about those keys no
     * longer applies. */
    for (uint32_t i = 1; i < stored->count; i++)
        keys->peers[i].fresh = false;
}

void keys_tidy(struct keys *keys)
{
    if (keys_attests(keys))
        tidy_sealing(keys);
    bool rented = keys->inside && keys->peers[0].member.rented;
    if (rented || keys->revoked) {
        if (!keys->forgot || rented) {
            sodium_memzero(&keys->phrase, sizeof(keys->phrase));
            keys->has_phrase = false;
        }
        keys->forget_due |= !keys->forgot;
    }
    keys->forgot = rented || keys->revoked;
    if (!keys->inside || !keys_may_hold(keys, 0))
        keys_drop_secret(keys);
    if (!keys->inside || !keys_on(keys))
        return;
    tidy_release_keys(keys);
    for (uint32_t i = 0; i < keys->stored.count; i++) {
        if (i == 0 || !keys_may_hold(keys, 0) || !keys_is_helper(keys, i))
            memset(&keys->stored.members[i].share, 0, sizeof(struct keys_share));
    }
}

/* A revoked machine keeps its shares. No helper answers for them, but after `ppn-node --rejoin` and
 * a new admission they may be the only way to the pool key without the recovery phrase. */
void keys_outside(struct keys *keys, bool revoked)
{
    keys->inside = false;
    keys->revoked = revoked;
    keys->at_home = false;
    sodium_memzero(keys->peers, sizeof(keys->peers));
    if (revoked)
        destroy_release_keys(keys);
}

static void swap_bytes(void *a, void *b, size_t size)
{
    uint8_t *x = a, *y = b;
    for (size_t i = 0; i < size; i++) {
        uint8_t kept = x[i];
        x[i] = y[i];
        y[i] = kept;
    }
}

bool keys_members_have(const struct keys_members *members, const struct ppn_node_id *id)
{
    for (uint32_t i = 0; i < members->count; i++) {
        if (ppn_node_id_equal(&members->list[i].id, id))
            return true;
    }
    return false;
}

/* Finds the slot for members->list[from], at index `from` or later. It prefers the member's own
 * slot, then that of the identity that it replaced, and then one that no member needs. */
static uint32_t slot_for(const struct keys *keys, const struct keys_members *members, uint32_t from)
{
    const struct keys_member *member = &members->list[from];
    uint32_t found = KEYS_MEMBERS_MAX;
    for (uint32_t i = from; i < KEYS_MEMBERS_MAX; i++) {
        if (ppn_node_id_equal(&keys->stored.members[i].id, &member->id))
            return i;
    }
    for (uint32_t i = from; i < KEYS_MEMBERS_MAX; i++) {
        const struct keys_stored_member *kept = &keys->stored.members[i];
        if (keys_members_have(members, &kept->id))
            continue;
        if (ppn_node_id_equal(&kept->first, &member->first))
            return i;
        found = i; /* the last slot is empty unless the table is full */
    }
    PPN_ASSERT(found < KEYS_MEMBERS_MAX);
    return found;
}

/* A new identity inherits the share for its machine's release key, but not its home, because
 * whoever has the admin key could claim to replace any member. */
static void assign_slot(struct keys *keys, uint32_t index, const struct keys_member *member)
{
    struct keys_stored_member *kept = &keys->stored.members[index];
    struct keys_peer *peer = &keys->peers[index];
    if (!ppn_node_id_equal(&kept->id, &member->id)) {
        struct keys_stored_member was = *kept;
        memset(kept, 0, sizeof(*kept));
        sodium_memzero(peer, sizeof(*peer));
        kept->id = member->id;
        if (ppn_node_id_equal(&was.first, &member->first)) {
            kept->release = was.release;
            kept->share = was.share;
            kept->fingerprint = index == 0 ? was.fingerprint : 0;
        }
    }
    if (!keys_point_equal(&peer->member.tunnel, &member->tunnel))
        memset(&peer->proof, 0, sizeof(peer->proof));
    if (peer->member.reachable && !member->reachable)
        peer->fresh = false;
    if (!peer->member.reachable && member->reachable)
        peer->due = true;
    kept->first = member->first;
    if (!member->lapsed)
        kept->rented = member->rented;
    peer->member = *member;
    peer->member.rented = kept->rented;
}

/* Whether a machine that had shares has left, or is rented now. */
static bool somebody_left(const struct keys *keys, const struct keys_members *members)
{
    for (uint32_t i = 0; i < keys->stored.count; i++) {
        const struct keys_stored_member *kept = &keys->stored.members[i];
        bool stays = kept->rented;
        for (uint32_t j = 0; j < members->count; j++)
            stays |= ppn_node_id_equal(&members->list[j].id, &kept->id) && !members->list[j].rented;
        if (!stays)
            return true;
    }
    return false;
}

static void follow_identity(struct keys *keys, const struct keys_members *members)
{
    struct keys_stored *stored = &keys->stored;
    const struct keys_member *self = &members->list[0];
    if (!ppn_hash_equal(&stored->network, &members->network)) {
        sodium_memzero(stored, sizeof(*stored));
        stored->network = members->network;
        keys_know_own_keys(keys);
    }
    stored->stale |= stored->used && !ppn_node_id_equal(&stored->self, &self->id);
    if (!ppn_node_id_equal(&stored->first, &self->first)) {
        for (uint32_t i = 0; i < stored->count; i++)
            stored->members[i].fingerprint = 0;
    }
    stored->self = self->id;
    stored->first = self->first;
}

void keys_members(struct keys *keys, const struct keys_members *members, struct ppn_instant now)
{
    struct keys_stored *stored = &keys->stored;
    PPN_ASSERT(members->count >= 1 && members->count <= KEYS_MEMBERS_MAX);
    keys->inside = true;
    keys->revoked = false;
    follow_identity(keys, members);
    stored->stale |= stored->used && somebody_left(keys, members);
    for (uint32_t i = 0; i < members->count; i++) {
        uint32_t from = slot_for(keys, members, i);
        if (from != i) {
            swap_bytes(&stored->members[i], &stored->members[from],
                       sizeof(struct keys_stored_member));
            swap_bytes(&keys->peers[i], &keys->peers[from], sizeof(struct keys_peer));
        }
        assign_slot(keys, i, &members->list[i]);
    }
    stored->count = members->count;
    for (uint32_t i = members->count; i < KEYS_MEMBERS_MAX; i++) {
        if (KEYS_NONE(&stored->members[i].id))
            continue;
        memset(&stored->members[i], 0, sizeof(struct keys_stored_member));
        sodium_memzero(&keys->peers[i], sizeof(struct keys_peer));
    }
    keys_tidy(keys);
    keys_evaluate(keys, now);
}

const struct ppn_node_id *keys_remembered(const struct keys *keys, uint32_t *cursor)
{
    return *cursor < keys->stored.count ? &keys->stored.members[(*cursor)++].id : NULL;
}
