// SPDX-License-Identifier: ISC
#pragma once

/* Finds the best path to one peer. A pure core: a node has one `struct path` for each peer.
 *
 * A candidate is an endpoint that may lead to the peer: one of the peer's own, or its mailbox at a
 * relay. The core sends pings to the candidates (pool/wire/path.h). When the peer answers, the path is
 * proven. The core gives WireGuard the best proven path. If there is none, WireGuard itself tries
 * the peer's endpoints in turn (path_next_endpoint). Both use the same ranking.
 *
 * The path in use is replaced when
 *  - it stops answering pings. This takes 5 s at most if packets are sent, otherwise 15 s.
 *  - a path of a better class is proven (enum path_class), or a much faster one of the same class.
 *  - it loses packets of PATH_MTU_MIN bytes and another proven path does not.
 *
 * The path in use gets a ping every 1 to 10 s, more often while packets are sent. Other candidates
 * get pings only if packets were sent in the last minute, or if no path is proven. So a peer that
 * this node does not talk to costs almost nothing.
 *
 * A path is quiet while it carries little traffic and has not changed for a minute. Then gossip and
 * the peer's pings take the place of most pings (path_quiet.c).
 *
 * When this node's addresses change, or the machine wakes up, no path counts as proven any more.
 * The core pings all candidates at once and asks the peer to do the same. */

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/base/error.h"
#include "lib/base/random.h"
#include "lib/base/time.h"
#include "lib/model/facts.h"

enum {
    PATH_RELAYS_MAX = 4,
    PATH_BRIDGES_MAX = 2, /* relays over TCP */
    PATH_HEARD_MAX = 2,   /* endpoints that the peer did not name but sent requests from */
    /* A peer can make this node ping at most this many endpoints. */
    PATH_CANDIDATES_MAX = PPN_ENDPOINTS_MAX + PATH_HEARD_MAX + PATH_RELAYS_MAX + PATH_BRIDGES_MAX,
    PATH_UPDATES_MAX = 3 * PATH_CANDIDATES_MAX + 2,

    PATH_MISSES_MAX = 3,        /* pings without an answer: the path is not proven any more */
    PATH_UNANSWERED_MISSES = 5, /* pings without an answer, about 11 s: PATH_UNANSWERED */

    /* How long to wait for an answer: two round trips and PATH_TIMEOUT_ADD_MS, between _MIN_MS and
     * _MAX_MS. PATH_TIMEOUT_MS while the round trip is not known. */
    PATH_TIMEOUT_MS = 700,
    PATH_TIMEOUT_MIN_MS = 500,
    PATH_TIMEOUT_ADD_MS = 300,
    PATH_TIMEOUT_MAX_MS = 2000,

    /* Time between two pings on the path in use. */
    PATH_PING_UNANSWERED_MS = 1000, /* packets are sent and none come back */
    PATH_PING_BUSY_MS = 2000,       /* more than PATH_BUSY_BYTES_S */
    PATH_PING_LIGHT_MS = 5000,      /* less, for example gossip */
    PATH_PING_IDLE_MS = 10000,      /* no packets */
    PATH_BUSY_BYTES_S = 500,
    /* On other proven paths, and between two BINDs. A bind lives three times as long. */
    PATH_PING_SPARE_MS = 15000,

    PATH_QUIET_AFTER_MS = 60000,  /* from a change of the path until it can be quiet */
    PATH_QUIET_PING_MS = 300000,  /* the longest time between two pings on a quiet path */
    PATH_QUIET_CHECK_MS = 600000, /* between checks of its MTU, and of spare paths through relays */

    PATH_TRAFFIC_MS = 5000, /* the path counts as active this long after the last packet */
    PATH_NEEDED_MS = 60000, /* other candidates get pings for this long after that */
    PATH_RETRY_MS = 500,    /* the pause after an unanswered ping; doubled each time */
    PATH_RETRY_MAX_MS = 32000,
    PATH_PROBE_REQUEST_MS = 5000,     /* between probe requests; doubled up to PATH_RETRY_MAX_MS */
    PATH_PROBE_REQUEST_SOON_MS = 250, /* after a change: WireGuard has the new endpoint by then */
    PATH_STAY_MS = 10000,             /* minimum use of a path before a faster one replaces it */

