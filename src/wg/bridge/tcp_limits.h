// SPDX-License-Identifier: ISC
#pragma once

/* Limits for the TCP connections to a relay's bridge. A pure core; src/wg/bridge/serve.c uses it.
 *
 * Anybody can connect to TCP port 443. The bridge does not know who is a member and has no key. It
 * gives each connection its own UDP port on the loopback. From that port, datagrams go only to the
 * relay's ports and to the WireGuard port of the relay's node. These two check every sender, as
 * they do for senders on the internet, and answer members only.
 *
 * So a connection that got an answer belongs to a member. It stays open until it is idle for
 * TCP_LIMITS_IDLE_S. A connection without an answer has a short time and few bytes, and there can
 * be only a few of them. So they cannot use up the places of members.
 *
 * The bridge sends one datagram for each datagram that it gets, of the same size. So nobody can use
 * it to amplify an attack.
 *
 * When a member's connection ends, its UDP port stays reserved for TCP_LIMITS_RESERVED_S. The relay
 * still forwards the member's packets to that port until the bind expires. Without the reservation
 * the kernel could give the port to somebody else, who would then get these packets. */

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/model/facts.h"
#include "lib/base/time.h"

enum {
    TCP_LIMITS_SLOTS = 384,    /* connections and reserved ports */
    TCP_LIMITS_OPEN_MAX = 256, /* connections */
    TCP_LIMITS_UNANSWERED_MAX = 48,
    TCP_LIMITS_SOURCE_MAX = 16,   /* connections of one address (IPv6: one /64) */
    TCP_LIMITS_UNANSWERED_S = 15, /* a connection without an answer ends after this time */
    TCP_LIMITS_UNANSWERED_BYTES = 32 * 1024,
    TCP_LIMITS_IDLE_S = 60,    /* ends a connection: no datagram came from the relay's machine */
    TCP_LIMITS_RESERVED_S = 46 /* a bind lives 45 s (RELAY_LIFETIME_S) */
};

#define TCP_LIMITS_NONE UINT32_MAX

_Static_assert(
    TCP_LIMITS_UNANSWERED_MAX < TCP_LIMITS_OPEN_MAX && TCP_LIMITS_OPEN_MAX < TCP_LIMITS_SLOTS,
    "connections without an answer leave space for others, and these for reserved ports");

struct tcp_limits_config {
    uint16_t wireguard;               /* UDP port of the relay's node */
    uint16_t relay_first, relay_last; /* of the relay and its mailboxes, at least BRIDGE_PORT_MIN */
};

enum tcp_limits_state {
    TCP_LIMITS_FREE,
    TCP_LIMITS_UNANSWERED,
    TCP_LIMITS_ANSWERED,
    TCP_LIMITS_RESERVED
};

struct tcp_limits_slot {
    enum tcp_limits_state state;
    uint8_t source[16];
    struct ppn_instant until; /* the end of the present state */
    uint32_t bytes;           /* received while UNANSWERED */
};

struct tcp_limits_count {
    uint64_t packets, bytes;
};

struct tcp_limits_stats {
    uint32_t open, unanswered; /* now */
    uint64_t refused;          /* connections */
    struct tcp_limits_count up, down, dropped;
};

/* Fields belong to the core. */
struct tcp_limits {
    struct tcp_limits_config config;
    struct tcp_limits_slot slots[TCP_LIMITS_SLOTS];
    struct tcp_limits_stats stats;
};

enum tcp_limits_verdict {
    TCP_LIMITS_PASS,
    TCP_LIMITS_DROP, /* drop this datagram; it is counted */
    TCP_LIMITS_CLOSE /* end the connection: a PPN node does not send this */
};

void tcp_limits_init(struct tcp_limits *limits, const struct tcp_limits_config *config);

/* A new connection from `source`. Returns its slot, or TCP_LIMITS_NONE when a limit is reached. */
uint32_t tcp_limits_open(struct tcp_limits *limits, struct ppn_instant now,
                         const struct ppn_endpoint *source);

/* The node sent a frame. *port: the UDP port on the loopback that the datagram goes to. */
enum tcp_limits_verdict tcp_limits_up(struct tcp_limits *limits, uint32_t slot, uint16_t frame_port,
                                      size_t size, uint16_t *port);

/* A datagram for the node came from `from`. *port: the port to write into the frame. */
enum tcp_limits_verdict tcp_limits_down(struct tcp_limits *limits, struct ppn_instant now,
                                        uint32_t slot, const struct ppn_endpoint *from, size_t size,
                                        uint16_t *port);

/* Counts a datagram that could not be sent. */
void tcp_limits_dropped(struct tcp_limits *limits, size_t size);

/* The connection ended. True: keep its UDP port open, and ignore the datagrams that arrive there,
 * until tcp_limits_expired returns the slot. */
bool tcp_limits_close(struct tcp_limits *limits, struct ppn_instant now, uint32_t slot);

/* Returns a slot whose time is over, or TCP_LIMITS_NONE. *reserved is true: close the UDP port; the
 * slot is free already. *reserved is false: end the connection and call tcp_limits_close. */
uint32_t tcp_limits_expired(struct tcp_limits *limits, struct ppn_instant now, bool *reserved);

/* When to call tcp_limits_expired. */
struct ppn_instant tcp_limits_deadline(const struct tcp_limits *limits);
