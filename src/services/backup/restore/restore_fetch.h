// SPDX-License-Identifier: ISC
#pragma once

/* Reads an entire backup for a task: into a folder for a restore, or only to verify it. This can
 * take days, so it outlasts interruptions. It reports the progress and the time remaining to the
 * task.
 *
 *   [list] --> read --> done
 *     ^----- wait <--'
 *
 * Invariants: each attempt resumes at the last checkpoint (services/backup/restic/restic_checkpoint.h).
 * Meanwhile, no machine's retention deletes the backup.
 *
 *   what fails                             then
 *   anything, before any progress          the task fails, since the user is still watching
 *   the destination or the link, later     it tries again (services/backup/core/backup_restore.h)
 *   this machine's disk fills up           likewise; it never uses the reserve of lib/model/disk.h
 *   the daemon or the power                the task resumes, and counts as having made progress
 *   the backup is damaged                  the task fails, but its data is kept (restore_cache.h) */

#include "lib/model/vm.h"
#include "services/backup/create/backup.h"
#include "services/backup/state/pin.h"
#include "vm/host/space/vm_space_watch.h"

/* The caller embeds this struct, zeroed, and sets the fields of the first two groups. */
struct node_restore_fetch {
    struct node_backups *backups;
    const char *destination, *backup; /* the texts stay valid until `done` */
    const char *folder;
    bool verify_only; /* such a job needs no folder, and skips the first `done_bytes` */
    struct node_task *task;
    bool accept_damage;
    void *context;
    /* Called once, from the loop. The caller deletes the folder. */
    void (*done)(void *context, const struct ppn_failure *failure);

    /* For a restore in place, which accepts only a backup on this VM's timeline (timeline.h) with
     * the same key. The VM keeps its seed, and only that of a restored VM is made for the disk of
     * its original. A disk with another key could not be opened. */
    struct ppn_request_id vm;
    struct ppn_vm_config config;

    bool active, under_way;
    enum ppn_error noted; /* the interruption that the task has reported */
    struct node_backup_pin pin;
    struct restic_repository repo;
    struct node_restic *job;
    struct os_timer timer;
    struct vm_space_watch space;
    uint64_t done_bytes, total_bytes; /* the furthest progress of any attempt */
    uint32_t failures, io_errors;     /* counted since `advanced` */
    struct ppn_instant advanced;
    json_t *damage; /* during `done`: the gaps (restore_gaps.h), or NULL */
};

void node_restore_fetch_begin(struct node_restore_fetch *fetch);
/* `done` is not called. This function may be called at any time. */
void node_restore_fetch_cancel(struct node_restore_fetch *fetch);
