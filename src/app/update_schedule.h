// SPDX-License-Identifier: ISC
#pragma once

/* Begins the updates of this node's VMs: on request, and each night for those that ask for it.
 * A nightly update waits while another one runs here, and while its VM has a task or is backed up.
 * What is due follows from the VM's record, so a VM that moves is still updated once a night. */

struct node_flows;
struct node_updates;

/* NULL: out of memory. */
struct node_updates *node_updates_open(const struct node_flows *flows);
/* Call it before node_tasks_close. NULL is allowed. */
void node_updates_close(struct node_updates *updates);
