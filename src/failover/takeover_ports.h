// SPDX-License-Identifier: ISC
#pragma once

/* The published ports and domains of a VM that is taken over. Those at which the dead machine
 * answered come to this one, where they are free. Those that it signed are signed again, so that
 * they outlast its revocation. */

#include "base/vm.h"
#include "node/pool/flows.h"

struct node_task;

/* Changes the publications in *config, and tells people by notes of the task. */
void node_takeover_ports(const struct node_flows *flows, const struct ppn_node_id *dead,
                         struct ppn_vm_config *config, struct node_task *task);
/* For a VM that only passes through this machine, whose addresses must get none of its ports. */
void node_takeover_ports_wait(const struct node_flows *flows, const struct ppn_node_id *dead,
                              const struct ppn_vm_config *config, struct node_task *task);

enum { NODE_TAKEOVER_LABEL = PPN_DOMAIN_MAX + 32 };

/* "TCP port 80" or "domain example.org". */
void node_takeover_port_label(const struct ppn_publication *publication,
                              char label[static NODE_TAKEOVER_LABEL]);
