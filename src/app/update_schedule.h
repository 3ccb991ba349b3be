// SPDX-License-Identifier: ISC
#pragma once

/* Begins an update each night for those VMs of this node that ask for it.
 * It waits while another one runs here, and while its VM has a task or is backed up.
 * What is due follows from the VM's record, so a VM that moves is still updated once a night. */

struct node_flows;
struct node_updates;

/* NULL: out of memory. */
struct node_updates *node_updates_open(const struct node_flows *flows);
/* Call it before node_tasks_close. NULL is allowed. */
void node_updates_close(struct node_updates *updates);
