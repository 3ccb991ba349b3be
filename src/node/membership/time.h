// SPDX-License-Identifier: ISC
#pragma once

/* The time that decides when leases end. This node asks each member for its time now and then:
 * the PONG to a PING carries it. clocks.h finds out which clock is wrong. */

#include "base/time.h"
#include "node/membership/clocks.h"
#include "wire/peer.h"

struct node_link;
struct node_peers;
struct node_pool;
struct node_time;

/* NULL: out of memory. */
struct node_time *node_time_new(const struct node_pool *pool, struct node_peers *peers);
/* NULL is allowed. */
void node_time_free(struct node_time *time);

/* This machine's clock, or that of the other members when it is this one that is wrong. */
struct ppn_wall node_time_now(struct node_time *time);

/* Asks a member what its clock shows. */
void node_time_ask(struct node_time *time, const struct ppn_node_id *id);
/* PING and PONG. */
void node_time_frame(struct node_time *time, struct node_link *link,
                     const struct wire_peer_frame *frame);
/* A machine whose lease ended by the clock here says this time while it asks to come back: that
 * clock may be why. */
void node_time_knock(struct node_time *time, const struct ppn_node_id *id, struct ppn_wall wall);

/* Whether a clock is wrong; people are told when that changes. To be called every few seconds. */
bool node_time_check(struct node_time *time);
/* Clocks that are wrong, as node_clocks_off says. */
uint32_t node_time_off(const struct node_time *time,
                       struct node_clock_off off[static NODE_CLOCKS_OFF_MAX]);
