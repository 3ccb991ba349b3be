// SPDX-License-Identifier: ISC
#pragma once

/* The signature of a VM's owner (struct ppn_vm_assignment): it names the owner, the group and the
 * node that is to run the VM. Members list their VMs themselves; a VM without a valid assignment is
 * ignored. So nobody can answer for a VM that another node runs, take its name, or say that it is
 * in another group. Pure. */

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/id.h"
#include "lib/model/vm.h"

struct node_assignment_about {
    const struct ppn_hash *network;
    const struct ppn_request_id *vm;
    const char *name;
    const char *group;
    const struct ppn_node_id *host; /* the node that runs it */
};

void node_assignment_sign(const struct node_assignment_about *about,
                          const struct ppn_node_id *owner, uint32_t attempt,
                          const uint8_t *secret_key, struct ppn_vm_assignment *assignment);
bool node_assignment_check(const struct node_assignment_about *about,
                           const struct ppn_vm_assignment *assignment);

/* Whether `member` asked for the VM. A VM without an owner is the node's own. */
bool node_assignment_is_of(const struct ppn_vm_ownership *ownership, const struct ppn_node_id *node,
                           const struct ppn_node_id *member);
