// SPDX-License-Identifier: ISC
#pragma once

/* The task `backup`. It runs on the *runner*, which is the owner's machine that runs restic. It
 * gets the changed blocks (an *increment*) from the *source*, which is the VM's machine. The two
 * may be the same machine. One increment is transferred in each *round*. A long first backup takes
 * several rounds, each limited to a time *slice*. The steps are:
 *
 *   wait    for the runner's other backups, which run one at a time; after each slice, the
 *           waiting ones go first
 *   look    find the parent in the repository: the VM's last complete or partial snapshot
 *   take    the source exports what changed since the parent's point, and any missing part
 *   sums    only if the source does not know that point: compare with the parent's checksums
 *   fetch   the runner pulls the pack and opens a tunnel
 *   store   restic stores the changed pieces in batches, and takes all others from the parent;
 *           then the snapshot is tagged complete, or after a slice the task returns to `look`
 *   check   only in a destination with damage: wait while it is suspect (suspicion.h), and then
 *           find out whether the new backup depends on lost data
 *
 * Invariants:
 * 1. The repository is the only record of what is backed up. The runner and the source keep no
 *    state that a backup depends on.
 * 2. Each complete snapshot is an entire VM at one moment, and needs no other snapshot.
 * 3. A snapshot is tagged complete only after restic has stored a stream that reached the end of
 *    the disk.
 * 4. The source is asked only for the changes since the increment point of a complete or partial
 *    snapshot. A partial snapshot (restic_snapshot.h) is used only as a parent, and is never
 *    restored.
 * 5. The task does not lock the VM, which may be stopped, changed or moved during the backup.
 * 6. The task succeeds only if the backup does not depend on any data that a job has found damaged.
 *
 *   what fails                      then
 *   the repository is offline       the task fails at `look`, before the source writes anything
 *   the runner's daemon or power    the task begins again at `wait`; restic's stale lock is
 *                                   removed, and a first backup loses one batch, or one slice
 *                                   if its batches are joined (restic_join.h)
 *   the source, or the link to it   a new increment is taken within NODE_BACKUP_TIMEOUT_S
 *   the stream is abandoned         the same; the task fails after four rounds without progress
 *   the runner is silent            the source drops its increment after the same time
 *   the source has lost its bitmap  it compares its disk with the checksums of the last backup
 *   the last backup has lost data   restic fails on that piece; the task stores the whole disk once
 *   the new backup has lost data    the task stores the whole disk once, or fails if that cannot help
 *   the destination stays suspect   the task fails, and the backup is kept as suspect
 *   the key may not delete          the backup succeeds, and leaves incomplete snapshots (append_only.h)
 *   any disk involved is full       the task fails; from a full repository its data is removed */

#include "node/pool/flows.h"
#include "node/tasks/tasks.h"
#include "services/backup/create/backup_outcome.h"
#include "services/backup/destination/backup_source.h"
#include "services/backup/destination/remote_job_host.h"
#include "services/backup/destination/repository.h"
#include "services/backup/destination/restic.h"

struct node_shared;

#define NODE_BACKUP_KIND "backup"

/* Registers the task kind. Returns NULL if memory runs out. */
struct node_backups *node_backups_open(const struct node_flows *flows, struct node_shared *shared);
/* Call it after node_tasks_close. NULL is allowed. */
void node_backups_close(struct node_backups *backups);

const struct node_flows *node_backups_flows(const struct node_backups *backups);
struct node_restics *node_backups_restics(const struct node_backups *backups);
struct node_backup_sources *node_backups_sources(const struct node_backups *backups);
struct node_remote_job_host *node_backups_remote_jobs(const struct node_backups *backups);

/* For node_backups_open. Deletes the files of an earlier daemon, and registers the kind of task. */
void node_backup_task_register(struct node_backups *backups);

/* Fills in the request for node_task_begin, except for its id and asker. `name` must live as long
 * as the request. */
void node_backup_describe(const struct ppn_request_id *vm, const char *name,
                          const struct restic_repository *repo, struct node_task_request *request);

/* Whether a backup is running on this node, and is not just waiting for a verification. */
bool node_backups_storing(const struct node_backups *backups);
/* Whether a first backup that takes several slices is running or waiting on this node. */
bool node_backups_slicing(const struct node_backups *backups);
/* Whether a backup of the VM to this destination is running or waiting on this node. */
bool node_backups_queued(const struct node_backups *backups, const struct ppn_request_id *vm,
                         const char *location);

/* Sets the one listener for the end of each backup that this node ran. NULL removes it. */
void node_backups_listen(struct node_backups *backups,
                         void (*ended)(void *context, const struct node_backup_outcome *outcome),
                         void *context);
