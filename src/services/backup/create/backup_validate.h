// SPDX-License-Identifier: ISC
#pragma once

/* Validates the VM config that goes into a backup. A restore signs that config in the owner's name,
 * when it is no longer possible to tell where it came from. The machine that runs the backup
 * therefore stores only what it would accept today. */

#include "node/pool/flows.h"
#include "node/vms/vm_owner.h"

/* Whether the VM is on a rented machine and no machine with `operate` has signed for it. Such a VM
 * never starts on the owner's machines unless a user asks for that. */
bool node_backup_is_foreign(const struct node_pool *pool, const struct node_vm *vm);

/* The name under which the VM is backed up. An untrusted VM, addressed only by its id, gets the end
 * of that id appended, so that its backups cannot be mistaken for those of another VM. */
void node_backup_name(const struct node_pool *pool, const struct node_vm *vm,
                      char name[static PPN_NAME_MAX + 1]);

/* Corrects `config`, which the VM's machine sent. Returns false if that machine is trusted: its
 * JSON is then stored unchanged, including the fields of a later version. */
bool node_backup_validate_config(const struct node_flows *flows, const struct node_vm *vm,
                                 struct ppn_vm_config *config);
