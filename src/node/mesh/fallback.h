// SPDX-License-Identifier: ISC
#pragma once

/* Uses relays over TCP if the network blocks UDP. wg/bridge/fallback.h decides when, and which
 * relays; this file runs a ppn-bridge for each. paths.c reports the relays' UDP answers, and
 * gets the endpoints on this machine's loopback that lead through the bridges. */

#include <stdbool.h>
#include <stdint.h>

#include "lib/model/facts.h"
#include "lib/base/id.h"
#include "wg/bridge/fallback.h"

struct node_pool;
struct node_fallback;

struct node_fallback_config {
    void *context;
    /* Send a ping to this relay by UDP. */
    void (*ask)(void *context, const struct fallback_request *request);
    /* The bridges changed. udp_works: UDP works again. */
    void (*changed)(void *context, bool udp_works);
};

/* NULL: out of memory. The functions below do nothing for NULL. */
struct node_fallback *node_fallback_open(const struct node_pool *pool,
                                         const struct node_fallback_config *config);
void node_fallback_close(struct node_fallback *fallback);

/* The members or their rights changed. */
void node_fallback_members(struct node_fallback *fallback);
/* For all events but TICK and RELAYS. */
void node_fallback_tell(struct node_fallback *fallback, const struct fallback_event *event);

struct node_fallback_bridge {
    struct ppn_node_id relay;
    struct ppn_endpoint port;      /* on the loopback: leads to the relay's own port */
    struct ppn_endpoint wireguard; /* on the loopback: leads to the WireGuard of its node */
    struct ppn_endpoint tcp;       /* the relay's end of the TCP connection */
};

/* The bridges that are up; none while UDP works. */
uint32_t node_fallback_bridges(const struct node_fallback *fallback,
                               struct node_fallback_bridge bridges[static FALLBACK_BRIDGES_MAX]);
