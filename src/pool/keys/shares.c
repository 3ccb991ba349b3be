// SPDX-License-Identifier: ISC

/* Opens the pool's key with a helper, helps others, and makes the shares that are missing. */

#include <sodium.h>
#include <string.h>

#include "pool/keys/keys_internal.h"

/* The release key that a member has on its disk now. */
static const struct keys_point *release_of(const struct keys *keys, uint32_t index)
{
    return index == 0 ? &keys->sent_status.release : &keys->peers[index].status.release;
}

/* A machine that rejoined has the release key of its old identity, which may still be a member. */
static bool is_key_of(const struct keys *keys, uint32_t index, const struct keys_point *key)
{
    const struct keys_status *status = &keys->peers[index].status;
    if (index == 0)
        return keys_point_equal(key, &keys->release) || keys_point_equal(key, &keys->earlier) ||
               keys_point_equal(key, &keys->sent_status.release) ||
               keys_point_equal(key, &keys->sent_status.earlier);
    return keys_point_equal(key, &status->release) || keys_point_equal(key, &status->earlier);
}

static bool has_good_share(const struct keys *keys, uint32_t index)
{
    return !KEYS_NONE(&keys->stored.members[index].share.helper) && !keys->peers[index].share_bad;
}

static bool has_share_for(const struct keys *keys, uint32_t index, const struct keys_point *key)
{
    return has_good_share(keys, index) &&
           keys_point_equal(&keys->stored.members[index].share.helper, key);
}

uint64_t keys_missing_shares(const struct keys *keys, uint32_t index)
{
    const struct keys_peer *peer = &keys->peers[index];
    uint64_t missing = 0;
    if (!keys->inside || !keys_may_get(keys, index) || !keys_is_home(keys, index) ||
        !keys_has_same_key(keys, index))
        return 0;
    for (uint32_t i = 0; i < keys->stored.count; i++) {
        const struct keys_point *key = release_of(keys, i);
        if (i == index || !keys_is_helper(keys, i) || !keys_is_home(keys, i) || KEYS_NONE(key) ||
            is_key_of(keys, index, key))
            continue;
        if (index == 0 ? !has_share_for(keys, i, key) : !keys_has_tag(&peer->status, key))
            missing |= keys_bit(i);
    }
    return missing;
}

static void keep_share(struct keys *keys, uint32_t index, const struct keys_share *share)
{
    keys->stored.members[index].share = *share;
    keys->peers[index].share_bad = false;
}

/* ---- the pool's key is here ---- */

void keys_take_secret(struct keys *keys, const struct keys_pool_secret *secret,
                      struct ppn_instant until)
{
    if (!keys->has_secret || ppn_before(keys->secret_until, until))
        keys->secret_until = until;
    /* Deliveries of shares are rate-limited only while the key is being held; a newly opened key is
     * used at once. */
    for (uint32_t i = 1; !keys->has_secret && i < keys->stored.count; i++)
        keys->peers[i].shares_at = (struct ppn_instant){0};
    keys->secret = *secret;
    keys->has_secret = true;
    keys_end_round(keys);
}

/* While the pool key is open, this creates the pass and the missing shares. */
static void use_secret(struct keys *keys, struct ppn_instant now)
{
    uint64_t missing = keys_missing_shares(keys, 0);
    /* Only a key that was opened in this session signs a pass (release.h). A machine with a pass
     * counts as at home, so one that was carried away with its key must not get one. */
    if (KEYS_NONE(&keys->pass) && keys->secret_session == keys->session)
        keys->pass =
            keys_pass_make(&keys->stored.network, &keys->secret, &keys->stored.self, keys->session);
    for (uint32_t i = 1; i < keys->stored.count; i++) {
        struct keys_peer *peer = &keys->peers[i];
        struct keys_share share;
        if ((missing & keys_bit(i)) != 0 &&
            keys_share_make(&keys->secret, release_of(keys, i), &keys->random, &share))
            keep_share(keys, i, &share);
        if (ppn_due(peer->shares_at, now) && keys_missing_shares(keys, i) != 0)
            peer->shares_due = true;
    }
}

