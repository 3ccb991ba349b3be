// SPDX-License-Identifier: ISC
#pragma once

/* The core that decides who gets the pool key. docs/internals/encryption.md ("Releasing the pool
 * key") explains helper, share, session and pass, and has the invariants and the failures.
 * A second instance, after keys_attest, does the same for the sealing key (sealing.md there).
 *
 * Call any of the inputs, and then call keys_next until it returns false. keys_members also serves
 * as the timer tick, so call it again after the time that keys_pause returns. The core holds
 * secrets, so keep it out of swap, and wipe it. */

#include "lib/base/error.h"
#include "lib/base/time.h"
#include "pool/keys/keys_data.h"
#include "pool/keys/release.h"

enum {
    KEYS_TICK_MS = 2000,
    KEYS_EAGER_MS = 100,       /* the tick while work is under way */
    KEYS_SEND_SHARES_MS = 250, /* the minimum time between two deliveries of shares to one member */
    KEYS_HEARTBEAT_S = 10,     /* the interval of messages when nothing changes */
    KEYS_FRESH_S = 35,         /* a verdict lasts this long after the member's last message */
    KEYS_PENDING_S = 12,       /* how long a member has to show that it is at home */
    KEYS_ROUND_S = 8,          /* how long helpers have to answer */
    KEYS_REPEAT_S = 2,         /* the delay before a write or a question is repeated */
    KEYS_RETRY_MAX_S = 16,     /* the longest retry delay for making missing shares */
    KEYS_SPREAD_S = 8,         /* how long the owner waits for members to adopt a change */
    /* how long the pool key is kept at most, to create the members' shares */
    KEYS_SETTLE_S = 120,
    KEYS_APPROVAL_S = 600, /* how long the approval of a newly admitted member lasts */
    KEYS_CHALLENGE_S = 60, /* how often a pinned member must make a new quote */
    KEYS_PHRASE_S = 1800
};

/* The address from which a member answered a direct (not relayed) ping. */
struct keys_observation {
    uint8_t address[16]; /* all zeros if the member has not answered */
    bool on_link;        /* the address is on a network of this machine */
    struct ppn_instant at;
};

struct keys_member {
    struct ppn_node_id id;
    struct ppn_node_id first; /* the oldest identity of its machine */
    bool rented, operates;
    bool has_profile;
    bool too_old;   /* its release is not supported, so it may never send a message */
    bool reachable; /* it is not known to be off */
    bool lapsed;    /* its lease has expired: it is ignored, but may return */
    struct keys_observation observation;
    struct keys_point tunnel; /* its WireGuard key from the log; for this node, the key in use */
};

struct keys_members {
    struct ppn_hash network;
    uint32_t count;
    struct keys_member list[KEYS_MEMBERS_MAX]; /* this node first, the lapsed ones last */
};

bool keys_members_have(const struct keys_members *members, const struct ppn_node_id *id);

/* Why this node cannot get the pool key. */
enum keys_why {
    KEYS_WHY_OFF,      /* this node knows no pool key */
    KEYS_WHY_OUTSIDE,  /* this node is not a member */
    KEYS_WHY_RENTED,   /* this node is rented */
    KEYS_WHY_UNSEALED, /* the key is the sealing key, and this node is not sealed */
    KEYS_WHY_AWAY,     /* the other members do not see this node at home */
    KEYS_WHY_NO_SHARE, /* this node has no share */
    KEYS_WHY_SILENCE   /* no helper answers */
};

enum keys_location { KEYS_UNKNOWN, KEYS_HOME, KEYS_AWAY };

enum keys_update_kind {
    KEYS_DO_WRITE,  /* write `stored`, which stays valid until keys_written */
    KEYS_DO_SEND,   /* send `message` to `to`; it may be lost */
    KEYS_DO_OPEN,   /* `secret` is the pool key: unlock all VMs that wait */
    KEYS_DO_REFUSE, /* report `why` to all waiting VMs */
    KEYS_DO_RETRY,  /* refused VMs should ask again */
    KEYS_DO_FORGET, /* erase the keys of VMs from this machine */
    KEYS_DO_QUOTE,  /* have the TPM quote `nonce`, and then call keys_quoted */
    KEYS_DO_FINISH  /* the owner's request ends with `error`; UNAUTHORIZED sets `why` */
};

/* Pointers are valid until the next call. */
struct keys_update {
    enum keys_update_kind kind;
    const struct keys_stored *stored;
    struct ppn_node_id to;
    const struct keys_message *message;
    const struct keys_pool_secret *secret;
    struct ppn_hash nonce;
    enum keys_why why;
    enum ppn_error error;
};

struct keys;

size_t keys_size(void);
/* `keys` must have keys_size() bytes. `stored` is NULL if nothing was stored. With `rewrite` the
 * state is written again even if it does not change. */
void keys_init(struct keys *keys, const struct keys_stored *stored, bool rewrite,
               const struct keys_random *seed);
/* Makes this the core of the sealing key; call it before any input. `boot` describes this machine's
 * boot, or is NULL if the machine makes no quotes. Call it again when `boot` changes. */
void keys_attest(struct keys *keys, attest_verify_fn *verify, const struct attest_boot *boot);
bool keys_next(struct keys *keys, struct ppn_instant now, struct keys_update *update);
/* The time until the next tick. Zero means that none is needed. */
struct ppn_duration keys_pause(const struct keys *keys, struct ppn_instant now);

/* ---- inputs ---- */

