// SPDX-License-Identifier: ISC
#pragma once

/* No two VMs outside the trash have the same hardware id (ppn_vm_hardware_id), because they would
 * have the same MAC address on the LAN. A VM whose machine is off keeps its id until it is declared
 * lost. */

#include "lib/model/vm.h"

struct node_flows;

/* Whether a VM other than `vm` has this hardware id. */
bool node_hardware_id_taken(const struct node_flows *flows, const struct ppn_request_id *hardware,
                            const struct ppn_request_id *vm);

/* Call this before a VM of this node leaves the trash. If its hardware id has passed to another VM,
 * it gets a spare id. A VM with the spare id gets its original id back once that id is free. A
 * chosen MAC address is dropped if another VM now has it. */
void node_hardware_id_untrash(const struct node_flows *flows, const struct ppn_vm_info *info);
