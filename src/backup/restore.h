// SPDX-License-Identifier: ISC
#pragma once

/* A restore is an import whose disk comes from a backup (clone/copy.h has its steps and
 * failures). So it makes a new VM, with an id, an address and keys of its own, and never touches an
 * existing one. It runs on a machine that may read the place. */

#include "backup/backup.h"
#include "clone/copy.h"

/* Before node_tasks_resume. */
void node_restore_register(struct node_backups *backups, struct node_copies *copies);

/* Fills in the order from the manifest of a backup. The VM keeps its config, but for its ports and
 * for what names a machine. */
void node_restore_order(const struct vm_manifest *manifest, const struct restic_place *place,
                        const char *backup, struct node_copy_order *order);
