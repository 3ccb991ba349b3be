// SPDX-License-Identifier: ISC
#pragma once

/* What the pool remembers of its backups and proofs: the last event of each kind, for each VM and
 * place. Each node writes its own events into shared settings, so every machine of the owner knows
 * them, also when the writer or the VM's node is dead. Events are ordered by a counter that rises
 * above all known ones, never by a clock.
 *
 * A lost event only repeats work, or shows a backup older than it is. */

#include "backup/report_event.h"
#include "node/pool/pool.h"

struct node_directory;
struct node_report;
struct node_shared;

/* `changed` is called from the loop when any shared setting has changed. NULL: out of memory. */
struct node_report *node_report_open(const struct node_pool *pool, struct node_shared *shared,
                                     const struct node_directory *directory,
                                     void (*changed)(void *context), void *context);
/* NULL is allowed. */
void node_report_close(struct node_report *report);

/* Sets its `order`, and forgets own events of VMs that are gone. */
void node_report_add(struct node_report *report, struct report_event event);

/* The latest event of this kind. vm NULL: of the place itself. place NULL: at any place. Without one
 * it returns an event of zeros. The result is valid until the next add, or the loop's next turn. */
const struct report_event *node_report_find(const struct node_report *report,
                                            const struct ppn_request_id *vm, enum report_kind kind,
                                            const char *place);
/* The order of the latest backup of any VM at this place; 0: there is none. */
uint64_t node_report_last_made(const struct node_report *report, const char *place);
bool node_report_empty(const struct node_report *report);
