// SPDX-License-Identifier: ISC
#pragma once

/* The rules for the snapshots that a guest's update takes. Pure.
 *
 * An ordinary snapshot reserves the VM's data a second time. A nightly one would do so permanently,
 * so it reserves nothing. It grows into the unused part of the VM's own reservation, and then into
 * space that nobody has reserved. After a successful update, it is removed before both run out. */

#include "vm/disk/vm_snapshot_plan.h"

/* Makes `id` that of the snapshot before an update (TAKE), or before its revert (REVERT). A user's
 * snapshot with a similar name is therefore never mistaken for one. */
void vm_update_snapshot_mark(struct ppn_request_id *id, enum vm_snapshot_verb verb);
bool vm_snapshot_is_of_update(const struct vm_snapshot *snapshot);

/* Whether the list has snapshots, and all are of updates or were recovery points. Those reserved
 * nothing on this machine while the disk was a replica, and a failover must not change that. */
bool vm_snapshots_reserve_nothing(const struct vm_snapshots *list);
/* Returns the snapshot that may be removed to free space, or NULL. `verified` is from the VM's record.
 * The snapshots of any other update may have the only good state, or data that a revert undid. */
const struct vm_snapshot *vm_update_snapshot_expendable(const struct vm_snapshots *list,
                                                        const struct ppn_request_id *verified);
/* How much an update is expected to write at most. It does not begin with less space. */
uint64_t vm_update_growth_bytes(uint64_t disk_bytes);

/* The last two exclude the machine's own reserve (base/disk.h). */
struct vm_update_space {
    uint64_t disk_bytes;
    uint64_t own_bytes; /* the unused part of the VM's reservation */
    uint64_t unreserved_bytes, free_bytes;
};
bool vm_update_space_is_short(const struct vm_update_space *space);
