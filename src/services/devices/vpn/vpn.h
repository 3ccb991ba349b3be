// SPDX-License-Identifier: ISC
#pragma once

/* The pool's VPN. A WireGuard client knows one key and one endpoint, so the trusted members share a
 * key, and a floating address in the office. The member where the tunnels end is the *server*. A
 * shared setting names it, and all members route the devices' addresses there.
 *
 * A trusted member in the office's network is in one of three states:
 *
 *   standby   -> candidate   the server is not alive, or is in another network. It asks by ARP for
 *                            the address, and takes it if nobody answers
 *   candidate -> server      a device has reached it, so it names itself in the setting
 *   any       -> standby     the setting names another member, which is alive in this network
 *
 * Devices can also come through a relay (relay_choice.h). The server binds there, and so do the candidates
 * while it is not alive. The relay grants one bind at a time, as ARP does for the address. If no
 * member in the office is alive, the trusted members in other networks are candidates too. A server
 * that has found no office PC stops binding while the relay answers a member that has found one.
 *
 * Invariants:
 *   1. Only trusted members have the key, and only they are accepted as the server.
 *   2. Only a member that devices reach becomes the server. The old server's silence is not enough.
 *   3. The interface has no peers until the firewall guards it.
 *
 *   failure                            result
 *   the server dies or stops           a candidate answers; a device handshakes again after it has
 *                                      sent for 15 s without a reply
 *   it returns                         it finds the address taken, and becomes a standby
 *   it is revoked                      it gives the address up once a member has refused it. The
 *                                      devices' addresses are in no member's block, and stay
 *   the mesh splits, but not the LAN   the server still answers ARP, and stays
 *   a laptop wakes in another network  it may take the address there, but no device connects
 *   both sides of a split have devices the later setting wins when they meet
 *   the relay restarts or moves        the server binds again within seconds
 *   a candidate's disk is full         it tries again with each packet of a device */

#include "lib/os/os_loop.h"
#include "services/devices/vpn/relay_choice.h"

struct node_flows;
struct node_vpn;

/* `moved` is called after the pool's vpn_server has changed. Returns NULL if memory runs out. */
struct node_vpn *node_vpn_open(const struct node_flows *flows, os_fn *moved, void *context);
/* Removes the interface. This function and the following ones accept NULL. */
void node_vpn_close(struct node_vpn *vpn);

/* Call this when the log, or the liveness or profile of a member has changed. */
void node_vpn_changed(struct node_vpn *vpn);
/* Call this when the mesh interface was created or removed. */
void node_vpn_mesh(struct node_vpn *vpn);

/* Explains why this machine could not serve the VPN. Returns NULL if there is no problem. */
const char *node_vpn_problem(const struct node_vpn *vpn);

struct node_vpn_relay_state {
    struct ppn_node_id relay;
    struct ppn_failure failure;       /* why devices cannot connect through the relay, or PPN_OK */
    char moved_to[VPN_ENDPOINT_TEXT]; /* the endpoint that devices must be given, or "" */
};
struct node_vpn_relay_state node_vpn_relay_state(const struct node_vpn *vpn);

/* Returns when the device last connected (last_seen.h), or 0 if that is unknown. */
int64_t node_vpn_last_seen_unix_ms(const struct node_vpn *vpn, const struct ppn_node_id *device);
