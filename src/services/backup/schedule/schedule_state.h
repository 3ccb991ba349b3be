// SPDX-License-Identifier: ISC
#pragma once

/* What the parts of the schedule share: schedule.c does the work, schedule_disks.c chooses between
 * disks, schedule_runner.c chooses the machine, schedule_probe.c watches the destination,
 * schedule_change.c changes the setting, and schedule_view.c reports its status. */

#include "lib/base/retry.h"
#include "lib/os/os_disk_probe.h"
#include "node/vms/vm_owner.h"
#include "services/backup/core/backup_cover.h"
#include "services/backup/restore/restore_test.h"
#include "services/backup/retention/retention.h"
#include "services/backup/state/schedule_setting.h"

enum { SCHEDULE_WAITS_MAX = 256 }; /* with more failing VMs, some are tried again early */

/* The back-off after failures. It is not stored: a new daemon tries at once. */
struct schedule_wait {
    struct ppn_request_id vm;
    bool test;
    uint32_t failures;
    struct ppn_instant until;
};

/* The rotating repositories: the one or two that the setting names, followed by any other folders
 * next to the first. The other folders get backups too, but retention never touches a repository
 * that nobody named. */
struct schedule_disks {
    uint32_t count, named;
    char keys[NODE_REPOSITORIES_MAX][RESTIC_REPOSITORY_KEY_TEXT];
    uint32_t present;
    /* The runner's search for the disk that is plugged in. */
    struct node_restic *job;
    uint32_t trying;
    uint32_t choice; /* the best of the disks that it has tried */
    bool has_choice; /* that disk is plugged in */
    char found[RESTIC_REPOSITORY_KEY_TEXT];
    uint64_t found_order; /* the latest backup when it was found; a later one overrides `found` */
    struct ppn_instant found_until;
};

struct schedule_probe {
    uint64_t digest; /* of what a probe depends on; 0 while this machine is not the runner */
    bool due;
    struct node_restic *job;
    uint32_t next; /* the next of the disks to list */
    uint32_t retries;
    struct ppn_instant retry_at;
    json_t *real_paths; /* by key: where the last listing found the folder */

    struct os_disk_probe disk;
    struct ppn_instant disk_at;
    json_t *files; /* the files that `disk` checks; they belong to its thread while it runs */
};

/* The second destination has a schedule of its own, with the same plan. It has its own runner,
 * back-off and retention, so that a failure of one destination does not affect the other. It shares
 * the report and the timer with the first schedule, and has no rotating disks and no restore
 * tests. */
struct node_schedule {
    struct node_schedule *first, *second; /* both schedules; one of them is this struct */
    struct node_backups *backups;
    const struct node_flows *flows;
    struct node_shared *shared;
    struct node_report *report;
    struct node_retention retention;
    struct node_restore_tests tests;
    struct os_timer timer;

    struct schedule_setting setting;
    bool is_set; /* `setting` is valid, and names a destination */
    bool on;     /* the pool also has that destination, so the next three fields are valid */
    struct schedule_disks disks;
    struct restic_repository repo; /* the repository in use */
    char key[RESTIC_REPOSITORY_KEY_TEXT];
    uint32_t folder_count;
    struct {
        char key[RESTIC_REPOSITORY_KEY_TEXT];
        struct ppn_node_id node;
    } folders[NODE_REPOSITORIES_MAX];

    struct schedule_probe probe;
    uint32_t log_entries; /* a new entry in the admission log may move a folder to another member */

    bool just_made; /* switched on since this daemon started, for a local folder */
    bool beginning; /* a task is being written */
    /* The new task's VM and kind, and the tasks that could not be created. */
    struct ppn_request_id beginning_vm;
    bool beginning_test;
    struct ppn_streak refusals;
    bool changing; /* a delayed change is being stored; `change` then goes into the history */
    struct retention_entry change;
    struct ppn_instant holds_at; /* no hold is stored before this time */
    uint64_t usb_arrivals;       /* the last value of node_usb_arrivals */
    bool full;                   /* the last backup found no free space */
    struct schedule_wait repo_wait, retention_wait, waits[SCHEDULE_WAITS_MAX];
};

struct backup_clock schedule_clock(const struct node_schedule *schedule);
/* Returns false if no machine that can open the repository is alive. */
bool schedule_runner(const struct node_schedule *schedule, struct ppn_node_id *runner);
bool schedule_is_runner(const struct node_schedule *schedule);
/* The last restore test of the VM that passed or failed. */
const struct report_event *schedule_verdict(const struct node_schedule *schedule,
                                            const struct ppn_request_id *vm, const char *repo);
/* Fills the backup and restore test fields of status.protection; the context is the schedule. */
void schedule_describe(void *context, struct node_vm *vm);
void schedule_describe_own(void *context, struct ppn_vm_info *info);

/* Fills `disks`, `repo` and `key` from the setting. Returns false if the pool knows none of the
 * repositories that it names. */
bool schedule_disks_read(struct node_schedule *schedule);
bool schedule_disks_have(const struct node_schedule *schedule, const char *key);
/* The destination as the setting names it, or its other disk if the first has been forgotten. */
const char *schedule_disks_location(const struct node_schedule *schedule);
/* These work like node_report_find and node_report_last_made, but cover all disks. */
const struct report_event *schedule_disks_find(const struct node_schedule *schedule,
                                               const struct ppn_request_id *vm,
                                               enum report_kind kind);
uint64_t schedule_disks_last_made(const struct node_schedule *schedule);
/* Call it before using the repository. Returns true if it has started a search for the disk; the
 * timer fires when that search ends. */
bool schedule_disks_search(struct node_schedule *schedule);

/* The note of this event says why the runner could not use that disk, and is "" if it could. */
const struct report_event *schedule_last_listing(const struct node_schedule *schedule,
                                                 const char *key);
/* Whether the runner's last listing of each disk has failed. `why` may be NULL. */
bool schedule_is_unavailable(const struct node_schedule *schedule, struct ppn_failure *why);
/* Whether the answer of a listing shows that a backup could be stored. `why` may be NULL. */
enum ppn_error schedule_check_writable(const struct node_schedule *schedule, const json_t *answer,
                                       struct ppn_failure *why);
/* For `listed` in flow.h; the context is the first schedule. */
void schedule_note_listing(void *context, const char *location, const json_t *answer,
                           const struct ppn_failure *failure);
/* Makes a probe due if the runner, the destination or its mounts have changed. Returns true if that
 * happened while this machine was the runner. */
bool schedule_probe_watch(struct node_schedule *schedule, bool is_runner);
/* On the runner, unless it begins a backup: starts a probe if one is due. */
void schedule_probe_step(struct node_schedule *schedule);
void schedule_probe_close(struct node_schedule *schedule);

/* Duplicates a schedule that 0.3.0 left into SCHEDULE_LAST_NAME, so that its next change is noticed. */
void schedule_change_remember(struct node_schedule *schedule);
/* On the runner, before retention: counts the days of delayed changes, and applies one that is due.
 * Returns false while the setting is being replaced and must not be acted on. */
bool schedule_change_step(struct node_schedule *schedule);
