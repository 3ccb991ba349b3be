// SPDX-License-Identifier: ISC
#pragma once

/* The key of a clone, an import, a restore or a proof. Their disks are copied as ciphertext, and keep
 * their original's key. The new VM's node needs that key before it takes a byte: for the new seed,
 * and so that no disk arrives which nobody can open. */

#include "base/vm.h"
#include "node/pool/flows.h"

struct node_task;

/* Whether the VM is encrypted, and not under the key of this pool. */
bool node_copy_key_is_foreign(const struct node_flows *flows, const struct ppn_vm_config *config);

/* OK: the VM is plain, or this node has its key; the lock is then that of this pool's key, if there
 * is one. BUSY: call again. Any other error names the command that helps. */
enum ppn_error node_copy_key_need(const struct node_flows *flows, struct ppn_vm_config *config,
                                  struct ppn_failure *failure) PPN_CHECK;

/* Whether this member may make a VM here from a disk and a lock that it brings or names, and whether
 * the key can be expected. It does not wait. */
enum ppn_error node_copy_key_check(const struct node_flows *flows, const struct ppn_node_id *asker,
                                   const struct ppn_vm_config *config,
                                   struct ppn_failure *failure) PPN_CHECK;

/* Tells the asker if the new VM is plain against the pool's default, or needs a paper at each start. */
void node_copy_key_notes(struct node_task *task, const struct node_flows *flows,
                         const struct ppn_vm_config *config);