/* ---- asking for it ---- */

/* The set of helpers that would answer this node now. */
static uint64_t available_helpers(const struct keys *keys)
{
    uint64_t found = 0;
    for (uint32_t i = 1; keys->inside && i < keys->stored.count; i++) {
        if (has_good_share(keys, i) && keys_reported_location(keys, i, 0) == KEYS_HOME &&
            is_key_of(keys, i, &keys->stored.members[i].share.helper))
            found |= keys_bit(i);
    }
    return found;
}

/* Whether the pool key is needed to make a share, or a pass for a member that sees this node as away. */
static bool needs_pool_key(const struct keys *keys)
{
    for (uint32_t i = 0; i < keys->stored.count; i++) {
        if (keys_missing_shares(keys, i) != 0 ||
            (i != 0 && KEYS_NONE(&keys->pass) && keys_reported_location(keys, i, 0) == KEYS_AWAY))
            return true;
    }
    return false;
}

/* Whether to ask for the pool key although no VM needs it. The attempts back off. */
static bool retry_is_due(struct keys *keys, struct ppn_instant now)
{
    if (keys->available_helpers == 0 || !needs_pool_key(keys)) {
        keys->retry_delay = (struct ppn_duration){0};
        return false;
    }
    if (keys->retry_delay.ns != 0 && !ppn_due(keys->retry_at, now))
        return false;
    if (keys->retry_delay.ns < ppn_seconds(KEYS_RETRY_MAX_S).ns)
        keys->retry_delay.ns =
            keys->retry_delay.ns == 0 ? ppn_ms(250).ns : 2 * keys->retry_delay.ns;
    keys->retry_at = ppn_after(now, keys->retry_delay);
    return true;
}

/* Returns whether an answer may still arrive from this member. */
static bool keep_asking(struct keys *keys, uint32_t index, struct ppn_instant now)
{
    struct keys_peer *peer = &keys->peers[index];
    const struct keys_share *share = &keys->stored.members[index].share;
    if (!has_good_share(keys, index) || !keys_is_reachable(keys, index))
        return false;
    enum keys_location reported = keys_reported_location(keys, index, 0);
    if (peer->ask == KEYS_ASK_NONE || memcmp(share, &peer->asked_share, sizeof(*share)) != 0) {
        peer->asked_share = *share;
        peer->share_bad = !keys_share_ask(share, &keys->random, &peer->blind, &peer->blinded);
        peer->ask = peer->share_bad ? KEYS_ASK_REFUSED : KEYS_ASK_DUE;
    } else if (peer->ask == KEYS_ASK_EARLY && reported != KEYS_UNKNOWN) {
        peer->ask = reported == KEYS_HOME ? KEYS_ASK_DUE : KEYS_ASK_REFUSED;
    } else if (peer->ask == KEYS_ASK_SENT &&
               ppn_due(ppn_after(peer->asked_at, ppn_seconds(KEYS_REPEAT_S)), now)) {
        peer->ask = KEYS_ASK_DUE;
    }
    return peer->ask != KEYS_ASK_REFUSED;
}

/* A round fails when all helpers have refused, or when its time is up. */
static void run_round(struct keys *keys, struct ppn_instant now)
{
    bool may_succeed = false;
    for (uint32_t i = 1; i < keys->stored.count; i++)
        may_succeed |= keep_asking(keys, i, now);
    if (may_succeed && !ppn_due(keys->round_until, now))
        return;
    keys_end_round(keys);
    keys->refuse_due |= keys->wanted;
    keys->wanted = false;
    if (keys->order == KEYS_ORDER_OPENING)
        keys_end_order(keys, PPN_ERROR_UNAUTHORIZED);
}

