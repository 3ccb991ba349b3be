// SPDX-License-Identifier: ISC
#pragma once

/* Reads everything that a plan needs from a backup destination.
 *
 * The *old pool* is the one that made the newest backup, not counting this pool. A pool never restores
 * its own settings, because it has newer ones. Several of the old pool's backups are read, so that a
 * damaged or forged record is skipped, and a revocation in any of them applies to all. */

#include "services/backup/create/backup.h"

enum {
    /* the number of backups to read, if one of them has usable settings */
    RESTORE_SOURCE_READS = 8,
    /* the newest backups after `until_ms`, which are read only for their logs and published ports */
    RESTORE_SOURCE_LATER_READS = 4,
    RESTORE_SOURCE_READS_MAX = 64 /* the limit if no backup has usable settings */
};

struct restore_source;

/* Called once, from the loop, after the reader has been freed. `found` is the "source" of plan.h, and
 * is borrowed; it is NULL after a failure. */
typedef void restore_source_fn(void *context, json_t *found, const struct ppn_failure *failure);

/* Uses the "place" and "until_unix_ms" of the request. If it returns NULL, `done` is not called. */
struct restore_source *restore_source_read(const struct node_flows *flows, const json_t *request,
                                           restore_source_fn *done, void *context,
                                           struct ppn_failure *failure);
/* `done` is not called. NULL is allowed. */
void restore_source_cancel(struct restore_source *source);
