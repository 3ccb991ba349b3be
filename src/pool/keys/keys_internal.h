// SPDX-License-Identifier: ISC
#pragma once

/* The state of the core. Index 0 of the members is this node. */

#include "pool/keys/keys_core.h"

/* The state of this node's request to one helper. A *question* is the blinded point of a share
 * (release.h), and the helper's *answer* opens that share. */
enum keys_ask {
    KEYS_ASK_NONE,
    KEYS_ASK_DUE,
    KEYS_ASK_SENT,
    KEYS_ASK_EARLY, /* refused, but the helper has not evaluated this node yet */
    KEYS_ASK_REFUSED
};

/* What a quote is bound to, besides the two members. */
struct keys_exchange {
    uint64_t session, challenge;
    struct keys_point recipient, ask_key, ask;
};

/* What a member has shown by quotes in its current session. */
struct keys_proof {
    uint64_t challenge, last_challenge;
    uint64_t answered; /* the challenge that a valid quote has answered, or 0 */
    struct ppn_instant renew_at;
    enum attest_verdict fault; /* why `answered` is 0 */
    struct attest_boot boot;   /* this and `recipient` come from that quote */
    struct keys_point recipient;
};

/* What this node knows about a member, apart from what it stores. */
struct keys_peer {
    struct keys_member member;
    struct keys_status status; /* its last status; session is 0 if none has arrived yet */
    uint32_t fingerprint;
    bool fresh; /* it has sent a message within KEYS_FRESH_S */
    bool rival; /* it has an unrelated key */
    struct ppn_instant heard_at, first_heard_at, session_at;
    enum keys_location location; /* HOME lasts for the session */
    bool share_bad;              /* the helper's answer did not open the share */

    /* What this node has yet to send to the member: a status, shares, and the answer to its
     * question. */
    bool due, shares_due;
    struct ppn_instant send_at, shares_at;
    struct keys_point answered, answer;

    /* This node's own question to the member. */
    enum keys_ask ask;
    struct ppn_instant asked_at;
    struct keys_share asked_share;
    struct keys_scalar blind;
    struct keys_point blinded;

    struct keys_proof proof;
    uint64_t its_challenge; /* for this node's next quote */
    bool wants_quote;
    struct ppn_instant quote_at;
};

/* The progress of the owner's request, which is called an *order*. There is one at a time. */
enum keys_order {
    KEYS_ORDER_NONE,
    KEYS_ORDER_OPENING,   /* it waits for the pool key, to sign the change */
    KEYS_ORDER_WRITING,   /* the signed change is being written, and is undone if that fails */
    KEYS_ORDER_SPREADING, /* it waits for the members to adopt the change */
    KEYS_ORDER_ENDED      /* KEYS_DO_FINISH is due */
};

/* The owner's declaration that a member is at home. It can be used once, until it expires. */
struct keys_approval {
    struct ppn_node_id member;
    struct ppn_instant until;
};

struct keys {
    struct keys_random random;
    bool inside, revoked;    /* `inside`: this node is a member */
    bool forgot, forget_due; /* whether the VMs' keys were erased, or must be (revoked or rented) */
    bool at_home, status_changed, is_writing, write_failed;
    /* the desired state, the one being written, and the one on the disk */
    struct keys_stored stored, writing, durable;
    struct ppn_instant write_at;
    struct keys_point release, earlier; /* the public halves of the release keys in `stored` */
    struct keys_point durable_release, durable_earlier;
    struct keys_peer peers[KEYS_MEMBERS_MAX];

    /* This node's *session*, which lasts until it restarts, sleeps or changes its network. */
    struct ppn_hash router, last_router;
    uint64_t session;
    struct ppn_instant session_at; /* when the session began; zero until the next turn */
    struct keys_signature pass;
    struct keys_approval approvals[KEYS_MEMBERS_MAX];

    /* The status that is sent to the members. */
    struct keys_status sent_status;
    struct ppn_instant status_at;
    struct keys_message message;

    /* The pool key while it is open, and the key of an entered recovery phrase. */
    bool has_secret, has_phrase, phrase_pinned;
    struct keys_pool_secret secret, phrase;
    struct keys_pool_public phrase_public;
    struct ppn_instant secret_until, phrase_until;
    uint64_t secret_session, phrase_session; /* the sessions in which these keys were obtained */

    /* The *round* in which this node asks its helpers for the pool key. */
    bool wanted, opening, refuse_due, retry_due;
    struct ppn_instant round_until, retry_at;
    struct ppn_duration retry_delay;
    uint64_t available_helpers;
    enum keys_why why;

    enum keys_order order;
    enum ppn_error order_error;
    enum keys_why order_why;
    struct ppn_instant order_until;
    struct keys_change change;   /* its named members are first identities */
    struct ppn_node_id unlocked; /* the member to approve; zero if the settings are being changed */
    struct keys_stored before;   /* for rolling back a change that cannot be written */
    bool rotates, sets_policy;
    struct keys_pool_secret successor;
    struct attest_policy policy;
    struct keys_signature policy_base; /* identifies the settings that `policy` was made from */

