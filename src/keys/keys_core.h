// SPDX-License-Identifier: ISC
#pragma once

/* The core that decides who gets the pool's key. docs/internals/encryption.md has its states,
 * its invariants and what happens at each failure.
 *
 * Call any of the inputs, then keys_next until it is false. keys_members is also the tick: call it
 * again after keys_pause. The core holds secrets, so keep it out of swap, and wipe it. */

#include "base/error.h"
#include "base/time.h"
#include "keys/keys_data.h"
#include "keys/release.h"

enum {
    KEYS_TICK_MS = 2000,
    KEYS_EAGER_MS = 100,   /* the tick while something is under way */
    KEYS_GIFTS_MS = 250,   /* between two gifts to one member */
    KEYS_TELL_S = 10,      /* between two messages to a member, without news */
    KEYS_FRESH_S = 35,     /* a verdict lasts this long after the member's last message */
    KEYS_PENDING_S = 12,   /* to see where a member is, before it counts as away */
    KEYS_ROUND_S = 8,      /* for an answer of a helper */
    KEYS_AGAIN_S = 2,      /* until a write or a question is repeated */
    KEYS_CHORE_MAX_S = 16, /* the longest pause between two openings that make shares */
    KEYS_SPREAD_S = 8,     /* how long the owner waits for the members to take a change over */
    KEYS_SETTLE_S = 120,   /* how long the pool's key is kept for them, at most */
    KEYS_WELCOME_S = 600,  /* for a member that was admitted here to show up */
    KEYS_PAPER_S = 1800
};

/* Where a member answered a ping without a relay. */
struct keys_sight {
    uint8_t address[16]; /* zero: nowhere */
    bool on_link;        /* in a network of this machine */
    struct ppn_instant at;
};

struct keys_member {
    struct ppn_node_id id;
    struct ppn_node_id first; /* the oldest identity of its machine */
    bool rented, operates;
    bool speaks, old; /* its profile has the feature, or lacks it; neither: no profile yet */
    bool reachable;   /* it is not known to be off */
    bool lapsed;      /* its lease has ended: it counts for nothing, but it may return */
    struct keys_sight sight;
};

struct keys_members {
    struct ppn_hash network;
    uint32_t count;
    struct keys_member list[KEYS_MEMBERS_MAX]; /* this node first, the lapsed ones last */
};

bool keys_members_have(const struct keys_members *members, const struct ppn_node_id *id);

/* Why the pool's key cannot be had. */
enum keys_why {
    KEYS_WHY_OFF,      /* this node knows of no key */
    KEYS_WHY_OUTSIDE,  /* it is no member */
    KEYS_WHY_RENTED,   /* it is rented */
    KEYS_WHY_AWAY,     /* the others do not take it to be at home */
    KEYS_WHY_NO_SHARE, /* it has no share */
    KEYS_WHY_SILENCE   /* no helper answers */
};

enum keys_place { KEYS_UNKNOWN, KEYS_HOME, KEYS_AWAY };

enum keys_update_kind {
    KEYS_DO_WRITE,  /* store `stored`, which stays as it is until keys_written */
    KEYS_DO_SEND,   /* `message` to `to`; it may be lost */
    KEYS_DO_OPEN,   /* `secret` is the pool's key: open all that waits */
    KEYS_DO_REFUSE, /* tell `why` to all that waits */
    KEYS_DO_RETRY,  /* what was refused may get another answer now */
    KEYS_DO_FORGET, /* this machine must not keep the keys of VMs */
    KEYS_DO_FINISH  /* the owner's order ends with `error`; UNAUTHORIZED has `why` */
};

/* Pointers are valid until the next call. */
struct keys_update {
    enum keys_update_kind kind;
    const struct keys_stored *stored;
    struct ppn_node_id to;
    const struct keys_message *message;
    const struct keys_pool_secret *secret;
    enum keys_why why;
    enum ppn_error error;
};

struct keys;

size_t keys_size(void);
/* `keys` has keys_size bytes. stored: NULL if there is nothing. rewrite: it is to be written
 * again, changed or not. */
void keys_init(struct keys *keys, const struct keys_stored *stored, bool rewrite,
               const struct keys_random *seed);
bool keys_next(struct keys *keys, struct ppn_instant now, struct keys_update *update);
/* Zero: no tick is needed. */
struct ppn_duration keys_pause(const struct keys *keys, struct ppn_instant now);

/* ---- inputs ---- */

void keys_members(struct keys *keys, const struct keys_members *members, struct ppn_instant now);
/* This node is no member. revoked: for good. */
void keys_outside(struct keys *keys, bool revoked);
/* router: a hash of what tells this network from others; zero: not known at present.
 * moved: the machine slept, or its connection has changed. */
void keys_network(struct keys *keys, const struct ppn_hash *router, bool moved);
void keys_receive(struct keys *keys, const struct ppn_node_id *from,
                  const struct keys_message *message, struct ppn_instant now);
void keys_written(struct keys *keys, enum ppn_error error, struct ppn_instant now);
/* One OPEN or REFUSE follows, within KEYS_ROUND_S. */
void keys_want(struct keys *keys);

/* ---- the owner. After OK, the first three end with one FINISH; until then they are BUSY ---- */

struct keys_change {
    bool sets_default, by_default;
    bool sets_helpers;
    uint32_t named_count;
    struct ppn_node_id named[KEYS_NAMED_MAX]; /* present identities */
};

/* CONFLICT: no member. UNSUPPORTED: rented. EXISTS: the pool has another key. */
enum ppn_error keys_switch_on(struct keys *keys, const struct keys_pool_secret *secret,
                              bool by_default, struct ppn_instant now) PPN_CHECK;
/* CONFLICT: no member, or no key. UNSUPPORTED: rented. INVALID: named[*culprit] cannot help now. */
enum ppn_error keys_change(struct keys *keys, const struct keys_change *change, uint32_t *culprit,
                           struct ppn_instant now) PPN_CHECK;
/* CONFLICT likewise. NOT_FOUND. INVALID: this node. UNAUTHORIZED: this node is away. UNREACHABLE. */
enum ppn_error keys_unlock(struct keys *keys, const struct ppn_node_id *member,
                           struct ppn_instant now) PPN_CHECK;
/* UNSUPPORTED: rented. */
enum ppn_error keys_hold(struct keys *keys, const struct keys_pool_secret *paper,
                         struct ppn_instant now) PPN_CHECK;
/* It need not be a member yet. */
void keys_admitted(struct keys *keys, const struct ppn_node_id *member, struct ppn_instant now);

/* ---- questions ---- */

/* NULL: the pool has no key. */
const struct keys_terms *keys_terms(const struct keys *keys);
/* The paper that is held, or NULL. */
const struct keys_pool_secret *keys_paper(const struct keys *keys);
enum keys_place keys_place(const struct keys *keys, const struct ppn_node_id *member);
enum keys_why keys_why(const struct keys *keys);
/* The members as they were last stored: start with *cursor = 0; NULL at the end. */
const struct ppn_node_id *keys_remembered(const struct keys *keys, uint32_t *cursor);
/* A member that has another pool key than this node, or NULL. */
const struct ppn_node_id *keys_rival(const struct keys *keys);
void keys_view(const struct keys *keys, struct ppn_instant now, struct keys_view *view);
