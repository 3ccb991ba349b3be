// SPDX-License-Identifier: ISC
#pragma once

/* A restore is an import whose disk comes from a backup (services/clone/clone.h has its steps and failures).
 * It makes a new VM, with its own id, address and keys, and never touches an existing one. It runs
 * on a machine that may read the repository. */

#include "services/backup/create/backup.h"
#include "services/clone/clone.h"

/* Call it before node_tasks_resume. */
void node_restore_register(struct node_backups *backups, struct node_clones *clones);

/* Fills in the order from the manifest of a backup. The VM keeps its config, except for its
 * published ports and the settings that name a machine. */
void node_restore_order(const struct vm_manifest *manifest, const struct restic_repository *repo,
                        const char *backup, struct node_clone_order *order);

/* Gives the new VM the hardware id of its original, unless some VM still has it. */
void node_restore_inherit(const struct node_flows *flows, const struct ppn_request_id *hardware_id,
                          struct node_clone_order *order);
