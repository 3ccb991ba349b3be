// SPDX-License-Identifier: ISC
#pragma once

/* Tells a VPN client's tunnel from the LAN. A tunnel is the same on every network, so its gateway
 * never identifies where this machine is. The code is in os_net_route.c.
 *
 * A client that replaces the default route leaves a host route to its server through the LAN's
 * router. os_net_lan_route returns that route instead. */

#include "lib/os/os_net.h"

/* Whether a tunnel has the IPv4 default route, and no route names the LAN's router. That happens if
 * the VPN's server is reached over IPv6, or has a private address. */
bool os_net_router_is_hidden();

/* The best IPv6 default route through an Ethernet or Wi-Fi interface, without its source address. */
struct os_net_route os_net_lan_route6();

/* Finds this machine's address in the LAN without the default route, on a connected cable or Wi-Fi.
 * It prefers IPv4, then an interface that has a route through a gateway, and then a cable. */
bool os_net_guess_lan_address(struct os_net_address *found);
bool os_net_has_carrier(const char *interface);

/* Whether packets to this address leave through an Ethernet or Wi-Fi interface. The address alone
 * does not show this, because a tunnel may use the same range as the LAN. */
bool os_net_reaches_without_tunnel(const uint8_t address[static 16]);
