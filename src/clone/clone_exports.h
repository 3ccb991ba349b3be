// SPDX-License-Identifier: ISC
#pragma once

/* The files of exports, in STATE/exports/TASK. While the task runs, it owns them. Afterwards they
 * wait there until the asker removes them or has fetched nothing for NODE_SPOOL_IDLE_S. */

#include "clone/clone_spool.h"
#include "node/pool/flows.h"
#include "os/os_file.h"

/* The caller embeds this struct, and sets `flows`. */
struct node_exports {
    const struct node_flows *flows;
    struct node_export *first;
};

/* After a start: offers the finished exports again, and deletes files that belong to no task. */
void node_exports_restore(struct node_exports *exports);
void node_exports_close(struct node_exports *exports);

void node_export_path(const struct node_exports *exports, const struct ppn_request_id *task,
                      char path[static OS_PATH_MAX]);
enum ppn_error node_export_make(const struct node_exports *exports,
                                const struct ppn_request_id *task,
                                struct ppn_failure *failure) PPN_CHECK;
/* False: out of memory. */
bool node_export_offer(struct node_exports *exports, const struct ppn_request_id *task,
                       const struct ppn_node_id *asker, const struct vm_manifest *manifest);
/* Deletes the files, whether they are offered or not. */
void node_export_remove(struct node_exports *exports, const struct ppn_request_id *task);

/* Returns NULL if that task has no export waiting. */
struct node_spool *node_export_spool(const struct node_exports *exports,
                                     const struct ppn_request_id *task);
bool node_exports_wait_for(const struct node_exports *exports, const struct ppn_node_id *asker);