    /* Time between two packets that keep a NAT's mapping alive. Some NATs forget it after 30 s (RFC
     * 4787). If one forgets it sooner, the time gets shorter, down to _MIN_MS. */
    PATH_KEEPALIVE_MS = 25000,
    PATH_KEEPALIVE_MIN_MS = 2000,

    PATH_MTU_MIN = 1280,             /* IPv6 needs this much */
    PATH_MTU_MAX = 1420,             /* of the mesh interface */
    PATH_MTU_HEADER = 32,            /* WireGuard adds this to each packet */
    PATH_MTU_CHECK_MS = 30000,       /* between two checks of the MTU of the path in use */
    PATH_MTU_RAISE_FIRST_MS = 60000, /* until a larger MTU is tried; doubled up to _RAISE_MS */
    PATH_MTU_RAISE_MS = 600000       /* PMTU_RAISE_TIMER of RFC 8899 section 5.1.1 */
};

_Static_assert(PATH_PING_BUSY_MS + PATH_MISSES_MAX * PATH_TIMEOUT_MS < 5000,
               "if packets are sent, a dead path is replaced within 5 s");
_Static_assert(PATH_PING_IDLE_MS + PATH_MISSES_MAX * PATH_TIMEOUT_MS < 15000,
               "otherwise within 15 s");

/* Best first. The last two are for networks that block UDP: TCP to a relay's own node, and a relay
 * over TCP to all other nodes. */
enum path_class { PATH_LAN, PATH_PUBLIC, PATH_PUNCHED, PATH_RELAY, PATH_TCP, PATH_RELAY_TCP };

/* "lan", "public", "punched", "relayed", "tcp", "relayed-tcp". */
const char *path_class_name(enum path_class class);

/* The path goes through a relay's mailbox. */
static inline bool path_mailbox_class(enum path_class class)
{
    return class == PATH_RELAY || class == PATH_RELAY_TCP;
}

struct path_endpoint {
    enum path_class class;
    struct ppn_endpoint endpoint; /* RELAY, RELAY_TCP: the relay's own port, not the mailbox */
    bool on_link;                 /* it is in a network of this node */
};

/* The class of an endpoint that a peer names. on_link: it is in a network of this node. An address
 * that is valid on the whole internet counts as public, even if the peer says that it is local:
 * IPv6 without a NAT. */
struct path_endpoint path_endpoint_of(const struct ppn_candidate *named, bool on_link);

/* False for endpoints that cannot belong to another machine: port 0, loopback, multicast,
 * link-local. False also for IPv6 addresses of the mesh itself and of guests, which differ in the
 * last bit of the second byte. mesh: any address of the mesh. */
enum { PATH_MESH_BYTES = 6 };
bool path_dialable(const struct ppn_endpoint *endpoint, const uint8_t mesh[static 16]);

enum path_event_kind {
    PATH_TICK,
    PATH_CANDIDATES, /* the complete list. A candidate that was on the last one keeps its state */
    PATH_PONG,
    PATH_MAILBOX_IS, /* port 0: the relay has no free mailbox */
    PATH_BOUND,
    PATH_STALE,           /* the counter of a request was too low: send it again with a new one */
    PATH_TOO_BIG,         /* this machine's own network refuses a PING of that size */
    PATH_HEARD,           /* the peer sent a valid PING from `from` */
    PATH_WIREGUARD,       /* the endpoint and the counters that WireGuard has for the peer */
    PATH_PROBE_REQUESTED, /* the peer sent a probe request */
    PATH_NETWORK_CHANGED, /* own addresses or default route changed, or the machine slept */
    PATH_GOSSIP           /* a gossip probe went through WireGuard */
};

enum path_gossip { PATH_GOSSIP_PING_SENT, PATH_GOSSIP_PING_RECEIVED, PATH_GOSSIP_ACK_RECEIVED };

