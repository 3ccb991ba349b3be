// SPDX-License-Identifier: ISC
#pragma once

/* Remembers, across restarts, the address at which each member on the LAN last reached this
 * machine. As long as this machine keeps that address, the member can reach it even if the member's
 * own address changes. Once the address is gone, a silent member may be running but unable to find
 * this machine. */

#include "node/pool/flows.h"

enum { ADDRESS_NEIGHBOURS_MAX = 64 }; /* further neighbours are not remembered */

struct address_neighbour {
    struct ppn_node_id id;
    uint8_t own_address[16];
};

struct address_neighbours {
    uint32_t count;
    struct address_neighbour list[ADDRESS_NEIGHBOURS_MAX];
};

void address_neighbours_load(struct address_neighbours *neighbours, const struct node_pool *pool);
/* Reads the proven paths, and stores the result if it has changed. Call it every few seconds. */
void address_neighbours_update(struct address_neighbours *neighbours,
                               const struct node_flows *flows);

/* Whether the member was last reached on the LAN, from an address that this machine has lost. */
bool address_neighbours_outdated(const struct address_neighbours *neighbours,
                                 const struct node_pool *pool, const struct ppn_node_id *member);
