// SPDX-License-Identifier: ISC
#pragma once

/* Produces the events that no service announces: a heartbeat, the progress of tasks, and changes of
 * the status, of the what-if summary and of paths. It finds them by polling, and only while a
 * client is watching. */

struct node_flows;
struct node_pulse;

/* Call this after flows->events is open. NULL: out of memory. */
struct node_pulse *node_pulse_open(const struct node_flows *flows);
/* Before the peers and the tasks close. NULL is allowed. */
void node_pulse_close(struct node_pulse *pulse);
