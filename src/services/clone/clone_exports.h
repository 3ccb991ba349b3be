// SPDX-License-Identifier: ISC
#pragma once

/* The exports of this node. An export's disk is read from a snapshot while it is sent
 * (vm/host/damage/vm_flatten.h), so STATE/exports/TASK contains only the disk's map and the firmware
 * state. The task owns these files while it runs. Afterwards the export waits, without holding the
 * VM, until the client removes it or has fetched nothing for NODE_SPOOL_IDLE_S.
 *
 *   waits --> tidies: the map is deleted, and a temporary snapshot is removed as soon as no task
 *             holds the VM --> the folder is deleted
 *
 *   what happens to the VM           then
 *   another task, a stop, a start    the export continues
 *   it is removed, or moves away     the export continues, until this daemon exits
 *   it is encrypted                  the export fails at its end, and is dropped; likewise if it
 *                                    reads a named snapshot, and that is removed */

#include "lib/os/os_file.h"
#include "node/pool/flows.h"
#include "services/clone/clone_spool.h"

#define NODE_EXPORT_MAP "map"

struct api_request;
struct node_task;

/* The caller embeds this struct. */
struct node_exports {
    const struct node_flows *flows;
    struct node_export *first;
    struct os_timer restore;
};

/* Later, from the loop, this offers the finished exports again, and deletes files that belong to no
 * task. */
void node_exports_open(struct node_exports *exports, const struct node_flows *flows);
void node_exports_close(struct node_exports *exports);

void node_export_path(const struct node_exports *exports, const struct ppn_request_id *task,
                      char path[static OS_PATH_MAX]);
enum ppn_error node_export_make(const struct node_exports *exports,
                                const struct ppn_request_id *task,
                                struct ppn_failure *failure) PPN_CHECK;
/* `result` is the task's result, which contains "manifest" and "snapshot_id". */
enum ppn_error node_export_offer(struct node_exports *exports, const struct node_task *task,
                                 const json_t *result, struct ppn_failure *failure) PPN_CHECK;
/* Deletes the files, whether they are offered or not. `request` may be NULL. It is answered once the
 * export no longer holds the VM, so that the next command is not refused. */
void node_export_remove(struct node_exports *exports, const struct ppn_request_id *task,
                        struct api_request *request);

/* Returns NULL if that task has no export waiting. */
struct node_spool *node_export_spool(const struct node_exports *exports,
                                     const struct ppn_request_id *task);
bool node_exports_wait_for(const struct node_exports *exports, const struct ppn_node_id *asker);
