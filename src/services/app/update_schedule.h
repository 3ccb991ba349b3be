// SPDX-License-Identifier: ISC
#pragma once

/* Starts an update each night for the VMs of this node that have nightly updates turned on. An
 * update waits while another one is running here, and while its VM has a task or is being backed
 * up. The VM's record determines whether an update is due, so a VM that moves is still updated once
 * a night. */

struct node_flows;
struct node_updates;

/* Returns NULL if memory runs out. */
struct node_updates *node_updates_open(const struct node_flows *flows);
/* Call it before node_tasks_close. NULL is allowed. */
void node_updates_close(struct node_updates *updates);
