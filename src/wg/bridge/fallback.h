// SPDX-License-Identifier: ISC
#pragma once

/* Decides whether this network blocks UDP, and which relays are then used over TCP. A pure core; a
 * node has one. It returns the relays to ping and the bridges that should exist.
 *
 * UDP works if a relay answered by UDP in the last FALLBACK_FRESH_S. The path core's own requests
 * usually show this. If there was no answer, or one is missing for FALLBACK_DOUBT_MS, all relays
 * get a ping every FALLBACK_ASK_MS. After FALLBACK_ASKS pings without an answer the fallback is on.
 * It counts pings, not time, so that a busy machine does not miss the answers.
 *
 * A provider's firewall may let only some of a relay's ports in. So pings go to its last mailbox,
 * and answers from its WireGuard port and its own port do not count.
 *
 * While it is on, there are bridges to FALLBACK_BRIDGES_MAX relays. A bridge without a connection
 * is replaced by one to another relay after FALLBACK_REPLACE_MS. The relays still get pings by UDP.
 * The first answer turns the fallback off, because any UDP is better than TCP. The two are never
 * used at once: a relay would know two addresses of this node and send to the newest one only.
 *
 * After that the bridges stay for FALLBACK_LINGER_S: WireGuard uses them until a better path is
 * proven. */

#include <stdbool.h>
#include <stdint.h>

#include "lib/model/facts.h"
#include "lib/base/id.h"
#include "lib/base/time.h"

enum {
    FALLBACK_RELAYS_MAX = 8,
    FALLBACK_BRIDGES_MAX = 2,
    FALLBACK_FRESH_S = 20, /* above PATH_PING_SPARE_MS, so that relays in use need no more pings */
    FALLBACK_DOUBT_MS = 1000,
    FALLBACK_ASK_MS = 750,
    FALLBACK_ASKS = 4,
    FALLBACK_RETRY_MS = 3000,
    FALLBACK_REPLACE_MS = 8000,
    FALLBACK_LINGER_S = 20
};

/* A member with the right to relay. */
struct fallback_relay {
    struct ppn_node_id id;
    struct ppn_endpoint hint; /* where it was reached before its profile was known; port 0: none */
    bool has_profile;         /* the fields below are from its profile */
    struct ppn_endpoint public[2]; /* IPv4, IPv6; port 0: none */
    uint16_t port, tcp_port;       /* 0: none */
    uint16_t last_mailbox;         /* 0: an older version, which does not announce it */
    bool was_replaced;             /* its last bridge had no connection: others come first */
};

struct fallback_bridge {
    uint32_t serial; /* 0: no bridge. A new number: a new connection */
    struct ppn_node_id relay;
    struct ppn_endpoint to; /* TCP */
    uint16_t port;          /* the relay's own UDP port */
    bool up;
    struct ppn_instant alive_at; /* when it was last up, or was started */
};

/* Fields belong to the core; bridges may be read. */
struct fallback {
    bool on;
    bool relays;    /* at least one relay offers TCP */
    bool asking;    /* relays get pings; always true while on */
    uint32_t asked; /* pings since `asking` became true */
    bool unanswered;
    struct ppn_instant heard_at, unanswered_at, next_at, linger_until;
    bool ipv4; /* this machine has IPv4 */
    uint32_t serial;
    uint32_t relay_count;
    struct fallback_relay list[FALLBACK_RELAYS_MAX];
    struct fallback_bridge bridges[FALLBACK_BRIDGES_MAX];
};

enum fallback_event_kind {
    FALLBACK_TICK,
    FALLBACK_RELAYS,   /* ids, count: all members that may relay */
    FALLBACK_PROFILE,  /* id, profile: of a member */
    FALLBACK_HINT,     /* id, endpoint: where a member was reached. A node that joins from a network
                          without UDP knows nothing else */
    FALLBACK_ASKED,    /* endpoint: a UDP request was sent there. The update is empty */
    FALLBACK_ANSWERED, /* endpoint: a valid answer came from there by UDP */
    FALLBACK_BRIDGE,   /* bridge, up */
    FALLBACK_NETWORK_CHANGED /* ipv4. Or the machine slept. Earlier answers no longer count */
};

/* Pointers are borrowed for the call. */
struct fallback_event {
    enum fallback_event_kind kind;
    const struct ppn_node_id *ids; /* RELAYS; the first FALLBACK_RELAYS_MAX count */
    uint32_t count;
    const struct ppn_node_id *id;
    const struct ppn_profile *profile;
    const struct ppn_endpoint *endpoint;
    uint32_t bridge;
    bool up, ipv4;
};

/* A ping to a relay by UDP. relay_port: to a port of the relay, with the relay key. Else its
 * profile is not known yet: to the WireGuard port of its node, with the node's key. */
struct fallback_request {
    struct ppn_node_id relay;
    struct ppn_endpoint to;
    bool relay_port;
};

struct fallback_update {
    bool changed; /* `on` changed */
    uint32_t count;
    struct fallback_request requests[FALLBACK_RELAYS_MAX];
};

void fallback_init(struct fallback *fallback, struct ppn_instant now);
/* After the call, `bridges` lists the bridges that should exist. */
void fallback_step(struct fallback *fallback, struct ppn_instant now,
                   const struct fallback_event *event, struct fallback_update *update);
/* When a TICK is due. */
struct ppn_instant fallback_deadline(const struct fallback *fallback);