/* Whether a helper refuses this node, although this node sees no sign that it has moved. */
static bool is_doubted(const struct keys *keys)
{
    for (uint32_t i = 1; keys->available_helpers == 0 && i < keys->stored.count; i++) {
        if (has_good_share(keys, i) && keys_reported_location(keys, i, 0) == KEYS_AWAY)
            return true;
    }
    return false;
}

enum keys_why keys_why(const struct keys *keys)
{
    bool has_share = false;
    if (!keys->inside)
        return KEYS_WHY_OUTSIDE;
    if (keys->peers[0].member.rented)
        return KEYS_WHY_RENTED;
    if (keys_attests(keys) && !keys_may_get(keys, 0))
        return KEYS_WHY_UNSEALED;
    if (!keys_on(keys))
        return KEYS_WHY_OFF;
    for (uint32_t i = 1; i < keys->stored.count; i++)
        has_share |=
            has_good_share(keys, i) &&
            (!keys->peers[i].fresh || is_key_of(keys, i, &keys->stored.members[i].share.helper));
    if (keys_self_away(keys) || is_doubted(keys))
        return KEYS_WHY_AWAY;
    return has_share ? KEYS_WHY_SILENCE : KEYS_WHY_NO_SHARE;
}

void keys_open(struct keys *keys, struct ppn_instant now)
{
    uint64_t found = available_helpers(keys);
    keys->retry_due |= (found & ~keys->available_helpers) != 0;
    keys->available_helpers = found;
    enum keys_why why = keys_why(keys);
    keys->retry_due |= why != keys->why;
    keys->why = why;
    if (keys->has_secret) {
        use_secret(keys, now);
        return;
    }
    if (!keys->opening &&
        (keys->wanted || keys->order == KEYS_ORDER_OPENING || retry_is_due(keys, now))) {
        keys->opening = true;
        keys->round_until = ppn_after(now, ppn_seconds(KEYS_ROUND_S));
    }
    if (keys->opening)
        run_round(keys, now);
}

/* ---- messages ---- */

/* Only a helper answers, and only to a member at home that may get the key. A zero answer is a
 * refusal. */
static void take_question(struct keys *keys, uint32_t index, const struct keys_message *message)
{
    struct keys_peer *peer = &keys->peers[index];
    const struct keys_scalar *key = NULL;
    if (keys_point_equal(&message->ask_key, &keys->release))
        key = &keys->stored.release;
    else if (keys_point_equal(&message->ask_key, &keys->earlier))
        key = &keys->stored.earlier;
    peer->answered = message->ask;
    if (key == NULL || !keys_is_helper(keys, 0) || !keys_may_get(keys, index) ||
        !keys_is_home(keys, index) || !keys_share_answer(key, &message->ask, &peer->answer))
        peer->answer = (struct keys_point){0};
}

static bool is_the_key(const struct keys *keys, const struct keys_pool_secret *secret)
{
    struct keys_pool_public pool = keys_pool_public(secret);
    return keys_same_pool(&pool, &keys->stored.settings.pool);
}

static void take_answer(struct keys *keys, uint32_t index, const struct keys_message *message,
                        struct ppn_instant now)
{
    struct keys_peer *peer = &keys->peers[index];
    struct keys_pool_secret secret;
    if (peer->ask == KEYS_ASK_NONE || peer->ask == KEYS_ASK_REFUSED ||
        !keys_point_equal(&message->answered, &peer->blinded))
        return;
    if (KEYS_NONE(&message->answer)) {
        peer->ask = keys_reported_location(keys, index, 0) == KEYS_UNKNOWN ? KEYS_ASK_EARLY
                                                                           : KEYS_ASK_REFUSED;
        return;
    }
    if (keys_share_open(&peer->asked_share, &peer->blind, &message->answer, &secret) &&
        is_the_key(keys, &secret)) {
        keys_take_secret(keys, &secret, now);
        keys->secret_session = keys->session;
    } else {
        peer->ask = KEYS_ASK_REFUSED;
        peer->share_bad = true;
    }
    sodium_memzero(&secret, sizeof(secret));
}

