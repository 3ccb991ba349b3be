// SPDX-License-Identifier: ISC
#pragma once

/* Produces the events that no service announces: a heartbeat, the progress of tasks, and changes of
 * the status, the problems, the alarms, the what-if summary and the paths. It finds them by polling,
 * and only while a client is watching. */

struct node_flows;
struct node_event_poller;

/* Call this after flows->events is open. Returns NULL if memory runs out. */
struct node_event_poller *node_event_poller_open(const struct node_flows *flows);
/* Call this before the peers and the tasks close. NULL is allowed. */
void node_event_poller_close(struct node_event_poller *poller);
