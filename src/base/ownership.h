// SPDX-License-Identifier: ISC
#pragma once

/* Which node has a VM, and who says so. */

#include <stdint.h>

#include "base/id.h"

enum { PPN_ASSIGNMENT_SIGNATURE = 64 };

/* The owner of a VM is the member that asked for it. The owner signs the VM's id, name and group,
 * and the node that is to run it. So no other node can claim the VM (node/vms/assignment.h). */
struct ppn_vm_assignment {
    struct ppn_node_id owner; /* zero: nobody signed yet */
    uint32_t attempt;         /* if the owner asked two nodes, the higher number wins */
    uint8_t signature[PPN_ASSIGNMENT_SIGNATURE];
};

struct ppn_vm_ownership {
    struct ppn_vm_assignment assignment;
};
