// SPDX-License-Identifier: ISC
#pragma once

/* Keeps track of where the other members can be reached. It searches for a member that has stopped
 * answering (services/address/core/search.h), also on the LAN (services/address/lan.h), and regularly tests the ports
 * of each relay.
 *
 *   failure                              result
 *   a hint or a DNS answer is wrong      nobody there can answer a PING, so the search continues
 *   a DNS lookup fails                   the last result stays, and the lookup is repeated
 *   a member's name resolves slowly      other lookups continue, and some are reserved for relays
 *   this daemon restarts                 the settings, profiles and seeds restore the hints
 *   the member keeps its old profile     the lead stays, also for relaying; a problem says so
 *   one test loses its packets           nothing: a port must fail two tests in a row
 *   this machine's network blocks ports  nothing, if a trusted member reports that they are open */

#include "services/address/port_test.h"

struct node_addresses;

enum { NODE_ADDRESSES_MAX = 256 }; /* the most members that are tracked and pinged */

/* Returns NULL if memory runs out. */
struct node_addresses *node_addresses_open(const struct node_flows *flows);
/* Waits for running lookups. `addresses` may be NULL. */
void node_addresses_close(struct node_addresses *addresses);

/* Adds a hint about a member's address that is known only to this machine. */
void node_addresses_suggest(struct node_addresses *addresses, const struct ppn_node_id *member,
                            const struct ppn_endpoint *endpoint);
/* Returns the public endpoint that is in use for a member. Its port is 0 if the member has none. */
struct ppn_endpoint node_addresses_current(const struct node_addresses *addresses,
                                           const struct ppn_node_id *member);
/* Whether the member answers at that endpoint, but keeps advertising another one. */
bool node_addresses_outdated(const struct node_addresses *addresses,
                             const struct ppn_node_id *member);

/* Returns true if all of these hold: the member is silent, this machine's address has changed since
 * the two were last connected on the LAN, and no working relay could connect them. */
bool node_addresses_lost_on_lan(const struct node_addresses *addresses,
                                const struct ppn_node_id *member);

/* Records the result of a finished test. */
void node_addresses_tested(struct node_addresses *addresses, const struct port_test *test);
/* Returns the set of a relay's ports that are closed both for this machine and for every live,
 * trusted member that has tested them. */
uint32_t node_addresses_blocked(const struct node_addresses *addresses,
                                const struct ppn_node_id *relay);
