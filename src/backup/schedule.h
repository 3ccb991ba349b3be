// SPDX-License-Identifier: ISC
#pragma once

/* The pool's schedule of backups (docs/internals/backups.md). Every machine of the owner has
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
 *   one of two disks is away      the runner looks before each backup, and takes the one that is there
 *   the backup of one VM          only that VM waits so; the others go on
 *   the runner                    for SFTP and S3 the next machine goes on; a folder waits for it
 *   the pool was off              each VM is backed up once, when it is back
 *   the network is split          each side may have a runner; restic's locks keep them apart */

#include "backup/proof.h"
#include "backup/retention.h"
#include "backup/schedule_setting.h"
#include "node/pool/shared_settings.h"

struct node_schedule;

/* Before node_tasks_resume. NULL: out of memory. */
struct node_schedule *node_schedule_open(struct node_backups *backups, struct node_shared *shared,
                                         struct retention_history history);
/* After node_tasks_close. NULL is allowed. */
void node_schedule_close(struct node_schedule *schedule);

/* The schedule, or else the last one, or else zeros. False: it is off. */
bool node_schedule_last(const struct node_schedule *schedule, struct schedule_setting *setting);
/* Stores it, as node_shared_set does. If a `device` asks (NULL: the owner), whatever would make
 * backups go sooner waits. `names_rule`: the request has "keep" or "every". */
enum ppn_error node_schedule_set(struct node_schedule *schedule, struct schedule_setting *setting,
                                 const char *device, bool names_rule, node_shared_done_fn *done,
                                 void *context, struct ppn_failure *failure) PPN_CHECK;
enum ppn_error node_schedule_end(struct node_schedule *schedule, node_shared_done_fn *done,
                                 void *context, struct ppn_failure *failure) PPN_CHECK;

enum { SCHEDULE_NOTICE_TEXT = 240 };
struct schedule_notice {
    int64_t asked_ms; /* higher for a later change */
    char text[SCHEDULE_NOTICE_TEXT], fix[SCHEDULE_NOTICE_TEXT];
};
/* A change that waits to delete backups of this VM alone, or with NULL of all. False: there is none.
 * `schedule` may be NULL. */
bool node_schedule_notice(const struct node_schedule *schedule, const struct ppn_vm_info *vm,
                          struct schedule_notice *notice);
/* The first of them. */
bool node_schedule_any_notice(const struct node_schedule *schedule, struct schedule_notice *notice);

/* Where backups go now. "": there is no schedule, or this machine is not told. */
const char *node_schedule_place(const struct node_schedule *schedule);
/* {"schedule": ... or null, "vms": [...]}, as in openapi.yaml. NULL: out of memory. */
json_t *node_schedule_json(const struct node_schedule *schedule);
/* One sentence about what is wrong with backups or with proofs. False: nothing. NULL is allowed. */
bool node_schedule_problem(const struct node_schedule *schedule, bool proofs, char *text,
                           size_t capacity);
