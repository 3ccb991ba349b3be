// SPDX-License-Identifier: ISC

/* Decides which members, this node included, are at home (on their usual network), and remembers
 * where that is. A verdict holds for one session of a member. */

#include <string.h>

#include "lib/model/endpoint.h"
#include "pool/keys/keys_internal.h"

/* A move, or a different router, begins a new session, in which this node is not yet at home. */
void keys_network(struct keys *keys, const struct ppn_hash *router, bool moved)
{
    bool known = !KEYS_NONE(router);
    if (moved ||
        (known && !KEYS_NONE(&keys->last_router) && !ppn_hash_equal(router, &keys->last_router))) {
        keys->session = keys_random_number(&keys->random);
        keys->session_at = (struct ppn_instant){0};
        keys->pass = (struct keys_signature){0};
        keys->last_router = (struct ppn_hash){0};
        keys->at_home = false;
    }
    for (uint32_t i = 1; i < keys->stored.count; i++)
        keys->peers[i].due |= known && !ppn_hash_equal(router, &keys->router);
    keys->router = *router;
    if (known)
        keys->last_router = *router;
}

enum keys_location keys_reported_location(const struct keys *keys, uint32_t index, uint32_t whom)
{
    const struct keys_peer *peer = &keys->peers[index];
    uint64_t session = whom == 0 ? keys->session : keys->peers[whom].status.session;
    for (uint32_t i = 0; peer->fresh && i < peer->status.verdict_count; i++) {
        const struct keys_verdict *verdict = &peer->status.verdicts[i];
        if (verdict->session == session &&
            ppn_node_id_equal(&verdict->member, &keys->stored.members[whom].id))
            return verdict->home ? KEYS_HOME : KEYS_AWAY;
    }
    return KEYS_UNKNOWN;
}

/* A ping from before the current session may have been answered from another network. */
static bool is_seen(const struct keys_peer *peer)
{
    return !ppn_address_is_zero(peer->member.observation.address) &&
           (!peer->fresh || ppn_before(peer->session_at, peer->member.observation.at));
}

bool keys_observation_outdated(const struct keys *keys, const struct ppn_node_id *member)
{
    uint32_t index = keys_find(keys, member);
    const struct keys_peer *peer = &keys->peers[index];
    return index != 0 && !ppn_address_is_zero(peer->member.observation.address) && !is_seen(peer);
}

/* A rented machine's LAN has strangers on it, so being on that LAN shows nothing. */
static bool is_on_lan(const struct keys *keys, const struct keys_peer *peer)
{
    return peer->member.observation.on_link && !keys->peers[0].member.rented;
}

/* Keeps only the /64 of an IPv6 address, since the second half changes automatically. */
static void site_of(const struct keys_observation *observation, uint8_t site[static 16])
{
    memcpy(site, observation->address, 16);
    if (!ppn_address_is_ipv4(site))
        memset(site + 8, 0, 8);
}

/* Whether the member answered a ping from its own usual address, or from this node's LAN while this
 * node is at home. */
static bool is_seen_at_home(const struct keys *keys, uint32_t index)
{
    const struct keys_peer *peer = &keys->peers[index];
    uint8_t site[16];
    if (!is_seen(peer))
        return false;
    if (is_on_lan(keys, peer))
        return keys->at_home;
    site_of(&peer->member.observation, site);
    return memcmp(site, keys->stored.members[index].address, sizeof(site)) == 0;
}

static void learn_address(struct keys *keys, uint32_t index)
{
    const struct keys_peer *peer = &keys->peers[index];
    if (is_seen(peer) && !is_on_lan(keys, peer))
        site_of(&peer->member.observation, keys->stored.members[index].address);
}

/* Whether another member that is at home reports the given member as at home. Rented members do not
 * count, because their provider controls them. */
static bool is_home_by_others(const struct keys *keys, uint32_t index)
{
    for (uint32_t i = 1; i < keys->stored.count; i++) {
        if (i != index && keys_is_home(keys, i) && !keys->peers[i].member.rented &&
            keys_reported_location(keys, i, index) == KEYS_HOME)
            return true;
    }
    return false;
}

void keys_approval(struct keys *keys, const struct ppn_node_id *member, struct ppn_instant until)
{
    struct keys_approval *oldest = &keys->approvals[0];
    for (uint32_t i = 0; i < KEYS_MEMBERS_MAX; i++) {
        struct keys_approval *approval = &keys->approvals[i];
        if (ppn_node_id_equal(&approval->member, member)) {
            oldest = approval;
            break;
        }
        if (ppn_before(approval->until, oldest->until))
            oldest = approval;
    }
    *oldest = (struct keys_approval){*member, until};
}

/* Uses up the owner's approval of this member. It counts for one session, and only until it expires. */
static bool use_approval(struct keys *keys, uint32_t index, struct ppn_instant now)
{
    for (uint32_t i = 0; i < KEYS_MEMBERS_MAX; i++) {
        struct keys_approval *approval = &keys->approvals[i];
        if (!ppn_due(approval->until, now) &&
            ppn_node_id_equal(&approval->member, &keys->stored.members[index].id)) {
            *approval = (struct keys_approval){0};
            return true;
        }
    }
    return false;
}

