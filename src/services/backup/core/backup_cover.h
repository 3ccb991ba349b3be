// SPDX-License-Identifier: ISC
#pragma once

/* What the schedule covers, and what can keep it from working. The scheduler acts on these, and the
 * list of problems reports them. Pure. */

#include "lib/model/vm.h"

static inline bool schedule_covers(const struct ppn_vm_info *vm)
{
    return !vm->config.protection.no_backup && vm->status.state != PPN_VM_TRASHED &&
           vm->status.state != PPN_VM_PREPARED;
}

/* Why a scheduled destination gets no backups. */
enum backup_obstacle {
    BACKUP_NO_OBSTACLE,
    BACKUP_DESTINATION_UNKNOWN, /* it was forgotten, or a restore of the pool left it out */
    BACKUP_MACHINE_GONE,        /* it is a folder whose machine is not a member */
    BACKUP_NO_RUNNER,           /* no machine that is on may open it */
    BACKUP_UNAVAILABLE,         /* the runner cannot open it, or cannot write to it */
    BACKUP_FULL                 /* it is a folder without space for another backup */
};

/* The API's name for an obstacle. */
static inline const char *backup_obstacle_word(enum backup_obstacle obstacle)
{
    static const char *const words[] = {"",          "unknown",     "machine-gone",
                                        "no-runner", "unavailable", "full"};
    return words[obstacle];
}

enum {
    BACKUP_RESERVE_MIB = 32, /* kept free for restic's index and locks, so that it can prune */
    BACKUP_BATCH_MIN_MIB = 8
};

/* A backup to a folder with so little free space fails. */
static inline bool backup_folder_is_full(uint64_t free_bytes)
{
    return free_bytes >> 20 < BACKUP_RESERVE_MIB + BACKUP_BATCH_MIN_MIB;
}
