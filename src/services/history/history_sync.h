// SPDX-License-Identifier: ISC
#pragma once

/* Records in the history when the replica of a VM on this node gets in sync, and when it falls out
 * of sync. */

#include "lib/model/vm.h"

struct node_flows;

/* Call it when the VM's protection has changed from `before`. */
void node_history_sync(const struct node_flows *flows, const struct ppn_vm_info *vm,
                       const struct ppn_protection_status *before);
