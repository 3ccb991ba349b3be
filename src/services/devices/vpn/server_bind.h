// SPDX-License-Identifier: ISC
#pragma once

/* Keeps the VPN's server bound at the relay. The requests leave from WireGuard's own port, so they
 * also keep every NAT on the way open, and the devices' packets reach WireGuard directly. */

#include "pool/wire/path.h"
#include "services/devices/vpn/relay_choice.h"

/* The owner embeds it. The fields are private. */
struct vpn_bind {
    const struct node_flows *flows;
    struct os_raw_udp *socket; /* NULL while stopped */
    struct os_timer renew;
    struct vpn_relay_endpoints relay;
    uint32_t endpoint; /* counts up while the relay is silent, to try each of its endpoints */
    struct wire_path_key key;
    uint8_t mac1_key[WIRE_PATH_KEY_SIZE];
    uint64_t counter;
    uint64_t nonce; /* shared by all unanswered requests, so that a late answer still counts */
    uint32_t unanswered;
    bool granted;
    bool answered; /* since it started, or since the relay was last silent for too long */
    os_fn *changed;
    void *context;
};

/* `changed` is called when the relay begins or ceases to answer. */
void vpn_bind_init(struct vpn_bind *bind, const struct node_flows *flows, os_fn *changed,
                   void *context);
/* Starts binding, or follows a change of the relay. */
enum ppn_error vpn_bind_keep(struct vpn_bind *bind, const struct vpn_relay_endpoints *relay,
                             const struct vpn_config *vpn, struct ppn_failure *failure) PPN_CHECK;
void vpn_bind_stop(struct vpn_bind *bind);

/* Whether the relay last said that it sends the devices' packets here. */
bool vpn_bind_is_granted(const struct vpn_bind *bind);
/* Whether the relay answers, even if it has granted the bind to another member. */
bool vpn_bind_is_answered(const struct vpn_bind *bind);
bool vpn_bind_is_unanswered(const struct vpn_bind *bind);
/* Whether packets from this endpoint came through the relay, even if the bind has since stopped. */
bool vpn_bind_is_relay(const struct vpn_bind *bind, const struct ppn_endpoint *endpoint);
