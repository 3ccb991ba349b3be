// SPDX-License-Identifier: ISC
#pragma once

/* The pool's backup schedule (docs/internals/backups.md). Each of the owner's machines has the
 * setting and the report (report.h), and derives its own work from them without any message. The
 * *runner* is the machine that runs the backups, and a *reader* is any machine that may read them.
 *
 *   the runner   backs up each VM that is due, the longest waiting first; then retention; then a prune
 *   any reader   tests a restore when no backup is due, if it is the best idle machine for it
 *
 * Invariants: a backup never waits for a restore test, or for more than two slices of another VM's
 * first backup. What is due follows from the report alone, so any node can take the work over.
 *
 *   what fails                         then
 *   the repository is offline or full  all VMs wait 30 s, doubling up to an hour, and show why
 *   one of two disks is unplugged      the runner finds the other one before each backup
 *   the destination is forgotten       its backups stop, and node_schedule_obstacles says so at once
 *   one of two destinations            the other gets its backups, and the VMs show the failure
 *   the backup of one VM               only that VM backs off; the others continue
 *   the runner                         for SFTP and S3 another machine takes over; a folder waits
 *   the pool was off                   each VM is backed up once, when it is back
 *   the network is split               each side may have a runner; restic's locks keep them apart */

#include "node/pool/shared_settings.h"
#include "services/backup/core/backup_cover.h"
#include "services/backup/restore/restore_test.h"
#include "services/backup/retention/retention.h"
#include "services/backup/state/schedule_setting.h"

struct node_schedule;

/* Call it before node_tasks_resume. Returns NULL if memory runs out. */
struct node_schedule *node_schedule_open(struct node_backups *backups, struct node_shared *shared,
                                         struct retention_history history);
/* Call it after node_tasks_close. NULL is allowed. */
void node_schedule_close(struct node_schedule *schedule);

/* Gets the current schedule. If there is none, it gets the last one, or else zeros. Returns false
 * if the schedule is off. */
bool node_schedule_last(const struct node_schedule *schedule, struct schedule_setting *setting);
/* Stores the schedule, as node_shared_set does. `device` is the device that asks, or NULL for the
 * owner. If a device asks, a change that deletes backups sooner is delayed. `names_rule` means that
 * the request has "keep" or "every". */
enum ppn_error node_schedule_set(struct node_schedule *schedule, struct schedule_setting *setting,
                                 const char *device, bool names_rule, node_shared_done_fn *done,
                                 void *context, struct ppn_failure *failure) PPN_CHECK;
enum ppn_error node_schedule_end(struct node_schedule *schedule, node_shared_done_fn *done,
                                 void *context, struct ppn_failure *failure) PPN_CHECK;

enum { SCHEDULE_OBSTACLES_MAX = 2 };
struct schedule_obstacle {
    enum backup_obstacle kind;
    const char *location; /* valid until the next iteration of the loop */
    bool is_second;
    struct ppn_failure why;
};
/* Lists the scheduled destinations that get no backups at present, and returns their number. Disks
 * in rotation count as one destination. */
size_t node_schedule_obstacles(const struct node_schedule *schedule,
                               struct schedule_obstacle obstacles[static SCHEDULE_OBSTACLES_MAX]);
/* Whether the schedule backs up to this destination. `schedule` may be NULL. */
bool node_schedule_uses(const struct node_schedule *schedule, const char *location);

enum { SCHEDULE_NOTICE_TEXT = 240 };
struct schedule_notice {
    int64_t asked_ms; /* higher for a later change */
    char text[SCHEDULE_NOTICE_TEXT], fix[SCHEDULE_NOTICE_TEXT];
    struct ppn_advice advice; /* the steps of the fix */
};
/* Describes a delayed change that will delete backups of this VM, or of all VMs if the VM is NULL.
 * Returns false if there is none. `schedule` may be NULL. */
bool node_schedule_notice(const struct node_schedule *schedule, const struct ppn_vm_info *vm,
                          struct schedule_notice *notice);

/* Whether the VM is on hold (hold.h), with or without a schedule. */
bool node_schedule_holds(const struct node_schedule *schedule, const struct ppn_vm_info *vm);

/* The current repository's location, or "" if there is no schedule or this machine may not know it. */
const char *node_schedule_repository(const struct node_schedule *schedule);
/* Returns {"schedule": ... or null, "vms": [...]}, as in openapi.yaml, or NULL if memory runs
 * out. */
json_t *node_schedule_json(const struct node_schedule *schedule);
/* Why old backups cannot be removed, or "". NULL is allowed. */
const char *node_schedule_prune_failure(const struct node_schedule *schedule);
