// SPDX-License-Identifier: ISC

/* The core's main loop: it receives messages, and produces updates. */

#include <sodium.h>
#include <string.h>

#include "pool/keys/keys_internal.h"

size_t keys_size(void)
{
    return sizeof(struct keys);
}

void keys_init(struct keys *keys, const struct keys_stored *stored, bool rewrite,
               const struct keys_random *seed)
{
    memset(keys, 0, sizeof(*keys));
    keys->random = *seed;
    keys->write_failed = rewrite;
    keys->session = keys_random_number(&keys->random);
    if (stored != NULL) {
        memcpy(&keys->stored, stored, sizeof(*stored));
        memcpy(&keys->durable, stored, sizeof(*stored));
    }
    keys_know_own_keys(keys);
    keys->was_confirmed = keys->stored.confirmed;
    keys->durable_release = keys->release;
    keys->durable_earlier = keys->earlier;
}

/* A change counts only once it is on the disk. */
static const struct keys_stored *in_force(const struct keys *keys)
{
    return keys->order == KEYS_ORDER_WRITING ? &keys->before : &keys->stored;
}

const struct keys_settings *keys_settings(const struct keys *keys)
{
    const struct keys_settings *settings = &in_force(keys)->settings;
    return settings->revision != 0 ? settings : NULL;
}

const struct keys_history *keys_history(const struct keys *keys)
{
    return &in_force(keys)->history;
}

const struct attest_policy *keys_policy(const struct keys *keys)
{
    return &in_force(keys)->policy;
}

bool keys_confirmed(const struct keys *keys)
{
    return in_force(keys)->confirmed;
}

const struct keys_pool_secret *keys_phrase(const struct keys *keys)
{
    return keys->has_phrase ? &keys->phrase : NULL;
}

void keys_want(struct keys *keys)
{
    keys->wanted = true;
}

/* ---- incoming messages ---- */

void keys_receive(struct keys *keys, const struct ppn_node_id *from,
                  const struct keys_message *message, struct ppn_instant now)
{
    uint32_t index = keys_find(keys, from);
    struct keys_peer *peer = &keys->peers[index];
    if (index == 0 || message->status.session == 0 || message->attests != keys_attests(keys))
        return;
    enum keys_relation relation = keys_take_settings(keys, index, message);
    peer->rival = relation == KEYS_UNRELATED && message->status.settings.revision != 0;
    if (relation == KEYS_UNRELATED) {
        peer->fresh = false;
        return;
    }
    keys_evaluate(keys, now);
    /* In a new session, or after a long silence, the member must show again that it is at home. */
    if (!peer->fresh || peer->status.session != message->status.session) {
        peer->location = KEYS_UNKNOWN;
        peer->first_heard_at = now;
        memset(&peer->proof, 0, sizeof(peer->proof));
        peer->session_at = ppn_after(now, ppn_ms(-(int64_t)message->session_ms));
        peer->due = true;
        /* The member may have restarted after the question was sent, so it is asked again. */
        if (peer->ask == KEYS_ASK_SENT && peer->status.session != message->status.session &&
            KEYS_NONE(&message->answered))
            peer->ask = KEYS_ASK_DUE;
    }
    peer->status = message->status;
    peer->fingerprint = message->fingerprint;
    peer->fresh = true;
    peer->heard_at = now;
    if (!keys_point_equal(&peer->status.release, &keys->stored.members[index].release) &&
        !keys_point_valid(&peer->status.release))
        peer->status.release = (struct keys_point){0};
    keys_evaluate_status(keys, index, now);
    if (relation == KEYS_SUCCESSOR)
        keys_take_successor(keys, index, message);
    if (peer->location == KEYS_HOME && !KEYS_NONE(&peer->status.release))
        keys->stored.members[index].release = peer->status.release;
    keys_take_exchange(keys, index, message, now);
}

/* ---- the disk ---- */

static bool write_is_wanted(const struct keys *keys)
{
    return (keys_on(keys) || keys->durable.settings.revision != 0) &&
           (keys->write_failed ||
            !keys_same_bytes(&keys->stored, &keys->durable, sizeof(keys->stored)));
}

/* Rolls back a change of the settings that could not be written to the disk. */
static void undo_change(struct keys *keys, enum ppn_error error)
{
    struct keys_stored *stored = &keys->stored;
    const struct keys_stored *before = &keys->before;
    if (!keys_same_pool(&stored->settings.pool, &before->settings.pool))
        keys->pass = (struct keys_signature){0};
    stored->settings = before->settings;
    stored->history = before->history;
    stored->policy = before->policy;
    stored->confirmed = before->confirmed;
    if (!keys->revoked) {
        stored->release = before->release;
        stored->earlier = before->earlier;
        stored->used = before->used;
        stored->stale |= before->stale;
    }
    for (uint32_t i = 1; i < stored->count; i++) {
        memset(&stored->members[i].share, 0, sizeof(struct keys_share));
        for (uint32_t j = 1; j < before->count; j++) {
            if (ppn_node_id_equal(&before->members[j].first, &stored->members[i].first))
                stored->members[i].share = before->members[j].share;
        }
    }
    if (!keys_on(keys))
        memset(keys->approvals, 0, sizeof(keys->approvals));
    keys_know_own_keys(keys);
    keys_drop_secret(keys);
    keys_end_order(keys, error);
}

