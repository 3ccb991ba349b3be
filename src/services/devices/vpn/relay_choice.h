// SPDX-License-Identifier: ISC
#pragma once

/* Decides which relay carries the VPN, where devices find it, and which members can serve through
 * it. The relay's side is in wg/relay/relay_vpn.h, and the server's in server_bind.h. */

#include "services/devices/vpn/settings.h"

enum { VPN_ENDPOINT_TEXT = OS_HOST_MAX + 8 };

struct vpn_relay_endpoints {
    struct ppn_node_id node;
    char host[OS_HOST_MAX + 1]; /* the DNS name that the relay advertises, or "" */
    uint32_t count;
    struct ppn_endpoint list[PPN_ENDPOINTS_MAX]; /* IPv4 first, because every device can reach it */
};

/* Finds a relay's current endpoints. Fails with CONFLICT if the relay cannot carry the VPN.
 * `failure` may be NULL. */
enum ppn_error vpn_relay_locate(const struct node_pool *pool, const struct ppn_node_id *relay,
                                struct vpn_relay_endpoints *endpoints,
                                struct ppn_failure *failure) PPN_CHECK;

/* Makes new devices use this member as their relay. Fails like vpn_relay_locate, and also for a
 * member in the office. */
enum ppn_error vpn_relay_choose(const struct node_pool *pool, const struct ppn_node_id *relay,
                                struct vpn_config *config, struct ppn_failure *failure) PPN_CHECK;
/* Whether vpn_relay_choose would succeed. */
bool vpn_relay_is_eligible(const struct node_pool *pool, const struct vpn_config *config,
                           const struct ppn_node_id *relay);

/* Whether the member could be the server, according to its latest profile. */
bool vpn_can_serve(const struct node_flows *flows, const struct vpn_config *config,
                   const struct ppn_node_id *member);
/* A member has this private setting while it is `proven` (see struct vpn_candidate). */
#define VPN_PROVEN_PREFIX "vpn/proven/"
enum { VPN_PROVEN_SETTING = sizeof(VPN_PROVEN_PREFIX) + 2 * (size_t)PPN_ID_SIZE };
void vpn_proven_setting(const struct ppn_node_id *member, char name[static VPN_PROVEN_SETTING]);
/* Whether this member should bind at the relay now. */
bool vpn_relay_should_bind(const struct node_flows *flows, const struct vpn_config *config);

/* The HOST:PORT for new devices, with or without a relay. */
void vpn_endpoint_text(const struct node_pool *pool, const struct vpn_config *config,
                       char text[static VPN_ENDPOINT_TEXT]);
/* Whether devices were given an address that the relay no longer has, and no device has connected
 * to the new address. */
bool vpn_relay_has_moved(const struct node_flows *flows, const struct vpn_config *config);
