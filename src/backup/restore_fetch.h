// SPDX-License-Identifier: ISC
#pragma once

/* The first half of a restore in place: fetches a backup of a VM of this node into a folder, while
 * the guest runs on. change/snapshot_task.h has the task.
 *
 * Only a backup of the same VM is taken, with the same key. The VM keeps its seed, so the disk of
 * another one would be set up again by cloud-init, or could not be opened at all. */

#include "backup/backup.h"
#include "base/vm.h"

/* The caller embeds this struct, zeroed, and sets the fields of the first group. */
struct node_restore_fetch {
    struct node_backups *backups;
    struct ppn_request_id vm;
    struct ppn_vm_config config;
    const char *place, *backup, *folder; /* valid until `done` */
    struct node_task *task;
    bool accept_damage;
    void *context;
    void (*progress)(void *context, uint64_t done_bytes, uint64_t total_bytes);
    /* Called once, perhaps before node_restore_fetch_begin returns. The caller deletes the folder. */
    void (*done)(void *context, const struct ppn_failure *failure);

    struct restic_repository repo;
    struct node_restic *job;
    json_t *damage; /* during `done`: the gaps (restore_gaps.h), or NULL */
};

void node_restore_fetch_begin(struct node_restore_fetch *fetch);
/* `done` does not come. It may be called at any time. */
void node_restore_fetch_cancel(struct node_restore_fetch *fetch);