    /* Only for the sealing key. In the core of the pool key, `verify` is NULL. */
    attest_verify_fn *verify;
    bool has_boot, was_confirmed, is_quoting, has_evidence;
    struct attest_boot boot;
    struct keys_scalar recipient_secret; /* only in memory; members encrypt the sealing key to it */
    struct keys_point recipient;
    struct ppn_node_id quoted_for; /* the member for which the TPM makes or has made a quote */
    struct keys_exchange quoted;
    struct attest_evidence evidence;
};

/* Whether this is the core of the sealing key. */
static inline bool keys_attests(const struct keys *keys)
{
    return keys->verify != NULL;
}

static inline uint64_t keys_bit(uint32_t index)
{
    return (uint64_t)1 << index;
}

static inline bool keys_on(const struct keys *keys)
{
    return keys->stored.settings.revision != 0;
}

static inline bool keys_same_pool(const struct keys_pool_public *a,
                                  const struct keys_pool_public *b)
{
    return __builtin_memcmp(a, b, sizeof(*a)) == 0;
}

/* Compares structs that were zeroed before they were filled. A difference in their padding would
 * only cost a write or a message. */
static inline bool keys_same_bytes(const void *a, const void *b, size_t size)
{
    return __builtin_memcmp(a, b, size) == 0;
}

/* ---- state.c ---- */

/* Returns the index of another member, or 0 if it is not found. */
uint32_t keys_find(const struct keys *keys, const struct ppn_node_id *id);
bool keys_is_helper(const struct keys *keys, uint32_t index);
/* Whether a message to this member can be expected to arrive. */
bool keys_is_reachable(const struct keys *keys, uint32_t index);
/* Always true for this node itself; the other members evaluate it independently. */
bool keys_is_home(const struct keys *keys, uint32_t index);
bool keys_has_tag(const struct keys_status *status, const struct keys_point *release);
void keys_know_own_keys(struct keys *keys);
/* Whether the member's last status was made under this node's key. */
bool keys_has_same_key(const struct keys *keys, uint32_t index);
void keys_end_round(struct keys *keys);
bool keys_pins_a_member(const struct keys *keys, const struct attest_policy *policy);
/* Forgets everything that was derived from the key, because another key replaces it. */
void keys_drop_shares(struct keys *keys);
void keys_drop_secret(struct keys *keys);
void keys_end_order(struct keys *keys, enum ppn_error error);

/* ---- members.c ---- */

/* Erases or replaces the keys and shares that the settings and the membership no longer allow. */
void keys_tidy(struct keys *keys);

/* ---- settings.c ---- */

/* How a member's key is related to this node's, by rotations. */
enum keys_relation { KEYS_UNRELATED, KEYS_SAME, KEYS_PREDECESSOR, KEYS_SUCCESSOR };

enum keys_relation keys_take_settings(struct keys *keys, uint32_t index,
                                      const struct keys_message *message);
/* Call it after KEYS_SUCCESSOR, once it is known whether the sender is at home. */
void keys_take_successor(struct keys *keys, uint32_t index, const struct keys_message *message);
/* Erases the history unless it is that of the current key. */
void keys_check_history(struct keys *keys);
void keys_set_policy(struct keys *keys, const struct attest_policy *policy);

/* ---- quotes.c ---- */

/* Whether this member, or this node, may store shares. */
bool keys_may_hold(const struct keys *keys, uint32_t index);
/* Whether the member may get the key now, provided that it is at home. */
bool keys_may_get(const struct keys *keys, uint32_t index);
enum attest_verdict keys_attested(const struct keys *keys, uint32_t index);
void keys_challenge(struct keys *keys, struct ppn_instant now);
/* Returns whether the message has a valid quote that is bound to this exchange. */
bool keys_take_quote(struct keys *keys, uint32_t index, const struct keys_message *message);
bool keys_next_quote(struct keys *keys, struct ppn_instant now, struct keys_update *update);
void keys_give_quote(struct keys *keys, uint32_t index, struct keys_message *message);

/* ---- home.c ---- */

/* What member `index` last said about the current session of member `whom`. */
enum keys_location keys_reported_location(const struct keys *keys, uint32_t index, uint32_t whom);
void keys_evaluate(struct keys *keys, struct ppn_instant now);
/* Evaluates this member again after a message from it. */
void keys_evaluate_status(struct keys *keys, uint32_t index, struct ppn_instant now);
void keys_approval(struct keys *keys, const struct ppn_node_id *member, struct ppn_instant until);
bool keys_self_away(const struct keys *keys);

/* ---- shares.c ---- */

/* The set of helpers for which this member (or this node) is missing a share that it should
 * have. */
uint64_t keys_missing_shares(const struct keys *keys, uint32_t index);
void keys_take_secret(struct keys *keys, const struct keys_pool_secret *secret,
                      struct ppn_instant until);
/* Uses the pool key if it is here, or else asks the helpers for it if it is needed. */
void keys_open(struct keys *keys, struct ppn_instant now);
/* These handle the question, the answer and the delivered shares of a message. */
void keys_take_exchange(struct keys *keys, uint32_t index, const struct keys_message *message,
                        struct ppn_instant now);
void keys_give_exchange(struct keys *keys, uint32_t index, struct keys_message *message,
                        struct ppn_instant now);

/* ---- orders.c ---- */

void keys_follow_order(struct keys *keys, struct ppn_instant now);
/* Whether all running members have the current settings and their shares. */
bool keys_settled(const struct keys *keys);
