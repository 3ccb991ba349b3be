// SPDX-License-Identifier: ISC
#pragma once

/* The events that no flow announces: a heartbeat, the progress of tasks, and changes of the status,
 * of the what-if sentence and of paths. It finds them by looking again, and only while somebody
 * watches all events. */

struct node_flows;
struct node_pulse;

/* After flows->events. NULL: out of memory. */
struct node_pulse *node_pulse_open(const struct node_flows *flows);
/* Before the peers and the tasks close. NULL is allowed. */
void node_pulse_close(struct node_pulse *pulse);
