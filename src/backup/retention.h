// SPDX-License-Identifier: ISC
#pragma once

/* Applies the schedule's retention to its place (backup/core/backup_keep.h), and prunes. It touches only
 * complete snapshots that this pool made of VMs that the schedule covers. So a VM that was removed
 * or left out keeps all its backups, as do other pools and other users of the repository. The last
 * backup that was proven stays too. Snapshots are forgotten by their ids.
 *
 * If a VM that was left out has backups that the rule would forget, it is spared until it has been
 * in the schedule again for SCHEDULE_WAIT_DAYS (schedule_change.c counts them). */

#include "backup/backup.h"
#include "backup/core/backup_plan.h"
#include "backup/report.h"

enum {
    RETENTION_FORGET_MAX = 48, /* in one run of restic */
    RETENTION_NOTE_MAX = 255
};

/* An entry of the history, for what the schedule does by itself. */
struct retention_entry {
    const char *action;
    char vm[PPN_NAME_MAX + 1], note[RETENTION_NOTE_MAX + 1];
    bool running, failed;
    /* The history sets them, and finds the entry again by them. */
    uint64_t number;
    int64_t unix_ms;
};

struct retention_history {
    void (*write)(void *context, struct retention_entry *entry);
    void *context;
};

/* The owner embeds it, and sets the first five. */
struct node_retention {
    struct retention_history history;
    const struct node_backups *backups;
    struct node_report *report;
    /* The work has ended. BUSY and UNREACHABLE are not reported, and are to be tried again. */
    void (*ended)(void *context, enum ppn_error error);
    void *context;

    struct node_restic *job; /* NULL: it is idle */
    struct restic_place place;
    struct backup_retention rule;
    struct report_event event;
    bool more;    /* than one run of restic forgets */
    bool refused; /* the last try to forget failed */
    size_t entry_count;
    struct retention_entry
        entries[RETENTION_FORGET_MAX]; /* of the backups that are being forgotten */
};

/* Whether this REPORT_WAITED says that days are left. */
bool retention_waits(const struct report_event *waited);

/* Begins what is due: retention after a new backup, else a prune. */
void node_retention_work(struct node_retention *retention, const struct restic_place *place,
                         const struct backup_plan *plan, struct backup_clock now, bool full);
void node_retention_cancel(struct node_retention *retention);
