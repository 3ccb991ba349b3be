// SPDX-License-Identifier: ISC
#pragma once

/* A recovery point is the state that a replica had before a resync. A resync cannot distinguish a
 * corrupted block from a newly written one, so this state may hold the last good version of such a
 * block. This file decides which points are kept; vm/replica/vm_replica_recovery.h stores them.
 * Pure. */

#include <stdint.h>

#include "lib/base/id.h"

enum { VM_RECOVERY_POINTS_MAX = 8, VM_RECOVERY_POINT_S = 7 * 24 * 3600 };

struct vm_recovery_point {
    struct ppn_request_id id; /* the time in the id is when the point was created */
    int64_t data_unix_ms;     /* when the VM had this content */
    struct ppn_hash pack_hash;
};

struct vm_recovery_points {
    uint32_t count;
    struct vm_recovery_point all[VM_RECOVERY_POINTS_MAX]; /* the oldest first */
    uint32_t in_trash; /* a bit for each point that an entry of the trash keeps; not stored */
};

/* "recovery-" and the end of the id. A point keeps its name when it becomes a snapshot of the VM. */
struct vm_recovery_name {
    char text[sizeof("recovery-01234567")];
};
struct vm_recovery_name vm_recovery_point_name(const struct ppn_request_id *id);
int64_t vm_recovery_point_expiry_ms(const struct ppn_request_id *id);
/* Derives the id for a state that the trash keeps. That id has already expired, so the point or
 * snapshot lasts exactly as long as the trash needs it. */
struct ppn_request_id vm_recovery_point_for_trash(const struct ppn_request_id *unique);
/* Whether a VM's snapshot was a recovery point, and has expired. */
bool vm_recovery_snapshot_expired(const struct ppn_request_id *id, const char *name,
                                  int64_t now_unix_ms);

/* Whether a replica must keep its state before it applies an increment. `good` means that the
 * replica has checksums that distinguish its intact blocks from damaged ones. */
bool vm_recovery_point_is_needed(bool resync, bool good, bool changes_data);

/* Returns NULL if there is no point with that name. */
const struct vm_recovery_point *vm_recovery_points_find(const struct vm_recovery_points *points,
                                                        const char *name);
/* A full list drops the point that is closest in time to its predecessor. It never drops the
 * oldest, so a series of crashes cannot displace the state from before the first one. Points that
 * are in the trash are dropped last, because dropping them frees no space. */
void vm_recovery_points_add(struct vm_recovery_points *points,
                            const struct vm_recovery_point *point);
void vm_recovery_points_remove(struct vm_recovery_points *points, const char *name);
/* Drops the expired points, and returns whether there were any. */
bool vm_recovery_points_expire(struct vm_recovery_points *points, int64_t now_unix_ms);
