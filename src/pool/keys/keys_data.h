// SPDX-License-Identifier: ISC
#pragma once

/* What members tell each other about the pool's key, and what each one stores
 * (docs/internals/encryption.md). pool/wire/keys.h encodes both. */

#include <stdint.h>

#include "lib/base/id.h"
#include "pool/keys/keys_view.h"
#include "pool/keys/vm_key.h"

enum {
    KEYS_SIGNATURE_SIZE = 64,
    KEYS_SESSION_MS_MAX = 30000,
    KEYS_BOX_SIZE = KEYS_SIZE + 16,
    /* fingerprints of networks are 1..KEYS_FINGERPRINT_MAX; 0 means none */
    KEYS_FINGERPRINT_MAX = 1 << 16,
    KEYS_GUESSES_MAX = 8 /* after this many wrong fingerprints, the right one is refused too */
};

/* A ristretto255 point. All zeros means none. */
struct keys_point {
    uint8_t bytes[KEYS_SIZE];
};

struct keys_scalar {
    uint8_t bytes[KEYS_SIZE];
};

struct keys_signature {
    uint8_t bytes[KEYS_SIGNATURE_SIZE];
};

/* The entire pool key, encrypted to the release key of one helper. */
struct keys_share {
    struct keys_point helper; /* the public half of that key; zero if there is no share */
    struct keys_point point;
    uint8_t box[KEYS_BOX_SIZE];
};

struct keys_settings {
    uint64_t revision; /* 0 if the pool has no key */
    struct keys_pool_public pool;
    bool by_default;
    uint32_t named_count;
    struct ppn_node_id named[KEYS_NAMED_MAX]; /* the first identities of these machines */
    struct keys_signature signature;
};

/* A key from before a rotation. */
struct keys_earlier {
    struct keys_pool_public pool;
    uint8_t box[KEYS_BOX_SIZE];      /* its secret, encrypted with its successor */
    struct keys_signature signature; /* this key's signature over its successor */
};

struct keys_history {
    uint32_t count;
    struct keys_earlier keys[KEYS_HISTORY_MAX]; /* the oldest first */
    struct keys_signature signature;            /* made with the current key */
};

/* The part that only messages about the sealing key have. */
struct keys_attestation {
    struct attest_policy policy; /* signed with the settings */
    /* for the receiver's next quote; 0 if the receiver is not pinned */
    uint64_t challenge;
    bool wants_quote, has_evidence;
    struct attest_evidence evidence;
    struct keys_point recipient; /* with evidence: a key that exists only in the sender's memory */
    struct keys_share delivered_key; /* the sealing key, for the receiver's `recipient` */
};

/* Whether the sender sees a member at home in that member's current session. */
struct keys_verdict {
    struct ppn_node_id member;
    uint64_t session;
    bool home;
};

/* The sender's status, the same for all receivers. It announces only keys and settings that the
 * sender has stored on its disk. */
struct keys_status {
    struct keys_settings settings;
    uint64_t session;           /* random; new after a start, a sleep and a change of the network */
    struct keys_signature pass; /* the pool key's signature over the session; zero if none */
    struct keys_point release;
    struct keys_point earlier; /* the previous release key, which `release` is replacing */
    uint32_t has_count;
    uint64_t has[KEYS_MEMBERS_MAX]; /* tags of the release keys that the sender has a share for */
    uint32_t verdict_count;
    struct keys_verdict verdicts[KEYS_MEMBERS_MAX];
};

struct keys_sent_share {
    struct ppn_node_id helper;
    struct keys_share share;
};

struct keys_message {
    struct keys_status status;
    uint32_t session_ms;            /* the session's age, up to KEYS_SESSION_MS_MAX */
    uint32_t fingerprint;           /* the fingerprint of the sender's network, for this receiver */
    struct keys_point ask_key, ask; /* asks to multiply `ask` by the release key `ask_key` */
    /* the receiver's `ask`, and the product (zero if refused) */
    struct keys_point answered, answer;
    uint32_t sent_count;
    struct keys_sent_share sent_shares[KEYS_MEMBERS_MAX];
    struct keys_history history;
    bool attests;
    struct keys_attestation attestation;
};

/* What a node stores about a member. About itself it stores only the ids and `fingerprint`. */
struct keys_stored_member {
    struct ppn_node_id id, first;
    bool rented;
    bool was_home; /* it has been at home at least once */
    uint8_t address[16];
    uint32_t fingerprint, wrong_fingerprint;
    uint32_t wrong_count;
    struct keys_point release;
    struct keys_share share;
};

struct keys_stored {
    struct ppn_hash network;
    struct ppn_node_id self, first; /* `first` is the salt of all fingerprints here */
    struct keys_settings settings;
    struct keys_scalar release, earlier;
    bool used;  /* there may be shares for `release` */
    bool stale; /* a machine that left may have such a share, or `release` itself */
    uint32_t count;
    struct keys_stored_member members[KEYS_MEMBERS_MAX];
    struct keys_history history;
    struct attest_policy policy;
    bool confirmed; /* the owner sealed this machine locally, with this key's recovery phrase */
};
