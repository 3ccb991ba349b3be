// SPDX-License-Identifier: ISC
#pragma once

/* The time that decides when leases end. This node asks each member for its time now and then:
 * the PONG to a PING carries it. clocks.h finds out which clock is wrong. */

#include "lib/base/time.h"
#include "node/membership/clocks.h"
#include "pool/wire/peer.h"

struct node_link;
struct node_peers;
struct node_pool;
struct node_time;

/* NULL: out of memory. */
struct node_time *node_time_new(const struct node_pool *pool, struct node_peers *peers);
/* NULL is allowed. */
void node_time_free(struct node_time *time);

/* The time of this machine's clock. If that clock is wrong, the time of the other members. */
struct ppn_wall node_time_now(struct node_time *time);

/* A time from node_time_now of a member, which may be this one, by this machine's clock. It
 * is never made later, so that an age is rather too high than too low. */
int64_t node_time_local_ms(struct node_time *time, const struct ppn_node_id *id, int64_t unix_ms);

/* Asks a member for its time. */
void node_time_ask(struct node_time *time, const struct ppn_node_id *id);
/* The same, unless its clock, which has just shown `wall`, was and is in agreement with ours. */
void node_time_compare(struct node_time *time, const struct ppn_node_id *id, struct ppn_wall wall);
/* Handles PING and PONG frames. True: the sender's clock is further ahead than was known. */
bool node_time_frame(struct node_time *time, struct node_link *link,
                     const struct wire_peer_frame *frame);
/* Records the time in the join request of a machine whose lease has ended. The lease may only seem
 * to have ended, because this machine's clock is wrong. */
void node_time_knock(struct node_time *time, const struct ppn_node_id *id, struct ppn_wall wall);

/* Returns whether a clock is wrong, and updates the alarms. If it is this machine's, it asks
 * ppn-clock.service to set it. Call it every few seconds. */
bool node_time_check(struct node_time *time);
/* Clocks that are wrong, as node_clocks_off says. */
uint32_t node_time_off(const struct node_time *time,
                       struct node_clock_off off[static NODE_CLOCKS_OFF_MAX]);