/* Arrays are borrowed for the call. */
struct path_event {
    enum path_event_kind kind;
    struct ppn_endpoint from;     /* PONG, MAILBOX_IS, BOUND, HEARD */
    uint64_t nonce;               /* PONG, MAILBOX_IS, BOUND, STALE, TOO_BIG */
    uint16_t port;                /* MAILBOX_IS */
    struct ppn_endpoint observed; /* PONG: our address and port as the peer sees them */
    uint8_t missed;               /* PONG: the peer's last pings to us that got no answer */
    bool moved;                   /* PROBE_REQUESTED: the peer's addresses changed */
    enum path_gossip gossip;      /* GOSSIP */
    struct {
        size_t count;
        const struct path_endpoint *list;
        bool behind_nat; /* this node has no address that others can call */
    } candidates;
    struct {
        bool has_endpoint;
        struct ppn_endpoint endpoint;
        uint64_t tx_bytes, rx_bytes;
    } wireguard;
};

enum path_update_kind {
    PATH_SEND_PING,         /* with the peer's key, also through a relay */
    PATH_SEND_MAILBOX,      /* to a relay's own port: ask for the peer's mailbox */
    PATH_SEND_BIND,         /* to the mailbox */
    PATH_ENDPOINT,          /* give WireGuard this endpoint for the peer */
    PATH_SEND_PROBE_REQUEST /* through the mesh: ask the peer to ping our endpoints now */
};

struct path_update {
    enum path_update_kind kind;
    struct ppn_endpoint to; /* all but SEND_PROBE_REQUEST */
    uint64_t nonce;         /* SEND_PING, SEND_MAILBOX, SEND_BIND */
    uint16_t size;          /* SEND_PING: of the whole UDP payload; 0: the smallest */
    bool moved;             /* SEND_PROBE_REQUEST: our addresses changed */
};

struct path_updates {
    size_t count;
    struct path_update list[PATH_UPDATES_MAX];
};

struct path_request {
    bool waiting;  /* for the answer to `nonce` */
    bool late;     /* the timeout was extended once, because this machine was busy */
    uint8_t stale; /* STALE answers in a row */
    uint64_t nonce;
    struct ppn_instant sent_at;
    struct ppn_instant at; /* while waiting: when it counts as missed; else when to send it */
};

/* The search for the MTU of a path. Sizes are numbered in steps, see path_mtu.c. */
struct path_mtu {
    struct path_request request;
    int8_t low, high; /* the largest step that arrived, the smallest that was lost */
    int8_t trying;
    uint8_t misses, raises;
    bool settled;
    struct ppn_instant raise_at;
};

struct path_candidate {
    enum path_class class;
    bool heard;                   /* the peer did not name this endpoint but sent from there */
    struct ppn_endpoint endpoint; /* for WireGuard. RELAY: port 0 until the mailbox is known */
    struct ppn_endpoint relay;    /* RELAY: its own port */
    struct path_request bind;     /* RELAY: MAILBOX, then BIND */
    bool bound;
    uint32_t bind_misses; /* in a row */
    struct path_request ping;
    bool proven;
    struct ppn_instant proven_at; /* last answer */
    struct ppn_instant heard_at;  /* the same, or a later sign of life on a quiet path */
    struct ppn_duration rtt;      /* smoothed as in RFC 6298 section 2 */
    uint32_t misses;              /* in a row */
    uint64_t asked, answered;
    uint64_t outcomes;            /* of the last pings, newest in bit 0; 1: answered */
    uint32_t outcome_count;       /* up to 64, counted from the first answer on */
    struct ppn_endpoint observed; /* our address and port as the peer sees them */
    struct path_mtu mtu;
};

/* What the path in use has carried apart from this node's pings, see path_quiet.c. */
struct path_quiet {
    struct ppn_instant from;         /* the path cannot be quiet before this time */
    struct ppn_instant answered_at;  /* the last gossip ACK */
    struct ppn_instant requested_at; /* the peer's last ping or gossip PING */
    bool repeated;                   /* since the last answer, the peer has repeated a request */
    bool doubts_mtu;                 /* since the last MTU check, a large packet had no answer */
    uint64_t burst_bytes;            /* since the traffic rose above PATH_BUSY_BYTES_S */
    struct ppn_instant overdue_at; /* when a gossip ACK should have come; PPN_NEVER: none is due */
};

