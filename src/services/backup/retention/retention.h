// SPDX-License-Identifier: ISC
#pragma once

/* Deletes the backups that the schedule's rule no longer keeps (services/backup/core/backup_keep.h), and
 * prunes. It touches only complete snapshots that this pool made, and only for VMs in the schedule.
 * So a removed or excluded VM keeps all its backups, as do other pools and other users of the
 * repository. The last backup that passed a restore test is kept too, as is any that is being
 * restored or tested. Snapshots are forgotten by id.
 *
 * Nothing is deleted while the destination is suspect (suspicion.h). An app keeps all its backups
 * while they are on hold (hold.h).
 *
 * If a VM that was excluded from the schedule has backups that the rule would delete, they are kept
 * until the VM has been in the schedule again for SCHEDULE_WAIT_DAYS. schedule_change.c counts
 * those days. */

#include "lib/base/retry.h"
#include "services/backup/core/backup_plan.h"
#include "services/backup/create/backup.h"
#include "services/backup/state/report.h"

enum {
    RETENTION_FORGET_MAX = 48, /* the most backups in one run of restic */
    RETENTION_NOTE_MAX = 255
};

/* An entry in the pool's history, for an action that the schedule takes automatically. */
struct retention_entry {
    const char *action;
    char vm[PPN_NAME_MAX + 1], note[RETENTION_NOTE_MAX + 1];
    bool running, failed;
    /* The history sets these two, and uses them to find the entry again. */
    uint64_t number;
    int64_t unix_ms;
};

struct retention_history {
    void (*write)(void *context, struct retention_entry *entry);
    void *context;
};

/* The caller embeds this struct, and sets the first five fields. */
struct node_retention {
    struct retention_history history;
    const struct node_backups *backups;
    struct node_report *report;
    /* Called when the work ends. UNREACHABLE is not recorded, and BUSY only after a day; the caller
     * tries again. */
    void (*ended)(void *context, enum ppn_error error);
    void *context;

    struct node_restic *job; /* NULL while retention is idle */
    struct restic_repository repo;
    struct backup_retention rule;
    struct report_event event;
    bool more;                /* more backups are due than one run of restic deletes */
    bool refused;             /* the last attempt to delete backups failed */
    struct ppn_streak locked; /* the attempts that found the repository locked */
    size_t entry_count;
    struct retention_entry entries[RETENTION_FORGET_MAX]; /* one for each backup being deleted */
};

extern const char *const retention_prune_arguments[];

/* Starts the work that is due: retention after a new backup, and otherwise a prune. */
void node_retention_work(struct node_retention *retention, const struct restic_repository *repo,
                         const struct backup_plan *plan, struct backup_clock now, bool full);
void node_retention_cancel(struct node_retention *retention);

/* Whether all of the VM's backups must stay for now, whatever the rule says. */
bool node_retention_keeps_all(const struct node_report *report, const struct ppn_vm_info *vm);
/* Fills `items` with the VM's backups for backup_retain, and returns their number. Of `retention`, it
 * reads only `backups`, `report` and `event.repo`. */
size_t node_retention_items(const struct node_retention *retention,
                            const struct node_restic_result *listed,
                            const struct ppn_request_id *vm, struct backup_item *items);
