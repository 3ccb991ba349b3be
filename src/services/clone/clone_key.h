// SPDX-License-Identifier: ISC
#pragma once

/* The key for a clone, import, restore or restore test of an encrypted VM. The disk is copied as
 * ciphertext and keeps the original's key. The new VM's node must have that key before it copies
 * anything, both to write the new seed and to avoid receiving a disk that nobody can open. */

#include "lib/model/vm.h"
#include "node/pool/flows.h"

struct node_task;

/* Whether the VM is encrypted under a key other than this pool's. */
bool node_clone_key_is_foreign(const struct node_flows *flows, const struct ppn_vm_config *config);

/* Returns OK if the VM is unencrypted, or this node has the VM's key. That key is then sealed again
 * to the pool key, if there is one. BUSY means that the caller should try again. Any other error
 * names the command that fixes the problem. With `claims_internet`, the lock must first pass
 * vm_host_check_online_lock. */
enum ppn_error node_clone_key_need(const struct node_flows *flows, struct ppn_vm_config *config,
                                   bool claims_internet, struct ppn_failure *failure) PPN_CHECK;

/* Checks without waiting that this member may create a VM here from an encrypted disk and its
 * sealed key, and that this node can expect to get the key. */
enum ppn_error node_clone_key_check(const struct node_flows *flows, const struct ppn_node_id *asker,
                                    const struct ppn_vm_config *config,
                                    struct ppn_failure *failure) PPN_CHECK;

/* Warns if the new VM is unencrypted although the pool encrypts by default, or if it will need the
 * recovery phrase to start. */
void node_clone_key_notes(struct node_task *task, const struct node_flows *flows,
                          const struct ppn_vm_config *config);
