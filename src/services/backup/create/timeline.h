// SPDX-License-Identifier: ISC
#pragma once

/* Decides on whose timeline a backup is. The list of backups and the restore in place both ask here,
 * so whatever is offered for a VM is also accepted for it.
 *
 * A backup belongs to the VM that made it. Once that VM has left the pool, it belongs to its *heir*:
 * the VM that a restore put in its place, directly or through further restores. A copy that was
 * restored beside its original, or with `unique`, starts its own timeline.
 *
 * Invariants:
 *   1. A VM inherits only from the ancestors that its restore recorded in a private shared setting.
 *      The hardware id proves nothing, because siblings share it and a VM's host can make it up.
 *   2. It inherits no backup from after the restore, because the ancestor may live on elsewhere.
 *   3. Its backups are tagged with its origin from that setting, so a new pool finds the ancestors too.
 *
 * Retention does not ask here (retention.h), so a restore never causes an earlier backup to expire. */

#include "services/backup/restic/restic_snapshot.h"

struct node_flows;

#define TIMELINE_PREFIX "backup-ancestors/" /* followed by the heir's ID */

enum { TIMELINE_ANCESTORS_MAX = 32 }; /* any earlier ones are listed as removed VMs */

struct timeline_ancestors {
    size_t count;
    struct restic_origin items[TIMELINE_ANCESTORS_MAX]; /* the nearest first */
};

struct timeline_owner {
    struct ppn_request_id vm;
    int64_t until_ms; /* it has the backups up to this time */
};

/* Finds the VM in the pool that stands for `vm`: that VM itself, or else its latest heir. Returns
 * false if there is none. */
bool node_timeline_find_owner(const struct node_flows *flows, const struct ppn_request_id *vm,
                              struct timeline_owner *owner);
bool node_timeline_has(const struct node_flows *flows, const struct ppn_request_id *vm,
                       const struct restic_snapshot *backup);
/* Returns what the backups of this VM are tagged with. */
struct restic_origin node_timeline_origin(const struct node_flows *flows,
                                          const struct ppn_request_id *vm);

/* Finds the ancestors of a VM that is now restored from `original`, given a destination's backups. */
void node_timeline_trace(const struct node_flows *flows, const struct ppn_request_id *original,
                         const struct restic_snapshot *backups, size_t count,
                         struct timeline_ancestors *ancestors);
/* Call it when a restore puts `heir` in its original's place. A failure is only logged, because it
 * must not keep the owner from the data. */
void node_timeline_continue(const struct node_flows *flows, const struct ppn_request_id *heir,
                            const struct timeline_ancestors *ancestors);
