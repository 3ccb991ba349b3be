// SPDX-License-Identifier: ISC
#pragma once

/* Keeps the peers of this node's WireGuard device equal to the members in the admission log. A pure
 * core: it compares both and returns the changes that the device needs. wg/device.h makes them.
 * wg/path.h chooses the endpoints.
 *
 * Invariants:
 *  - AllowedIPs of a peer come from the log alone. Nothing that is learnt about paths changes them.
 *  - A peer on the device that is not in the log is removed, whoever added it.
 *  - Only one batch of changes is under way at a time. Each batch is computed from the newest log
 *    when it starts, and removes peers before it adds or changes any. So a removed peer does not
 *    come back by accident: WireGuard would create it again if a later change named it.
 *  - The device gets each endpoint once. If WireGuard then follows the peer to another endpoint,
 *    that one stays.
 *
 * WireGuard waits 5 s between two handshake attempts. To avoid this, a peer without a session is
 * removed and added again when it gets its first endpoint, or a proven one. If no handshake follows
 * on a proven one, this is repeated a few times. The device is read right before each removal. */

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/base/error.h"
#include "lib/model/facts.h"
#include "lib/base/id.h"
#include "lib/base/limits.h"
#include "lib/base/random.h"
#include "lib/base/time.h"

enum {
    WG_KEY_SIZE = 32,
    WG_DEVICES_MAX = 64, /* phones and laptops of people */
    WG_PEERS_MAX = PPN_MEMBERS_MAX + WG_DEVICES_MAX,
    WG_DEVICE_PEERS_MAX = 2 * WG_PEERS_MAX, /* removed peers may still be on the device */
    WG_BATCH_MAX = 64,                      /* changes in one batch: one `wg set` command line */
    WG_KEEPALIVE_S = 25,                    /* some NATs forget a mapping after 30 s (RFC 4787) */
    WG_PEER_SINGLES_MAX = 2 * PPN_VMS_MAX,  /* single addresses of one peer; it gets no more */
    WG_SINGLES_MAX = WG_PEER_SINGLES_MAX,   /* in one batch */
    WG_MTU = 1420,                          /* of the interface */
    WG_MTU_MIN = 1280                       /* of IPv6 */
};

struct wg_key {
    uint8_t bytes[WG_KEY_SIZE];
};

/* A member of the network, from the log. Its AllowedIPs are the /96 around its mesh address, and
 * the addresses of its guests: an IPv4 /24 (::ffff:a.b.c.0) and a /96. Where these are zero, it has
 * none. The struct can also describe a phone or laptop without PPN whose tunnel ends at this node.
 * That has only the guest addresses. */
struct wg_member {
    struct ppn_node_id node;
    struct wg_key key;   /* X25519, public */
    uint8_t address[16]; /* the node's mesh address */
    uint8_t guests4[16], guests6[16];
    bool device; /* `node` is the id of its entry in the log; `address` is zero */
};

/* An additional address of a member: the address of a VM that moved there. WireGuard sends to the
 * longest prefix. */
struct wg_single {
    struct ppn_node_id node;
    uint8_t address[16];
};

enum { WG_ALLOWED_MAX = 3 };

/* AllowedIPs, in any order. */
struct wg_allowed {
    uint32_t count; /* above WG_ALLOWED_MAX: there are more than these */
    struct wg_prefix {
        uint8_t address[16]; /* host bits zero */
        uint8_t bits;        /* of all 128, also for IPv4; less than 128 */
    } list[WG_ALLOWED_MAX];
    uint32_t single_count; /* single addresses, */
    uint64_t singles;      /* and the sum of their hashes, for comparing two lists */
};

void wg_allow_single(struct wg_allowed *allowed, const uint8_t address[static 16]);

/* A peer as the device shows it. */
struct wg_observed {
    struct wg_key key;
    bool has_endpoint;
    struct ppn_endpoint endpoint;
    bool has_handshake;
    struct ppn_duration handshake_age;
    uint64_t rx_bytes, tx_bytes;
    uint16_t keepalive_s; /* 0: off */
    struct wg_allowed allowed;
};

enum wg_event_kind {
    WG_EVENT_TICK,       /* the deadline came */
    WG_EVENT_MEMBERS,    /* the complete member list of a log version */
    WG_EVENT_PATH,       /* the path to a member changed; ignored for others */
    WG_EVENT_APPLIED,    /* the batch was made, or failed; then parts of it may be on the device */
    WG_EVENT_OBSERVED,   /* the device's complete peer list */
    WG_EVENT_RESET,      /* the device is new and has no peers; nothing is outstanding any more */
    WG_EVENT_ROUTES_GONE /* the routes for single peers were removed */
};

