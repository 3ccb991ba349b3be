// SPDX-License-Identifier: ISC
#pragma once

/* The clone tasks: clone, export, import and restore. The first two run on the source VM's node, the
 * others on the new VM's. A new VM has its task's id, and is built as an arrival (vm/arrival/vm_arrival.h).
 *
 *   clone    snapshot -> copy -> tidy -> take -> accept -> start
 *   export   snapshot -> sum; it then waits to be fetched from its snapshot (clone_exports.h)
 *   import   receive -> check -> take -> accept -> start
 *            for a raw disk, without `check` (clone_disk.h)
 *   restore  fetch -> take -> accept -> start
 *   any      a failure or a cancellation before `accept` -> undo
 *
 * Invariants: the source is only read, and may keep running. Each step can be repeated, and its
 * results are durable before the next step is stored. A new VM is not listed before `accept`, and
 * is complete from then on. A task that ends leaves no snapshot and no files, except those of a
 * finished export.
 *
 *   what fails                       then
 *   the daemon or the power          the step is repeated; `receive` and `fetch` resume
 *   the link to the client           `receive` waits, and fails after NODE_SPOOL_IDLE_S
 *   the disk is nearly full          undo; the new files are deleted first, to free space
 *   the source has a bad sector      it is repaired, and the step starts over; else undo
 *   a file is damaged or unsafe      undo, before any QEMU has seen it
 *   nobody releases the VM's key     undo, before a byte is copied (clone_key.h)
 *   another VM got the name          undo; likewise if it got the hardware id
 *   the new VM cannot start          it stays, and the task says why it does not run */

#include "node/tasks/tasks.h"
#include "services/clone/clone_exports.h"
#include "services/clone/clone_order.h"

struct node_clones;
struct node_name_claims;

/* Registers the kinds of task. Returns NULL if memory runs out. */
struct node_clones *node_clones_open(const struct node_flows *flows,
                                     struct node_name_claims *names);
/* Call it after node_tasks_close. NULL is allowed. */
void node_clones_close(struct node_clones *clones);

/* The step `fetch`, which src/services/backup implements. `done` is called once, from the loop. */
struct node_clone_fetch {
    const struct node_clone_order *order;
    const char *folder;
    void *context;
    void (*done)(void *context, const struct ppn_failure *failure);
    struct node_task *task;
    /* Called instead of `done` if the disk has gaps. `damage` is added to the task's result. */
    void (*done_with_gaps)(void *context, json_t *damage);
};
struct node_clone_fetcher {
    void *context;
    /* Returns a handle for `cancel`, valid until `done`, or NULL after a failure. */
    void *(*begin)(void *context, const struct node_clone_fetch *fetch,
                   struct ppn_failure *failure);
    void (*cancel)(void *job);
};
/* Sets the implementation of `fetch`. Call it before node_tasks_resume. */
void node_clones_fetch_by(struct node_clones *clones, const struct node_clone_fetcher *fetcher);

struct node_exports *node_clones_exports(struct node_clones *clones);

/* Fills in the kind and the first step of a task. */
void node_clone_describe(enum node_clone_kind kind, const struct node_clone_order *order,
                         struct node_task_request *request);
/* Whether a restore that runs here will give this hardware id to its VM. */
bool node_clones_reserve(const struct node_clones *clones,
                         const struct ppn_request_id *hardware_id);
/* Whether this member has a clone task running here, or an export that waits to be downloaded. */
bool node_clones_busy_for(const struct node_clones *clones, const struct ppn_node_id *member);
/* Returns the spool of this task's files, or NULL. *soon is set if the task is about to open a
 * spool. */
struct node_spool *node_clones_spool(const struct node_clones *clones,
                                     const struct ppn_request_id *task, bool *soon);
