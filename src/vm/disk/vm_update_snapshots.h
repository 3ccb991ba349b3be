// SPDX-License-Identifier: ISC
#pragma once

/* The rules for the snapshots that are taken when a guest is updated. Pure.
 *
 * An ordinary snapshot reserves disk space for the VM's data a second time. With nightly updates
 * that reservation would be permanent, so an update's snapshot reserves nothing. It uses the unused
 * part of the VM's own reservation first, and then unreserved space. After a successful update, it
 * is removed before both run out. */

#include "vm/disk/vm_snapshot_plan.h"

/* Marks `id` as belonging to the snapshot taken before an update (TAKE), or before its revert
 * (REVERT). The mark is in the id so that a user's snapshot with a similar name is never mistaken
 * for one of these. */
void vm_update_snapshot_mark(struct ppn_request_id *id, enum vm_snapshot_verb verb);
bool vm_snapshot_is_of_update(const struct vm_snapshot *snapshot);

/* Whether the list has snapshots, and all of them come from updates or were recovery points.
 * Recovery points reserved nothing on this machine while the disk was a replica, and a failover
 * must not change that. */
bool vm_snapshots_reserve_nothing(const struct vm_snapshots *list);
/* Returns the snapshot that may be removed to free space, or NULL. `verified` is from the VM's
 * record. The snapshots of other updates are kept, because they may contain the only good state, or
 * data that a revert undid. */
const struct vm_snapshot *vm_update_snapshot_expendable(const struct vm_snapshots *list,
                                                        const struct ppn_request_id *verified);
/* Returns the most that an update is expected to write. An update does not start with less free
 * space. */
uint64_t vm_update_growth_bytes(uint64_t disk_bytes);

/* `unreserved_bytes` and `free_bytes` exclude the machine's own reserve (lib/model/disk.h). */
struct vm_update_space {
    uint64_t disk_bytes;
    uint64_t own_bytes; /* the unused part of the VM's reservation */
    uint64_t unreserved_bytes, free_bytes;
};
bool vm_update_space_is_short(const struct vm_update_space *space);
