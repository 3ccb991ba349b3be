// SPDX-License-Identifier: ISC
#pragma once

/* What a backup may say about its VM. A restore signs the backup's config in the owner's name, long
 * after anybody knows where it came from. So the runner stores only what it would believe today. */

#include "node/vms/vm_owner.h"

/* A VM on a rented machine that no machine with `operate` stands for. Nothing starts it on the
 * owner's machines without a person. */
bool node_backup_is_foreign(const struct node_pool *pool, const struct node_vm *vm);

/* The VM's name. One that is addressed only by its id gets the end of that id appended, so that its
 * backups never stand in for those of another VM. */
void node_backup_name(const struct node_pool *pool, const struct node_vm *vm,
                      char name[static PPN_NAME_MAX + 1]);

/* Corrects `config`, which the machine of `vm` has sent. False: that machine is believed, and its
 * text is stored as it came, with the fields of a later version. */
bool node_backup_terms(const struct node_pool *pool, const struct node_vm *vm,
                       struct ppn_vm_config *config);
