// SPDX-License-Identifier: ISC
#pragma once

/* Pins the state of a replica that is newer than its VM's disk (vm/replica/core/replica_timeline.h).
 * The state becomes a recovery point, and gets an entry in the trash that does not expire. The
 * entry's hard link keeps the data whatever happens to the replica (vm/host/state/vm_trash_link.h).
 *
 *   replay the write log -> create the point -> create its entry -> clear the replica's generation
 *
 * Invariant: the generation is cleared last, so an interrupted pin is repeated. It then reuses the
 * point and the entry that exist.
 *
 *   what happens                            then
 *   the disk is too full                    NO_SPACE, and the replica stays as it is
 *   the write log is damaged                the state of the last round is pinned
 *   the checksum table is incomplete        BUSY, until the scrub has filled it
 *   the replica is too damaged for a point  no pin is made, so that it can be repaired */

#include "vm/replica/vm_replica_types.h"

/* The limit leaves enough of VM_RECOVERY_POINTS_MAX for the recovery points that crashes create. */
enum { VM_REPLICA_PINS_MAX = 4 };

/* Returns the entry in the trash that has the replica's current state, or NULL. */
const struct vm_record *vm_replica_present_entry(const struct vm_replica *replica);
bool vm_replica_has_pins(const struct vm_replica *replica);

/* `entry` may be NULL. */
bool vm_trash_is_pinned(const struct vm_record *entry);
/* Lets a pinned entry of the trash expire like any other. Fails with CONFLICT if the entry is not
 * pinned. */
enum ppn_error vm_trash_unpin(struct vm_host *host, const struct ppn_request_id *entry) PPN_CHECK;
/* Applies vm_record_sanitize to an entry, and vm_config_restrict unless `limit` is NULL. */
void vm_trash_sanitize(struct vm_host *host, const struct ppn_request_id *entry,
                       enum ppn_isolation isolation, const struct ppn_firewall *limit);

/* ---- private to this folder ---- */

extern vm_script_step *const vm_replica_pinning[];
extern vm_script_step *const vm_replica_saving_state[];
