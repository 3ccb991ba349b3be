// SPDX-License-Identifier: ISC
#pragma once

/* Turns this machine's disk from an earlier epoch of a VM into that VM's replica, without copying
 * it. This is called seeding. The disk's last state stays in the trash (vm/host/state/vm_trash_link.h),
 * and is also a recovery point. The replica is PARTIAL until a resync has sent the differences.
 *
 *   check -> take the snapshot -> rename the disk -> link it -> apply it as a full increment
 *
 *   what happens                          then
 *   a crash before the rename             the trash entry keeps its disk, and seeding starts over
 *   a crash or a drop after it            the next seeding reverts the file to the snapshot
 *   the disk's metadata is corrupt        nothing is written, and the source sends the whole disk
 *   a sector is unreadable                its block matches no checksum, so the resync replaces it
 *   the entry is restored before `link`   seeding fails, and the source sends the whole disk */

#include "vm/replica/vm_replica.h"

/* Returns how much of the VM's disk space an old disk on this machine would provide, or 0 if there is
 * none that can become the replica. */
uint64_t vm_replica_seed_bytes(const struct vm_host *host, const struct ppn_request_id *id,
                               const struct ppn_vm_config *config, uint64_t epoch);
/* Tells an EMPTY replica that it does not need to reserve the space that the old disk provides. */
void vm_replica_expect_seed(struct vm_replica *replica, uint64_t bytes);

/* Seeds an EMPTY replica for which vm_replica_seed_bytes is not 0, once the old disk is in the
 * trash. `done` is called once, from the loop. Returns NULL if memory runs out. */
struct vm_seeding *vm_replica_seed(struct vm_replica *replica, vm_done_fn *done, void *context);
/* Call it in or after `done`, or instead of waiting for it. NULL is allowed. */
void vm_seeding_close(struct vm_seeding *seeding);
