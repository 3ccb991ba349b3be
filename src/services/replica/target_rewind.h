// SPDX-License-Identifier: ISC
#pragma once

/* Protects a replica that is ahead of its VM's disk (vm/replica/core/replica_timeline.h). */

#include "services/replica/target.h"

/* Call it before carrying out any order of the VM's owner. If the replica is ahead, this starts to
 * pin its state, and refuses the order until that is done. */
enum ppn_error node_target_check_timeline(struct node_target *target,
                                          const struct replica_timeline *timeline,
                                          struct ppn_failure *failure) PPN_CHECK;

/* For a pinned entry of this machine's trash: names the recovery point that restores it in place. */
void node_target_describe_pin(const struct node_target *target, struct ppn_vm_info *entry);

/* Returns the total disk size of the pins whose sources do not have `operate`. They count towards
 * the quota of such sources. `vm` is NULL for the pins of all VMs. */
uint64_t node_limited_pin_bytes(const struct node_flows *flows, const struct ppn_request_id *vm);

/* Returns CONFLICT if a rented machine has a pin of this VM, because that machine would keep the
 * data forever after the VM became private or encrypted. `only_plain` ignores encrypted pins. */
enum ppn_error node_check_rented_pins(const struct node_flows *flows, const struct ppn_vm_info *vm,
                                      bool only_plain, struct ppn_failure *failure) PPN_CHECK;