static void come_home(struct keys *keys, uint32_t index)
{
    struct keys_stored_member *kept = &keys->stored.members[index];
    keys->peers[index].location = KEYS_HOME;
    kept->was_home = true;
    kept->wrong_count = kept->wrong_fingerprint = 0;
    if (keys->peers[index].fingerprint != 0)
        kept->fingerprint = keys->peers[index].fingerprint;
}

/* This node is at home in any of these cases: its router is the usual one, no router is stored, it
 * has a pass, or a member at home says so. It then stays at home for the session. */
static void evaluate_self(struct keys *keys)
{
    struct keys_stored_member *kept = &keys->stored.members[0];
    uint32_t fingerprint = keys_fingerprint(&keys->router, &keys->stored.first);
    keys->at_home |=
        kept->fingerprint == 0 || kept->fingerprint == fingerprint || !KEYS_NONE(&keys->pass);
    for (uint32_t i = 1; i < keys->stored.count; i++)
        keys->at_home |= keys_is_home(keys, i) && keys_reported_location(keys, i, 0) == KEYS_HOME;
    if (keys->at_home && fingerprint != 0)
        kept->fingerprint = fingerprint;
}

/* A member is at home if the owner approves it, or if this node or another member sees it there. It
 * is away if it has not shown that within KEYS_PENDING_S. */
void keys_evaluate(struct keys *keys, struct ppn_instant now)
{
    if (!keys->inside || !keys_on(keys))
        return;
    evaluate_self(keys);
    for (uint32_t i = 1; i < keys->stored.count; i++) {
        struct keys_peer *peer = &keys->peers[i];
        if (peer->member.lapsed ||
            ppn_due(ppn_after(peer->heard_at, ppn_seconds(KEYS_FRESH_S)), now))
            peer->fresh = false;
        if (!peer->fresh)
            peer->location = KEYS_UNKNOWN;
        else if (use_approval(keys, i, now) || peer->location == KEYS_HOME ||
                 is_seen_at_home(keys, i) || is_home_by_others(keys, i))
            come_home(keys, i);
        else if (ppn_due(ppn_after(peer->first_heard_at, ppn_seconds(KEYS_PENDING_S)), now))
            peer->location = KEYS_AWAY;
    }
    evaluate_self(keys);
}

/* Whether the member reports the fingerprint of its usual router. Wrong ones are counted, so that a
 * thief cannot try them all. */
static bool shows_its_fingerprint(struct keys *keys, uint32_t index)
{
    struct keys_stored_member *kept = &keys->stored.members[index];
    uint32_t fingerprint = keys->peers[index].fingerprint;
    if (fingerprint == 0 || kept->fingerprint == 0 || kept->wrong_count >= KEYS_GUESSES_MAX)
        return false;
    if (fingerprint != kept->fingerprint && fingerprint != kept->wrong_fingerprint) {
        kept->wrong_fingerprint = fingerprint;
        kept->wrong_count++;
    }
    return fingerprint == kept->fingerprint;
}

void keys_evaluate_status(struct keys *keys, uint32_t index, struct ppn_instant now)
{
    struct keys_peer *peer = &keys->peers[index];
    if (peer->location != KEYS_HOME &&
        (shows_its_fingerprint(keys, index) ||
         keys_pass_valid(&keys->stored.network, &keys->stored.settings.pool, &peer->member.id,
                         peer->status.session, &peer->status.pass)))
        come_home(keys, index);
    keys_evaluate(keys, now);
    /* The address is learned only now, because this message shows that the member is still in the
     * session in which it answered the ping. */
    if (peer->location == KEYS_HOME)
        learn_address(keys, index);
}

/* Whether this node has to consider itself away, because its router or a member says so. A pass, or
 * a member at home that sees it at home, overrides that. */
bool keys_self_away(const struct keys *keys)
{
    bool away = false, is_new = true;
    for (uint32_t i = 1; i < keys->stored.count; i++)
        is_new &= !keys->stored.members[i].was_home;
    for (uint32_t i = 1; keys->inside && i < keys->stored.count; i++) {
        enum keys_location reported = keys_reported_location(keys, i, 0);
        if (reported == KEYS_HOME && keys_is_home(keys, i))
            return false;
        away |= reported == KEYS_AWAY && (keys_is_home(keys, i) || is_new);
    }
    bool elsewhere = keys->inside && keys_on(keys) && !keys->at_home && !KEYS_NONE(&keys->router);
    return KEYS_NONE(&keys->pass) && (away || elsewhere);
}

enum keys_location keys_location(const struct keys *keys, const struct ppn_node_id *member)
{
    if (keys->inside && ppn_node_id_equal(member, &keys->stored.self))
        return keys_self_away(keys) ? KEYS_AWAY : KEYS_HOME;
    uint32_t index = keys_find(keys, member);
    return index == 0 ? KEYS_UNKNOWN : keys->peers[index].location;
}
