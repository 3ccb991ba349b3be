// SPDX-License-Identifier: ISC
#pragma once

/* While a local client watches all events, this node subscribes to GET /v1/events/own of each
 * member, and forwards its task, history and path events. A member can report only about itself,
 * and can send at most one flow-control window (pool/wire/peer.h) per tick. */

struct node_flows;
struct node_member_events;

enum { NODE_MEMBER_EVENTS_MAX = 256 /* further members send no live events */ };

/* It reads nothing before the first tick. Returns NULL if memory runs out. */
struct node_member_events *node_member_events_open(const struct node_flows *flows);
/* NULL is allowed. */
void node_member_events_close(struct node_member_events *all);

/* Call this once a second. It connects to members that are new or have come back, and reopens the
 * flow-control windows. */
void node_member_events_tick(struct node_member_events *all);
