// SPDX-License-Identifier: ISC
#pragma once

/* Runs the ppn-relay process of this node, if the node has the right `relay` and advertises a
 * public address. Starts it again when it ends, and ends it when the right ends. The process is
 * told the members' tags and the keys of their packets to the relay. It gets no other secret. */

#include "lib/base/id.h"
#include "wg/bridge/control.h"
#include "wg/relay/relay.h"

struct node_pool;
struct node_relay;
struct wire_path_key;

/* The key of a member's packets to this node's relay. If the id is not a valid public key, the
 * result is random, so that nobody can use the relay as that member. */
void node_relay_key(const struct node_pool *pool, const struct ppn_node_id *id,
                    struct wire_path_key *key);

/* NULL: out of memory. Nothing is relayed before node_relay_start, nor after node_relay_shut. */
struct node_relay *node_relay_new(struct node_pool *pool);
/* There is a mesh now. The relay runs whenever this node may relay. */
void node_relay_start(struct node_relay *relay);
void node_relay_shut(struct node_relay *relay);
/* NULL is allowed. */
void node_relay_free(struct node_relay *relay);

/* The members changed. The relay forgets revoked members before it does anything else. */
void node_relay_members(struct node_relay *relay);

/* The relay's ppn-bridge accepts connections of user `proxy` at `socket`. The text is copied.
 * NULL: the bridge listens on its own port. */
void node_relay_behind(struct node_relay *relay, const char *socket, uint32_t proxy);

/* The port to announce. 0: no relay runs here. */
uint16_t node_relay_port(const struct node_relay *relay);

/* The TCP port for nodes whose network blocks UDP. 0: none. */
uint16_t node_relay_tcp_port(const struct node_relay *relay);
/* The counters of the bridge behind that port. NULL: it does not run. */
const struct bridge_report *node_relay_tcp(const struct node_relay *relay);

/* False: no relay runs here. */
bool node_relay_stats(const struct node_relay *relay, struct relay_stats *stats);
/* A member's traffic through this relay. False: no relay runs here, or there is no such member. */
bool node_relay_use(const struct node_relay *relay, const struct ppn_node_id *id,
                    struct relay_count *forwarded, struct relay_count *over_rate);
