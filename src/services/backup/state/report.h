// SPDX-License-Identifier: ISC
#pragma once

/* The pool's record of backups and restore tests: the last event of each kind, for each VM and
 * repository. Each node writes its own events into shared settings, so all the owner's machines know
 * them even when the writer or the VM's node is dead. A logical counter orders them, never a clock.
 *
 * Losing an event is harmless: it only repeats work, or makes the last backup look older than it
 * is. */

#include "node/pool/pool.h"
#include "services/backup/state/report_event.h"

struct node_directory;
struct node_report;
struct node_shared;

/* `changed` is called from the loop when any shared setting has changed. Returns NULL if memory
 * runs out. */
struct node_report *node_report_open(const struct node_pool *pool, struct node_shared *shared,
                                     const struct node_directory *directory,
                                     void (*changed)(void *context), void *context);
/* NULL is allowed. */
void node_report_close(struct node_report *report);

/* Adds the event with the next `order`, and drops this node's events of VMs that are gone. */
void node_report_add(struct node_report *report, struct report_event event);

/* Returns the latest event of this kind, or a zeroed event. A NULL `vm` asks about the repository
 * itself, and a NULL `repo` about any repository. The result is valid until the next event is
 * added, or until the next loop iteration. */
const struct report_event *node_report_find(const struct node_report *report,
                                            const struct ppn_request_id *vm, enum report_kind kind,
                                            const char *repo);
/* The `order` of the latest backup of any VM in this repository, or 0 if there is none. */
uint64_t node_report_last_made(const struct node_report *report, const char *repo);
