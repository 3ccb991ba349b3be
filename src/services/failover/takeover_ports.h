// SPDX-License-Identifier: ISC
#pragma once

/* Handles the published ports and domains of a VM that is taken over. Those that the dead machine
 * served move to this machine, if they are free here. Those that the dead machine signed are signed
 * again, so that they survive its revocation. */

#include "lib/model/vm.h"
#include "node/pool/flows.h"

struct node_task;

/* Changes the publications in *config, and reports each change in a note of the task. */
void node_takeover_ports(const struct node_flows *flows, const struct ppn_node_id *dead,
                         struct ppn_vm_config *config, struct node_task *task);
/* Only adds the notes. Use it for a VM that passes through this machine, because no ports may be
 * opened here for that VM. */
void node_takeover_ports_wait(const struct node_flows *flows, const struct ppn_node_id *dead,
                              const struct ppn_vm_config *config, struct node_task *task);

enum { NODE_TAKEOVER_LABEL = PPN_DOMAIN_MAX + 32 };

/* Writes "TCP port 80" or "domain example.org". */
void node_takeover_port_label(const struct ppn_publication *publication,
                              char label[static NODE_TAKEOVER_LABEL]);
