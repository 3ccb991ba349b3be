// SPDX-License-Identifier: ISC
#pragma once

/* Applies the schedule's retention to its place (backup/backup_keep.h), and prunes. It touches only
 * complete snapshots that this pool made of VMs that the schedule covers. So a VM that was removed
 * or left out keeps all its backups, as do other pools and other users of the repository. The last
 * backup that was proven stays too. Snapshots are forgotten by their ids. */

#include "backup/backup_plan.h"
#include "node/backup/backup.h"
#include "node/backup/report.h"

/* The owner embeds it, and sets the first four. */
struct node_retention {
    const struct node_backups *backups;
    struct node_report *report;
    /* The work has ended. BUSY and UNREACHABLE are not reported, and are to be tried again. */
    void (*ended)(void *context, enum ppn_error error);
    void *context;

    struct node_restic *job; /* NULL: it is idle */
    struct restic_place place;
    struct backup_retention rule;
    struct report_event event;
    bool more; /* than one run of restic forgets */
};

/* Begins what is due: retention after a new backup, else a prune. */
void node_retention_work(struct node_retention *retention, const struct restic_place *place,
                         const struct backup_plan *plan, struct backup_clock now, bool full);
void node_retention_cancel(struct node_retention *retention);
