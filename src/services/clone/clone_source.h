// SPDX-License-Identifier: ISC
#pragma once

/* Reads a running or stopped VM for a clone or an export, in three steps: take a snapshot, copy it
 * into a standalone image or only measure that, and remove the snapshot if it was temporary. The VM
 * may stop and start meanwhile. After a crash each step may be repeated. */

#include "node/pool/flows.h"
#include "node/tasks/tasks.h"
#include "services/clone/clone_exports.h"

struct node_clone_source;

typedef void node_clone_source_fn(void *context, const struct ppn_failure *failure);

/* Holds the task's VM. `snapshot` must stay valid, and "" means a temporary snapshot. `done` is
 * called once after each of the calls below, possibly from inside the call, and may close the
 * source. */
enum ppn_error node_clone_source_open(const struct node_flows *flows, struct node_task *task,
                                      const char *snapshot, node_clone_source_fn *done,
                                      void *context, struct node_clone_source **source,
                                      struct ppn_failure *failure) PPN_CHECK;
/* May be called at any time; `done` is not called afterwards. NULL is allowed. */
void node_clone_source_close(struct node_clone_source *source);

void node_clone_source_snapshot(struct node_clone_source *source);
/* Writes the disk and the firmware state files into this folder, durably. */
void node_clone_source_copy(struct node_clone_source *source, const char *directory);
/* For an export: writes the disk's map in place of the disk. It sets *snapshot, and on success the
 * disk's size and checksum in *manifest, which must stay valid. */
void node_clone_source_measure(struct node_clone_source *source, const char *directory,
                               struct vm_manifest *manifest, struct ppn_request_id *snapshot);
/* Removes the temporary snapshot. It never fails: a snapshot that stays is named in a note. */
void node_clone_source_tidy(struct node_clone_source *source);
/* Causes `done` to be called soon, with or without a failure. */
void node_clone_source_cancel(struct node_clone_source *source);