/* A share cannot be checked without its helper, so a received one never replaces one that may work. */
static void take_share(struct keys *keys, const struct keys_sent_share *sent)
{
    const struct keys_point *key = &sent->share.helper;
    uint32_t index = keys_find(keys, &sent->helper);
    if (index == 0 || !keys_is_helper(keys, index) || is_key_of(keys, 0, key) ||
        !keys_point_valid(key) || !keys_point_valid(&sent->share.point))
        return;
    bool replaces = keys->peers[index].fresh && keys_point_equal(key, release_of(keys, index)) &&
                    !has_share_for(keys, index, key);
    if (replaces || !has_good_share(keys, index))
        keep_share(keys, index, &sent->share);
}

/* Members send no shares of the sealing key. An attacker who is root on a helper could pose as this
 * machine just after its quote, receive a share, and open it. So the key comes encrypted to
 * `recipient`, which only the quoted system has. The format is that of a share, so this node opens it
 * by answering its own question. */
static void take_delivered_key(struct keys *keys, const struct keys_share *delivered_key,
                               struct ppn_instant now)
{
    struct keys_scalar blind;
    struct keys_point ask, answer;
    struct keys_pool_secret secret;
    if (!keys->has_secret && keys_share_ask(delivered_key, &keys->random, &blind, &ask) &&
        keys_share_answer(&keys->recipient_secret, &ask, &answer) &&
        keys_share_open(delivered_key, &blind, &answer, &secret) && is_the_key(keys, &secret))
        keys_take_secret(keys, &secret, now);
    sodium_memzero(&blind, sizeof(blind));
    sodium_memzero(&secret, sizeof(secret));
}

void keys_take_exchange(struct keys *keys, uint32_t index, const struct keys_message *message,
                        struct ppn_instant now)
{
    bool bound = !keys_attests(keys) || keys_take_quote(keys, index, message);
    if (bound && !KEYS_NONE(&message->ask))
        take_question(keys, index, message);
    if (!keys_may_hold(keys, 0))
        return;
    if (!KEYS_NONE(&message->answered))
        take_answer(keys, index, message, now);
    if (!keys_is_home(keys, index) || !keys_may_hold(keys, index) ||
        !keys_has_same_key(keys, index))
        return;
    if (keys_attests(keys))
        take_delivered_key(keys, &message->attestation.delivered_key, now);
    for (uint32_t i = 0; !keys_attests(keys) && i < message->sent_count; i++)
        take_share(keys, &message->sent_shares[i]);
}

void keys_give_exchange(struct keys *keys, uint32_t index, struct keys_message *message,
                        struct ppn_instant now)
{
    struct keys_peer *peer = &keys->peers[index];
    message->answered = peer->answered;
    message->answer = peer->answer;
    peer->answered = peer->answer = (struct keys_point){0};
    if (keys_attests(keys)) {
        keys_give_quote(keys, index, message);
    } else if (peer->ask == KEYS_ASK_DUE) {
        message->ask_key = peer->asked_share.helper;
        message->ask = peer->blinded;
        peer->ask = KEYS_ASK_SENT;
        peer->asked_at = now;
    }
    uint64_t missing = peer->shares_due && keys->has_secret ? keys_missing_shares(keys, index) : 0;
    if (keys_attests(keys) && missing != 0)
        (void)keys_share_make(&keys->secret, &peer->proof.recipient, &keys->random,
                              &message->attestation.delivered_key);
    for (uint32_t i = 0; !keys_attests(keys) && i < keys->stored.count; i++) {
        struct keys_sent_share *sent = &message->sent_shares[message->sent_count];
        if ((missing & keys_bit(i)) == 0 ||
            !keys_share_make(&keys->secret, release_of(keys, i), &keys->random, &sent->share))
            continue;
        sent->helper = keys->stored.members[i].id;
        message->sent_count++;
    }
    if (peer->shares_due)
        peer->shares_at = ppn_after(now, ppn_ms(KEYS_SEND_SHARES_MS));
    peer->shares_due = false;
}
