// SPDX-License-Identifier: ISC
#pragma once

/* The pool's schedule of backups (docs/internals/backup-schedule.md). Every machine of the owner has
 * the setting and the report (report.h), and decides from them what it has to do. No message says so.
 *
 *   the runner   backs up each VM that is due, the longest waiting first; then retention; then a prune
 *   a prover     proves a backup when no backup is due, if it is the best idle machine for it
 *
 * Invariants: a node does one of these at a time. What is due follows from the report alone, so
 * nothing queues up, and any node can take the work over.
 *
 *   what fails                    then
 *   the place is away or full     all VMs wait 30 s, doubling up to an hour; their status says why
 *   the backup of one VM          only that VM waits so; the others go on
 *   the runner                    for SFTP and S3 the next machine goes on; a folder waits for it
 *   the pool was off              each VM is backed up once, when it is back
 *   the network is split          each side may have a runner; restic's locks keep them apart */

#include "node/backup/proof.h"
#include "node/backup/schedule_setting.h"

struct node_schedule;
struct node_shared;

/* Before node_tasks_resume. NULL: out of memory. */
struct node_schedule *node_schedule_open(struct node_backups *backups, struct node_shared *shared);
/* After node_tasks_close. NULL is allowed. */
void node_schedule_close(struct node_schedule *schedule);

/* NULL: there is none, or this machine is not told. */
const struct schedule_setting *node_schedule_setting(const struct node_schedule *schedule);
/* {"schedule": ... or null, "vms": [...]}, as in openapi.yaml. NULL: out of memory. */
json_t *node_schedule_json(const struct node_schedule *schedule);
/* One sentence about what is wrong with backups or with proofs. False: nothing. NULL is allowed. */
bool node_schedule_problem(const struct node_schedule *schedule, bool proofs, char *text,
                           size_t capacity);
