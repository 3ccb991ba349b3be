// SPDX-License-Identifier: ISC
#pragma once

/* Runs restic, 0.14 or later, for a job of ppn-backup. Secrets are in its environment alone. */

#include "backup/restic/restic_order.h"
#include "os/os_child.h"

enum restic_patience {
    RESTIC_QUICK, /* it reads a few small files */
    RESTIC_LONG
};

struct restic_call {
    const char *const *arguments; /* ended by NULL */
    enum restic_patience patience;
    bool in_tree; /* the current folder is vms/ID */
};

/* Removes stale locks, and waits for others. The errors are those of backup/restic.h, and
 * NOT_FOUND: the place has no repository; STALE: a backup could not read a file. At success the
 * caller frees `result`, which may be NULL. */
enum ppn_error restic_child_run(struct restic_job *job, const struct restic_call *call,
                                struct os_child_result *result) PPN_CHECK;

/* The snapshots of PPN, oldest first. The caller frees them. */
enum ppn_error restic_child_list(struct restic_job *job, struct restic_snapshot **snapshots,
                                 size_t *count) PPN_CHECK;

/* Tells ppn-node. */
void restic_progress(uint64_t done_bytes, uint64_t total_bytes);
/* For a failed system call on this machine's own disk. */
enum ppn_error restic_local_failure(struct restic_job *job, const char *what);
/* What may be written beside `fd` without the reserve of base/disk.h. */
uint64_t restic_spare_bytes(int fd);
