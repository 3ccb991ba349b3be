// SPDX-License-Identifier: ISC
#pragma once

/* Decides whether a VM of this node should have a lease now, and chooses its voters. */

#include "failover/core/owner.h"
#include "failover/lease_side.h"

#define NODE_LEASE_NESTED_TEXT                                                                     \
    "its machine is itself a VM: if that is paused, two copies may run for a moment afterwards"

bool node_lease_asked_for(const struct ppn_vm_info *info);
/* Returns the value for lease_owner_facts.wanted. If its id is 0, `note` says why. */
struct lease node_lease_choose(const struct node_lease_side *side, const struct ppn_vm_info *info,
                               const struct lease_owner *core,
                               char note[static PPN_PROTECTION_NOTE_MAX + 1]);