/* Fields belong to the core. */
struct path {
    struct ppn_random random;
    size_t candidate_count;
    struct path_candidate candidates[PATH_CANDIDATES_MAX];
    bool has_current;
    struct ppn_endpoint current; /* the one that WireGuard has, proven or not */
    struct ppn_instant since;
    uint64_t tx_bytes, rx_bytes;
    bool unanswered; /* between the last two WIREGUARD events packets were sent and none came */
    struct ppn_instant looked_at, sent_at, traffic_until, busy_until, probe_request_at, choose_at;
    struct ppn_duration probe_request_every, keepalive;
    struct path_quiet quiet;
    bool behind_nat;
    bool switched; /* the endpoint changed, and no probe request was sent since */
    bool moved;    /* our addresses changed, and the peer does not know it yet */
};

void path_init(struct path *path, struct ppn_instant now, uint64_t seed);

/* Writes all of *updates. Ignores an answer that does not match a request. INVALID: there are more
 * candidates than PPN_ENDPOINTS_MAX direct ones, PATH_RELAYS_MAX relays or PATH_BRIDGES_MAX relays
 * over TCP; nothing changed. */
enum ppn_error path_step(struct path *path, struct ppn_instant now, const struct path_event *event,
                         struct path_updates *updates) PPN_CHECK;

/* When a TICK is due. */
struct ppn_instant path_deadline(const struct path *path);

/* Whether this core waits for an answer with that nonce. */
bool path_waits_for(const struct path *path, uint64_t nonce);

/* The path in use. NULL: WireGuard's endpoint is not a known candidate. */
const struct path_candidate *path_current(const struct path *path);

enum path_state {
    PATH_PROVEN,    /* at least one path is proven */
    PATH_PROBING,   /* none is, but an answer may still come */
    PATH_UNANSWERED /* no direct candidate answered the last PATH_UNANSWERED_MISSES pings */
};
enum path_state path_state(const struct path *path);

/* The facts about a peer's endpoints that need no pings. */
struct path_peer {
    size_t named_count;
    struct path_endpoint named[PPN_ENDPOINTS_MAX]; /* from its profile */
    struct ppn_endpoint known;                     /* it was reached there before; port 0: none */
    struct ppn_endpoint current;                   /* WireGuard has this one; port 0: none */
    bool spent; /* packets went to `current` for long enough, and none came back */
    bool fresh; /* the device was read just now */
};

/* The endpoint that WireGuard tries next while no path is proven: the one after `current` in the
 * ranking, or else the best. False: WireGuard keeps its endpoint. `path` is NULL for a peer that
 * gets no pings, so such a peer needs no memory. */
bool path_next_endpoint(const struct path *path, const struct path_peer *peer,
                        struct ppn_endpoint *next);

/* The largest packet that the mesh interface may send to the peer, PATH_MTU_MIN..PATH_MTU_MAX. */
uint16_t path_mtu(const struct path *path);

/* The same for one candidate. 0: not known yet; 1: less than PATH_MTU_MIN. */
uint16_t path_candidate_mtu(const struct path_candidate *candidate);

/* WireGuard's persistent keepalive for the path in use. 0: not needed, because there is no NAT on
 * this side, or because the pings of this core are enough. */
uint16_t path_keepalive_s(const struct path *path, bool behind_nat);

/* How many of our last pings to the peer got no answer. We tell the peer in each PONG. */
uint8_t path_missed(const struct path *path);

/* The loss among the last 64 pings, counted from the first answer on. -1: no answer so far. */
int32_t path_loss_per_mille(const struct path_candidate *candidate);

/* Why a candidate is in use, or why not. */
enum path_status {
    PATH_USED,
    PATH_SPARE,      /* proven, but of a worse class or not much faster */
    PATH_SMALL_MTU,  /* proven, but loses packets of PATH_MTU_MIN bytes */
    PATH_RESTING,    /* gets no pings now, because the peer is not needed */
    PATH_LOST,       /* answered earlier, does not answer now */
    PATH_SILENT,     /* never answered */
    PATH_NO_RELAY,   /* the relay does not answer */
    PATH_NO_MAILBOX, /* the relay has no free mailbox */
    PATH_PEER_AWAY   /* the relay answers, the peer does not answer through it */
};

enum path_status path_candidate_status(const struct path *path,
                                       const struct path_candidate *candidate);
