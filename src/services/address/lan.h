// SPDX-License-Identifier: ISC
#pragma once

/* Sends and receives the beacons of LAN discovery (services/address/core/discovery.h).
 *
 * A member is *missing* if it has no proven path and no other member reports it alive. While
 * another member still reaches it, gossip delivers its new addresses. Rented machines neither
 * search nor are searched for, because they share their networks with strangers, and have public
 * addresses. */

#include "node/mesh/mesh.h"
#include "node/pool/flows.h"
#include "services/address/core/discovery.h"

/* The caller sets the first three fields, and zeroes the rest. */
struct address_lan {
    const struct node_flows *flows;
    void *context;
    /* The member has just answered at this endpoint. */
    void (*found)(void *context, const struct ppn_node_id *member, const struct ppn_endpoint *at);

    struct node_mesh_listener listener;
    struct discovery discovery;
};

void address_lan_start(struct address_lan *lan);
void address_lan_stop(struct address_lan *lan);
/* Broadcasts if a round is due. Call it every few seconds. */
void address_lan_tick(struct address_lan *lan);