void keys_written(struct keys *keys, enum ppn_error error, struct ppn_instant now)
{
    keys->is_writing = false;
    keys->write_failed = error != PPN_OK;
    if (error == PPN_OK) {
        memcpy(&keys->durable, &keys->writing, sizeof(keys->durable));
        keys->durable_release = keys_point_of(&keys->durable.release);
        keys->durable_earlier = keys_point_of(&keys->durable.earlier);
    } else if (keys->order == KEYS_ORDER_WRITING) {
        undo_change(keys, error);
    }
    keys->write_at = error == PPN_OK ? now : ppn_after(now, ppn_seconds(KEYS_REPEAT_S));
    sodium_memzero(&keys->writing, sizeof(keys->writing));
}

/* ---- outgoing messages ---- */

static void gather_status(const struct keys *keys, struct keys_status *status)
{
    const struct keys_stored *durable = &keys->durable;
    memset(status, 0, sizeof(*status));
    if (!ppn_hash_equal(&durable->network, &keys->stored.network))
        return;
    memcpy(&status->settings, &durable->settings, sizeof(status->settings));
    status->session = keys->session;
    status->pass = keys->pass;
    status->release = keys->durable_release;
    status->earlier = keys->durable_earlier;
    for (uint32_t i = 1; i < durable->count; i++) {
        const struct keys_stored_member *kept = &durable->members[i];
        if (!KEYS_NONE(&kept->share.helper) && !keys->peers[keys_find(keys, &kept->id)].share_bad)
            status->has[status->has_count++] = keys_point_tag(&kept->share.helper);
    }
    for (uint32_t i = 1; i < keys->stored.count; i++) {
        const struct keys_peer *peer = &keys->peers[i];
        if (!peer->fresh || peer->location == KEYS_UNKNOWN)
            continue;
        struct keys_verdict *verdict = &status->verdicts[status->verdict_count++];
        verdict->member = peer->member.id;
        verdict->session = peer->status.session;
        verdict->home = peer->location == KEYS_HOME;
    }
}

/* A new status goes to all members, so changes that come close together are sent together. */
static void note_status(struct keys *keys, struct ppn_instant now)
{
    gather_status(keys, &keys->message.status);
    keys->status_changed |=
        !keys_same_bytes(&keys->message.status, &keys->sent_status, sizeof(keys->sent_status));
    memcpy(&keys->sent_status, &keys->message.status, sizeof(keys->sent_status));
    if (!keys->status_changed || !ppn_due(keys->status_at, now))
        return;
    keys->status_changed = false;
    keys->status_at = ppn_after(now, ppn_ms(KEYS_EAGER_MS));
    for (uint32_t i = 1; i < keys->stored.count; i++)
        keys->peers[i].due = true;
}

static bool next_message(struct keys *keys, struct ppn_instant now, struct keys_update *update)
{
    struct keys_message *message = &keys->message;
    for (uint32_t i = 1; keys->sent_status.settings.revision != 0 && i < keys->stored.count; i++) {
        struct keys_peer *peer = &keys->peers[i];
        const struct keys_stored_member *kept = &keys->stored.members[i];
        if (!keys_is_reachable(keys, i) ||
            !(peer->due || peer->shares_due || (peer->ask == KEYS_ASK_DUE && !keys_attests(keys)) ||
              !KEYS_NONE(&peer->answered) || ppn_due(peer->send_at, now)))
            continue;
        peer->due = false;
        peer->send_at = ppn_after(now, ppn_seconds(peer->fresh ? KEYS_HEARTBEAT_S : KEYS_REPEAT_S));
        memset(message, 0, sizeof(*message));
        message->status = keys->sent_status;
        message->history = keys->durable.history;
        message->attests = keys_attests(keys);
        message->attestation.policy = keys->durable.policy;
        int64_t lasted = ppn_to_ms(ppn_between(keys->session_at, now));
        message->session_ms = lasted < KEYS_SESSION_MS_MAX ? (uint32_t)lasted : KEYS_SESSION_MS_MAX;
        /* Only members that have been seen at home are sent a fingerprint. Each fingerprint leaks a
         * little about the router, and a thief may admit many nodes. */
        message->fingerprint = kept->was_home ? keys_fingerprint(&keys->router, &kept->first) : 0;
        keys_give_exchange(keys, i, message, now);
        *update = (struct keys_update){.kind = KEYS_DO_SEND, .to = kept->id, .message = message};
        return true;
    }
    return false;
}