/* Slices and arrays are borrowed for the call. */
struct wg_event {
    enum wg_event_kind kind;
    union {
        struct {
            uint64_t log_version; /* the caller's counter; a lower one is ignored as STALE */
            size_t count;         /* <= WG_PEERS_MAX, self may be among them */
            const struct wg_member *members;
            size_t single_count;
            const struct wg_single *singles; /* in any order; only those of members count */
        } members;
        struct {
            struct ppn_node_id node;
            struct ppn_endpoint endpoint; /* port 0: no change */
            bool proven;                  /* the peer answered pings there */
            uint16_t keepalive_s;         /* 0: the path needs none */
            uint16_t mtu; /* WG_MTU_MIN..WG_MTU, for packets to that peer; 0: no change */
        } path;
        struct {
            uint64_t batch;
            enum ppn_error error;
        } applied;
        struct {
            enum ppn_error error; /* not PPN_OK: nothing was learned */
            size_t count;         /* <= WG_DEVICE_PEERS_MAX */
            const struct wg_observed *peers;
        } observed;
    };
};

enum wg_change_kind {
    WG_REMOVE,   /* key */
    WG_ADD,      /* key, allowed, keepalive_s, and the endpoint if there is one */
    WG_ALLOWED,  /* key, allowed: replace what the peer has */
    WG_ENDPOINT, /* key, keepalive_s, and the endpoint if it changes; the peer exists */
    WG_ROUTE     /* allowed, mtu: the largest packet to that peer. A batch has only these or none */
};

struct wg_change {
    enum wg_change_kind kind;
    struct wg_key key;
    struct wg_allowed allowed;
    uint32_t single_first; /* its single addresses begin here in the update */
    bool has_endpoint;
    struct ppn_endpoint endpoint;
    uint16_t keepalive_s;
    uint16_t mtu;
};

enum wg_update_kind {
    WG_UPDATE_NONE,
    WG_UPDATE_APPLY,  /* make the changes of the batch in order, then answer WG_EVENT_APPLIED */
    WG_UPDATE_OBSERVE /* read the device's peers, then answer WG_EVENT_OBSERVED */
};

struct wg_update {
    enum wg_update_kind kind;
    uint64_t batch;       /* counts up; of APPLY */
    uint64_t log_version; /* the batch was computed from it */
    size_t count;
    struct wg_change changes[WG_BATCH_MAX];
    uint32_t single_count;
    uint8_t singles[WG_SINGLES_MAX][16];
};

struct wg_config {
    struct wg_key self; /* own public key: never made a peer */
    bool plain;         /* `--mesh plain`: there is no device, no update is ever emitted */
    bool behind_nat;    /* no public address: keepalives are needed */
};

struct wg_peer;
struct wg_entry;
struct wg_index;

/* Fields belong to the core. Memory grows with the members, by malloc, up to the limits above;
 * wg_free gives it back. */
struct wg {
    struct wg_config config;
    struct ppn_random random;
    uint64_t log_version;
    bool has_members;
    size_t peer_count;
    struct wg_peer *peers;     /* members but this node, sorted by node id */
    struct wg_index *by_key;   /* the same ones, sorted by key */
    struct wg_single *singles; /* sorted by node id, then by address */
    size_t entry_count, entry_capacity;
    struct wg_entry *entries; /* the peers on the device, as far as known, sorted by key */
    enum wg_update_kind outstanding;
    bool device_known; /* entries are right: they were read or written after the last failure */
    struct ppn_duration retry;
    struct ppn_instant observe_at;
    struct wg_update in_flight; /* the batch outstanding */
};

void wg_init(struct wg *wg, const struct wg_config *config, struct ppn_instant now, uint64_t seed);
void wg_free(struct wg *wg);

/* Writes all of *update; its kind is NONE when there is nothing to do. After an error the state is
 * as it was and the kind NONE: INVALID (counts, MTU; two members with one node id, key or address),
 * STALE (an older log version), NO_MEMORY. An unexpected APPLIED or OBSERVED is ignored, because a
 * RESET may have come before it. */
enum ppn_error wg_step(struct wg *wg, struct ppn_instant now, const struct wg_event *event,
                       struct wg_update *update) PPN_CHECK;

/* When a TICK is due; PPN_NEVER while an operation is outstanding. */
struct ppn_instant wg_deadline(const struct wg *wg);

/* Whether the peers of the device are those of the last member list. Routes may still follow. */
bool wg_settled(const struct wg *wg);

enum wg_peer_state {
    WG_PEER_CONNECTED,   /* recent handshake, and packets get answers */
    WG_PEER_IDLE,        /* nothing was sent recently, so nothing is known */
    WG_PEER_CONNECTING,  /* packets are sent, but no handshake succeeded on this endpoint */
    WG_PEER_NO_CANDIDATE /* no endpoint: the member must send first */
};

struct wg_peer_status {
    enum wg_peer_state state;
    bool fresh; /* the device was read at `now` */
    bool
        spent; /* fresh, and the endpoint was tried long enough: packets go there, none come back */
    bool has_endpoint;
    struct ppn_endpoint endpoint; /* the device has it, or will get it next */
    struct ppn_endpoint
        good; /* the last that worked, else the first that was known; port 0: none */
    bool has_handshake;
    struct ppn_duration handshake_age; /* at `now` */
    uint64_t rx_bytes, tx_bytes;
};

/* The state of the connection to a member. NOT_FOUND: not a member, or this node itself. */
enum ppn_error wg_peer_status(const struct wg *wg, struct ppn_instant now,
                              const struct ppn_node_id *node,
                              struct wg_peer_status *status) PPN_CHECK;
