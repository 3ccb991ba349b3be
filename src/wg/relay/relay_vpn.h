// SPDX-License-Identifier: ISC
#pragma once

/* Relays the pool's VPN between stock WireGuard apps and the member that serves it. Part of the pure
 * relay core. All packets use the relay's request port.
 *
 * A trusted member becomes the server by binding to RELAY_VPN_TAG. It keeps that role for as long as
 * it renews the bind. Devices cannot bind, so the relay follows WireGuard's handshake instead, in
 * which each side picks a random index that the other side puts in its packets:
 *
 *   none      -> pending    an initiation with a valid mac1 arrives, and goes to the server
 *   pending   -> none       the server sends a cookie, or does not answer
 *   pending   -> answered   the server responds, which it does only to a device that it knows
 *   answered  -> confirmed  data with the server's index arrives from the same address
 *   confirmed -> none       WireGuard's session keys have expired
 *
 * Invariants:
 *   1. A packet goes either to the server, or from the server to an address that began a handshake.
 *   2. Until an address proves that it receives packets, it is sent fewer bytes than it has sent.
 *   3. A session never changes its address, because the relay cannot authenticate the new address.
 *   4. Unanswered initiations never displace a session.
 *
 *   failure                         result
 *   the server falls silent         another member may bind after RELAY_VPN_HOLD_S
 *   it is no longer trusted         its bind ends immediately
 *   its router changes its address  the next bind corrects the address, and sessions continue
 *   a device changes its address    its data is dropped, so it starts a new handshake after 15 s
 *   the relay restarts              the same
 *   strangers send initiations      their mac1 is wrong, so they use up no limit
 *   valid initiations flood it      each source is limited, and connected devices stay connected */

#include "lib/base/slice.h"
#include "wg/relay/relay.h"

#define RELAY_VPN_TAG UINT64_MAX

enum {
    RELAY_VPN_RENEW_S = 2,
    RELAY_VPN_HOLD_S = 3 * RELAY_VPN_RENEW_S,
    RELAY_VPN_PENDING_S = 5,          /* WireGuard's Rekey-Timeout */
    RELAY_VPN_SESSION_S = 190,        /* a little more than its Reject-After-Time */
    RELAY_VPN_SOURCES = 128,          /* source addresses share this many rate limits */
    RELAY_VPN_INITIATIONS_S = 5,      /* per second, for each of those limits */
    RELAY_VPN_INITIATIONS_BURST = 128 /* all devices may be behind one router */
};

/* Datagrams from one sender. Each has `segment` bytes, except that the last may be shorter. */
struct relay_datagrams {
    struct ppn_endpoint source;
    uint8_t own[16]; /* the relay's address that they were sent to */
    struct ppn_slice bytes;
    uint16_t segment;
};

/* Decides about the first datagram, and those after it that belong to the same session. *size is
 * their length. The addresses in *route are set when the verdict is FORWARD. */
enum relay_verdict relay_vpn_forward(struct relay *relay, struct ppn_instant now,
                                     const struct relay_datagrams *datagrams, size_t *size,
                                     struct relay_route *route);