/* Erases an entered phrase when it expires. Until then, the phrase provides the pool key, if it
 * belongs to this pool. */
static void follow_phrase(struct keys *keys, struct ppn_instant now)
{
    if (keys->phrase_pinned)
        keys->phrase_until = ppn_after(now, ppn_seconds(KEYS_PHRASE_S));
    if (keys->has_phrase && ppn_due(keys->phrase_until, now)) {
        sodium_memzero(&keys->phrase, sizeof(keys->phrase));
        keys->has_phrase = false;
    }
    if (keys->has_phrase && keys->inside && keys_on(keys) &&
        keys_same_pool(&keys->phrase_public, &keys->stored.settings.pool)) {
        keys_take_secret(keys, &keys->phrase, now);
        if (keys->phrase_session == keys->session)
            keys->secret_session = keys->session;
    }
}

/* The only machine of a pool keeps the pool key until a second machine joins. No other machine
 * could create their shares, and this one has the keys of all VMs anyway. */
static void expire_secret(struct keys *keys, struct ppn_instant now)
{
    if (!keys->has_secret || keys->order == KEYS_ORDER_WRITING)
        return;
    if (keys->stored.count <= 1)
        keys->secret_until = ppn_after(now, ppn_seconds(KEYS_APPROVAL_S));
    else if (ppn_due(keys->secret_until, now) || keys_settled(keys))
        keys_drop_secret(keys);
}

static bool take_flag(bool *flag)
{
    bool was = *flag;
    *flag = false;
    return was;
}

/* Produces the next update for the VMs or the owner, if there is one. */
static bool next_answer(struct keys *keys, struct keys_update *update)
{
    if (take_flag(&keys->forget_due)) {
        *update = (struct keys_update){.kind = KEYS_DO_FORGET};
    } else if (keys->has_secret && keys->order != KEYS_ORDER_WRITING && take_flag(&keys->wanted)) {
        *update = keys_may_get(keys, 0)
                      ? (struct keys_update){.kind = KEYS_DO_OPEN, .secret = &keys->secret}
                      : (struct keys_update){.kind = KEYS_DO_REFUSE, .why = keys->why};
    } else if (take_flag(&keys->refuse_due)) {
        *update = (struct keys_update){.kind = KEYS_DO_REFUSE, .why = keys->why};
    } else if (take_flag(&keys->retry_due)) {
        *update = (struct keys_update){.kind = KEYS_DO_RETRY};
    } else if (keys->order == KEYS_ORDER_ENDED) {
        keys->order = KEYS_ORDER_NONE;
        *update = (struct keys_update){
            .kind = KEYS_DO_FINISH, .error = keys->order_error, .why = keys->order_why};
    } else {
        return false;
    }
    return true;
}

/* Brings the state up to date, and then returns the most urgent update. Writes come first, because
 * members are told only what is on the disk. */
bool keys_next(struct keys *keys, struct ppn_instant now, struct keys_update *update)
{
    if (keys->session_at.ns == 0)
        keys->session_at = now;
    follow_phrase(keys, now);
    keys_follow_order(keys, now);
    keys_tidy(keys);
    keys_evaluate(keys, now);
    keys_challenge(keys, now);
    keys_open(keys, now);
    note_status(keys, now);
    if (!keys->is_writing && ppn_due(keys->write_at, now) && write_is_wanted(keys)) {
        keys->is_writing = true;
        memcpy(&keys->writing, &keys->stored, sizeof(keys->writing));
        *update = (struct keys_update){.kind = KEYS_DO_WRITE, .stored = &keys->writing};
        return true;
    }
    if (next_answer(keys, update) || next_message(keys, now, update) ||
        keys_next_quote(keys, now, update))
        return true;
    expire_secret(keys, now);
    return false;
}

struct ppn_duration keys_pause(const struct keys *keys, struct ppn_instant now)
{
    bool eager = keys->opening || keys->status_changed || keys->order != KEYS_ORDER_NONE ||
                 (keys->retry_delay.ns != 0 &&
                  ppn_between(now, keys->retry_at).ns < ppn_ms(KEYS_TICK_MS).ns);
    for (uint32_t i = 1; i < keys->stored.count; i++)
        eager |= keys->peers[i].fresh && keys->peers[i].location == KEYS_UNKNOWN;
    if (eager)
        return ppn_ms(KEYS_EAGER_MS);
    return ppn_ms(keys_on(keys) || keys->has_phrase || write_is_wanted(keys) ? KEYS_TICK_MS : 0);
}
