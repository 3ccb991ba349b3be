// SPDX-License-Identifier: ISC
#pragma once

/* What tells this machine's network from others: the address of its router on the wire, and its IP
 * address. They are kept only in memory, or a thief could show them from anywhere. */

#include <stdbool.h>

#include "base/id.h"
#include "os/os_net.h"

struct node_router {
    struct os_net_route route; /* at the last look */
};

/* *hash is zero while there is no router, or it has not answered. True: the default route has
 * changed since the last look, or its cable or Wi-Fi was gone. */
bool node_router_look(struct node_router *router, const struct ppn_hash *network,
                      struct ppn_hash *hash);
