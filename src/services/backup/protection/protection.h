// SPDX-License-Identifier: ISC
#pragma once

/* Finds out whether the pool could destroy a destination. For S3, ppn-backup asks the server what
 * it allows (services/backup/restic/restic_bucket.h). For a folder, its machine checks whether the disk is
 * plugged in. The results are stored in the private shared setting backup-protection/KEY, which is
 * called the *record* (protection_record.h).
 *
 *   unknown --a check--> deletable, append-only or locked --each day: a check--> any of the three
 *   locked --its date passes--> deletable or append-only
 *   append-only, or locked in governance mode --no check succeeds for three days--> unknown
 *   append-only --the lifecycle rules are hidden, or a permission cannot be tested--> unknown
 *   any --another key or repository--> unknown
 *   deletable <--its disk is plugged in, or unplugged--> offline
 *
 * Invariants:
 *   1. A reported lock date is never later than the real one, and whatever a server has not denied
 *      counts as allowed.
 *   2. Only the task in protection_task.c changes a backup's lock, and only the owner starts it.
 *   3. A backup never waits for a check, unless its key failed the last one.
 *
 *   failure                             result
 *   the server is offline, or fails      the record stays and gets the cause; retried every hour,
 *                                       and a problem is raised after a day
 *   the checking machine is off or old  the next one by id checks a little later
 *   the daemon or the power             the job is repeated, but skips the objects it has read */

#include "services/backup/state/protection_record.h"

struct node_protection;

/* Call it when this node has just written to the destination with this location or key. */
void node_protection_written(struct node_backups *backups, const char *location);

/* Registers the task kind. Returns NULL if memory runs out. */
struct node_protection *node_protection_open(struct node_backups *backups);
/* NULL is allowed. */
void node_protection_close(struct node_protection *protection);
