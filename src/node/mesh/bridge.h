// SPDX-License-Identifier: ISC
#pragma once

/* Runs one ppn-bridge process, and starts it again when it ends. Beside this node's relay it serves
 * other nodes over TCP. On a node that reaches no relay by UDP, fallback.c runs one for each relay.
 * The process gets no keys. */

#include <stdbool.h>
#include <stdint.h>

#include "lib/model/facts.h"
#include "node/pool/options.h"
#include "vm/host/vm_host.h"
#include "wg/bridge/control.h"

enum { NODE_BRIDGE_UID = VM_UID_BASE - 2 }; /* only bridges run as this user */

struct node_pool;
struct node_bridge;

/* The bridge is up, or is no longer up. */
typedef void node_bridge_fn(void *context);

/* A proxy on this machine listens on the bridge's port. */
struct node_bridge_behind {
    char socket[NODE_PATH_MAX + 32]; /* the proxy forwards connections here; "": no proxy */
    uint32_t proxy;                  /* the proxy's user id */
};
/* Starts the bridge for this node's relay. `behind` must live longer than the bridge.
 * NULL: out of memory, or the bridge is switched off (--relay-tcp off). */
struct node_bridge *node_bridge_serve(const struct node_pool *pool,
                                      const struct node_bridge_behind *behind);

struct node_bridge_target {
    struct ppn_endpoint to; /* TCP */
    uint8_t index;          /* its local address is 127.83.0.(index + 1) */
    uint16_t relay_port;
};
/* NULL: out of memory. */
struct node_bridge *node_bridge_connect(const struct node_pool *pool,
                                        const struct node_bridge_target *target,
                                        node_bridge_fn *changed, void *context);

/* NULL is allowed. */
void node_bridge_close(struct node_bridge *bridge);

/* serve: its port is open. connect: the relay's bridge answers. NULL is allowed. */
bool node_bridge_up(const struct node_bridge *bridge);
/* The TCP port to announce; 0: none. NULL is allowed. */
uint16_t node_bridge_port(const struct node_bridge *bridge);
/* The last report; zero before the first. */
const struct bridge_report *node_bridge_report(const struct node_bridge *bridge);
/* The endpoint on this machine that leads to the relay's own port, or with `wireguard` to the
 * WireGuard port of its node. Only for connect, and only while it is up. */
struct ppn_endpoint node_bridge_local(const struct node_bridge *bridge, bool wireguard);
