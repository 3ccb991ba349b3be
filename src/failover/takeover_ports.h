// SPDX-License-Identifier: ISC
#pragma once

/* The published ports and domains of a VM that is taken over. Those at which the dead machine
 * answered come to this one, where they are free. Those that it signed are signed again, so that
 * they outlast its revocation. */

#include "base/vm.h"
#include "node/pool/flows.h"

struct node_task;

/* Changes the publications in *config, and reports each change in a note of the task. */
void node_takeover_ports(const struct node_flows *flows, const struct ppn_node_id *dead,
                         struct ppn_vm_config *config, struct node_task *task);
/* Only adds notes. It is for a VM that passes through this machine, which must get no ports. */
void node_takeover_ports_wait(const struct node_flows *flows, const struct ppn_node_id *dead,
                              const struct ppn_vm_config *config, struct node_task *task);

enum { NODE_TAKEOVER_LABEL = PPN_DOMAIN_MAX + 32 };

/* Writes "TCP port 80" or "domain example.org". */
void node_takeover_port_label(const struct ppn_publication *publication,
                              char label[static NODE_TAKEOVER_LABEL]);
