// SPDX-License-Identifier: ISC
#pragma once

/* The tasks that take a snapshot, remove one and revert to one. Their progress is stored in the
 * VM's own snapshot list (vm_snapshot_plan.h), so a task stores only its request, and repeats it
 * when resumed.
 *
 * A restore in place is a revert to a backup. It first fetches the backup into the VM's folder,
 * while the guest and its replication keep running. After a crash that step starts over. The
 * fetched files are deleted before the task ends. Restoring a recovery point differs only in that
 * first step, which fetches the differences from the VM's disk, and therefore stops the guest.
 *
 * A failed revert stores its failure before the guest may run. Otherwise a resumed task would
 * mistake the snapshot that it took before reverting for the VM's current state. */

#include "lib/model/vm.h"
#include "node/tasks/tasks.h"
#include "vm/host/operations/vm_snapshot.h"

/* One kind of task for each verb: take, remove and revert. Their context is the struct
 * node_flows. */
extern const struct node_task_kind node_snapshot_kinds[];
extern const struct node_task_kind node_restore_into_kind, node_restore_point_kind;

enum { NODE_SNAPSHOT_TEXT = 192 };

/* The returned step points into `text`. */
struct node_task_step node_snapshot_first_step(enum vm_snapshot_verb verb,
                                               const struct ppn_vm_info *vm, const char *name,
                                               uint32_t grace_seconds,
                                               char text[static NODE_SNAPSHOT_TEXT]);

struct node_task_step node_restore_into_first_step(const char *destination, const char *backup,
                                                   uint32_t grace_seconds);

struct node_task_step node_restore_point_first_step(const struct ppn_vm_info *vm, const char *point,
                                                    const struct ppn_node_id *target,
                                                    uint32_t grace_seconds);

/* Returns a snapshot as the API shows it, or NULL if memory runs out. */
json_t *node_snapshot_json(const struct vm_snapshot *snapshot);
