// SPDX-License-Identifier: ISC
#pragma once

/* Identifies this machine's network by its router's MAC and IP addresses. They are kept only in
 * memory; otherwise a thief could read them from the disk and present them from anywhere. */

#include "lib/base/id.h"
#include "lib/os/os_net.h"

struct node_router {
    struct os_net_route route; /* as of the last poll */
};

/* Identifies the router with these addresses for the pool `network`. */
struct ppn_hash node_router_hash(const struct ppn_hash *network, const uint8_t gateway[static 16],
                                 const uint8_t mac[static 6]);

/* *hash is zero while there is no router, or it has not answered. Returns true if the default route
 * has changed since the last call, or its cable or Wi-Fi was disconnected. */
bool node_router_poll(struct node_router *router, const struct ppn_hash *network,
                      struct ppn_hash *hash);