void keys_members(struct keys *keys, const struct keys_members *members, struct ppn_instant now);
/* Tells the core that this node is not a member. `revoked` means that this is permanent. */
void keys_outside(struct keys *keys, bool revoked);
/* `router` is a hash that identifies the current network, or zero if that is unknown. `moved` means
 * that the machine slept or its connection changed, which begins a new session. */
void keys_network(struct keys *keys, const struct ppn_hash *router, bool moved);
void keys_receive(struct keys *keys, const struct ppn_node_id *from,
                  const struct keys_message *message, struct ppn_instant now);
/* Whether the member last answered a ping before its session began, which shows nothing. */
bool keys_observation_outdated(const struct keys *keys, const struct ppn_node_id *member);
void keys_written(struct keys *keys, enum ppn_error error, struct ppn_instant now);
/* `quote` is empty if the TPM has failed. */
void keys_quoted(struct keys *keys, struct ppn_slice quote, struct ppn_instant now);
/* Asks for the pool key. One KEYS_DO_OPEN or KEYS_DO_REFUSE follows within KEYS_ROUND_S. */
void keys_want(struct keys *keys);

/* ---- the owner's requests. All but keys_hold and keys_admitted are, after OK, BUSY until one
 * KEYS_DO_FINISH ---- */

struct keys_change {
    bool sets_default, by_default;
    bool sets_helpers;
    uint32_t named_count;
    struct ppn_node_id named[KEYS_NAMED_MAX]; /* current identities */
};

/* Gives the pool its key. Returns CONFLICT if this node is not a member, UNSUPPORTED if it is
 * rented, and EXISTS if the pool has another key. */
enum ppn_error keys_switch_on(struct keys *keys, const struct keys_pool_secret *secret,
                              bool by_default, struct ppn_instant now) PPN_CHECK;
/* Changes the settings. Returns CONFLICT if this node is not a member or the pool has no key,
 * UNSUPPORTED if this node is rented, and INVALID if named[*culprit] cannot be a helper now. */
enum ppn_error keys_change(struct keys *keys, const struct keys_change *change, uint32_t *culprit,
                           struct ppn_instant now) PPN_CHECK;
/* Replaces the key with `successor`. If that is the current key, only the revision changes. Returns
 * CONFLICT and UNSUPPORTED as above, and EXISTS if the pool had this key before. */
enum ppn_error keys_rotate(struct keys *keys, const struct keys_pool_secret *successor,
                           struct ppn_instant now) PPN_CHECK;
/* Pins this machine and approves the release that it runs, with the sealing key from a recovery
 * phrase that was entered here. Returns CONFLICT and EXISTS as keys_switch_on does. Returns
 * UNSUPPORTED if the machine is rented, makes no quotes, or did not boot `release`, and FULL if the
 * policy is full. */
enum ppn_error keys_seal(struct keys *keys, const struct keys_pool_secret *secret,
                         const struct attest_release *release, struct ppn_instant now) PPN_CHECK;
/* Replaces the policy. It finishes with BUSY if other settings arrive first. Returns UNSUPPORTED if
 * this machine is not sealed, and INVALID if it would not be sealed under the new policy. */
enum ppn_error keys_change_policy(struct keys *keys, const struct attest_policy *policy,
                                  struct ppn_instant now) PPN_CHECK;
/* Approves a member's current network as its home. Returns CONFLICT if this node is not a member or
 * the pool has no key, and UNAUTHORIZED if this node is away. Returns INVALID if the member is this
 * node, NOT_FOUND if it is unknown, and UNREACHABLE if it is off. */
enum ppn_error keys_unlock(struct keys *keys, const struct ppn_node_id *member,
                           struct ppn_instant now) PPN_CHECK;
/* A pinned phrase does not expire. Its timeout of KEYS_PHRASE_S starts over when it is unpinned. */
void keys_pin_phrase(struct keys *keys, bool pinned, struct ppn_instant now);
/* Holds the key from a typed recovery phrase for KEYS_PHRASE_S. Returns UNSUPPORTED if this node is
 * rented. */
enum ppn_error keys_hold(struct keys *keys, const struct keys_pool_secret *phrase,
                         struct ppn_instant now) PPN_CHECK;
/* Approves a node that the owner has just admitted here. It need not be a member yet. */
void keys_admitted(struct keys *keys, const struct ppn_node_id *member, struct ppn_instant now);

/* ---- queries ---- */

/* Returns NULL if the pool has no key. */
const struct keys_settings *keys_settings(const struct keys *keys);
const struct keys_history *keys_history(const struct keys *keys);
const struct attest_policy *keys_policy(const struct keys *keys);
/* Whether the owner has sealed this machine. Then nobody else can have chosen its policy. */
bool keys_confirmed(const struct keys *keys);
/* ATTEST_GOOD means that the member, which may be this node, is sealed. If `boot` is not NULL,
 * *boot is set to what the member's TPM has recently vouched for, or to NULL. */
enum attest_verdict keys_verdict_on(const struct keys *keys, const struct ppn_node_id *member,
                                    const struct attest_boot **boot);
/* The key from the typed recovery phrase, or NULL if none is held. */
const struct keys_pool_secret *keys_phrase(const struct keys *keys);
enum keys_location keys_location(const struct keys *keys, const struct ppn_node_id *member);
enum keys_why keys_why(const struct keys *keys);
/* Iterates over the members as they were last stored. Start with *cursor = 0. Returns NULL at the
 * end. */
const struct ppn_node_id *keys_remembered(const struct keys *keys, uint32_t *cursor);
/* Returns a member whose pool key differs from this node's, or NULL. */
const struct ppn_node_id *keys_rival(const struct keys *keys);
void keys_view(const struct keys *keys, struct ppn_instant now, struct keys_view *view);
