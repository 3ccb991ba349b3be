// SPDX-License-Identifier: ISC
#pragma once

/* While somebody here watches all events, this node reads GET /v1/events/own of each member, and
 * passes its tasks, history and changes of paths on. A member speaks only for itself, and at most
 * one window of bytes (wire/peer.h) for each tick. */

struct node_flows;
struct node_member_events;

enum { NODE_MEMBER_EVENTS_MAX = 256 /* members; the tasks of more are not live */ };

/* It reads nothing before the first tick. NULL: out of memory. */
struct node_member_events *node_member_events_open(const struct node_flows *flows);
/* NULL is allowed. */
void node_member_events_close(struct node_member_events *all);

/* Once a second: connects to new and returned members, and lets the others go on. */
void node_member_events_tick(struct node_member_events *all);
