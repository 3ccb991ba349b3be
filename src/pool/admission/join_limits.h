// SPDX-License-Identifier: ISC
#pragma once

/* Limits of the join port: which connections are accepted, how long each may last, and what is done
 * with each join request. This is a pure core: it reads no packet and holds no key.
 * node/membership/join_server.c carries out its decisions.
 *
 * Anybody can connect to the join port. So cheap checks come before expensive ones, every table has
 * a fixed size, and every state has a timeout.
 *
 *     accept --> HANDSHAKE --proven--> REQUEST --request--> SENDING (a member)
 *       |                                 |---------------> REDEEMING --> SENDING or denied
 *     busy                                |---------------> PENDING  --> SENDING or denied
 *                                         '---------------> denied
 *
 * Invariants:
 * - There are at most JOIN_SESSIONS_MAX sessions, JOIN_SESSIONS_PER_SOURCE from one address and
 *   JOIN_SESSIONS_PER_NETWORK from one IPv6 /64.
 * - At most JOIN_PENDING_MAX sessions wait for an admin's decision. The other places stay free for
 *   new connections.
 * - A session that has not proven its key and sent its request ends after JOIN_HANDSHAKE_S.
 * - A session redeems its invite at most once. */

#include <stdbool.h>
#include <stdint.h>

#include "pool/admission/admission.h"
#include "lib/base/error.h"
#include "lib/base/hash.h"
#include "lib/base/time.h"

enum {
    JOIN_SESSIONS_MAX = 64,
    JOIN_SESSIONS_PER_SOURCE = 8,
    JOIN_SESSIONS_PER_NETWORK = 24, /* from one IPv6 /64 */
    JOIN_COOKIES_ABOVE =
        16, /* above this number of unproven sessions, new ones must return a cookie */
    JOIN_PENDING_MAX = 40,             /* sessions that wait for an admin's decision */
    JOIN_HANDSHAKE_S = 10,             /* time to prove a key and to send the request */
    JOIN_HANDSHAKES_PER_MIN = 30,      /* from one address, or from one IPv6 /64 */
    JOIN_NEWS_PER_MIN = 60,            /* new requests that this node reports to the members */
    JOIN_MESSAGES_PER_MIN = 30,        /* in one session; a correct joiner sends four */
    JOIN_SILENCE_S = 45,               /* a session without a message for so long ends */
    JOIN_REPEAT_S = 15,                /* how often the members are told of a waiting request */
    JOIN_PROGRESS_S = 60,              /* the joiner must read some of the log within this time */
    JOIN_SENDING_S = 900,              /* to send the whole log */
    JOIN_SOURCES = 512,                /* handshake counters in one row */
    JOIN_SOURCE_ROWS = 2,              /* a source has one counter in each row; the lowest counts */
    JOIN_ADMINS_MAX = 4,               /* admin sessions at the same time */
    JOIN_ADMIN_MESSAGES_PER_MIN = 600, /* in one admin session; a command sends about ten */
    JOIN_ADMIN_SILENCE_S = 120,        /* long enough for a person to read and answer */
    JOIN_ADMIN_S = 900                 /* the longest admin session */
};

_Static_assert(JOIN_PENDING_MAX + JOIN_ADMINS_MAX + JOIN_COOKIES_ABOVE <= JOIN_SESSIONS_MAX,
               "some slots stay free for new connections");

enum join_state {
    JOIN_FREE,
    JOIN_HANDSHAKE,
    JOIN_REQUEST,
    JOIN_REDEEMING,
    JOIN_PENDING,
    JOIN_SENDING,
    JOIN_ADMIN
};

enum join_event_kind {
    JOIN_EVENT_ACCEPT,     /* a connection from `source` */
    JOIN_EVENT_PROVEN,     /* the other side proved the key of its node */
    JOIN_EVENT_MESSAGE,    /* a whole message came; it is not decoded yet */
    JOIN_EVENT_REQUEST,    /* a valid join request for this network */
    JOIN_EVENT_ADMIN,      /* the other side asks for an admin session */
    JOIN_EVENT_REDEEMED,   /* the entry that redeems the invite was written, or failed */
    JOIN_EVENT_MEMBERSHIP, /* `membership` may have changed */
    JOIN_EVENT_DRAINED,    /* the other side has read some of the bytes */
    JOIN_EVENT_CLOSED,     /* the connection is closed */
    JOIN_EVENT_TICK        /* send it again until the answer is JOIN_NOTHING */
};

struct join_event {
    enum join_event_kind kind;
    uint64_t session;   /* of all but ACCEPT and TICK; a session that has ended is ignored */
    uint8_t source[16]; /* ACCEPT */
    enum admission_membership membership; /* REQUEST, REDEEMED, MEMBERSHIP */
    bool has_invite;                      /* REQUEST */
    bool written;                         /* REDEEMED */
    bool admin; /* ADMIN, MESSAGE, MEMBERSHIP: the key is an admin's now */
};

enum join_act {
    JOIN_NOTHING,
    JOIN_BUSY,   /* send "busy" if that does not block; then close */
    JOIN_OPEN,   /* start a session; ask for a cookie first if `cookie` is set */
    JOIN_END,    /* close the connection without an answer; the session has ended */
    JOIN_ADMIT,  /* tell it that it is a member, and send the log */
    JOIN_REDEEM, /* write the entry that redeems its invite; report REDEEMED */
    JOIN_DENY,   /* send `denial` and close; the session has ended */
    JOIN_WAIT,   /* tell it that it must wait; tell the members, too, if `tell` is set */
    JOIN_TELL,   /* tell the members again that it waits */
    JOIN_SERVE   /* forward this admin's requests to the admin API */
};

enum join_denial {
    JOIN_DENIED_REVOKED,
    JOIN_DENIED_BY_ADMIN,
    JOIN_DENIED_INVITE, /* the invite is used up or closed, or the shell knows a better reason */
    JOIN_DENIED_FULL,   /* too many requests wait already */
    JOIN_DENIED_NO_ADMIN,
    JOIN_DENIED_ADMINS /* too many admin sessions */
};
/* The failure that the denied machine and its owner get. */
enum ppn_error join_denial(enum join_denial why, struct ppn_failure *failure);

struct join_update {
    enum join_act act;
    uint64_t session;
    bool cookie, tell;
    enum join_denial denial;
};

struct join_session {
    enum join_state state;
    uint64_t id;
    uint8_t source[16];
    bool invited;
    uint32_t messages;
    struct ppn_instant deadline, silence, tell_at, until;
};

/* The caller owns the struct; only the functions below use its fields. */
struct join_limits {
    struct ppn_hash_key key;
    uint64_t last_id;
    struct ppn_instant minute;
    uint32_t news;
    uint16_t handshakes[JOIN_SOURCE_ROWS][JOIN_SOURCES];
    struct join_session sessions[JOIN_SESSIONS_MAX];
};

/* seed: an attacker must not be able to guess it. Otherwise he could choose addresses that share a
 * counter with somebody else and use that counter up. */
void join_limits_init(struct join_limits *limits, struct ppn_instant now, uint64_t seed);

/* Never fails: an event that is wrong in the state of the session ends the session. */
void join_limits_step(struct join_limits *limits, struct ppn_instant now,
                      const struct join_event *event, struct join_update *update);

/* When a TICK is due. */
struct ppn_instant join_limits_deadline(const struct join_limits *limits);

/* JOIN_FREE for a session that has ended. */
enum join_state join_limits_state(const struct join_limits *limits, uint64_t session);
uint32_t join_limits_count(const struct join_limits *limits, enum join_state state);
