// SPDX-License-Identifier: ISC
#pragma once

/* Computes the disk space that replicas reserve. A thin replica reserves its data plus headroom
 * (lib/model/thin.h). */

#include "lib/os/os_space.h"
#include "vm/replica/vm_replica_types.h"

/* Records what the source has said about the disk, once the replica has been admitted. */
void vm_replica_expect_data(struct vm_replica *replica, uint64_t data_bytes);

/* The free space that is reserved for the replica to grow into. */
uint64_t vm_replica_reserved_bytes(const struct vm_replica *replica);

/* Returns the machine's disk figures for work on this replica, given a measurement of its
 * folder. */
struct ppn_disk_figures vm_replica_disk_figures(const struct vm_replica *replica,
                                                struct ppn_disk_figures measured);
/* How an update or a write log uses disk space. `replica` may be NULL. */
struct os_space_use vm_replica_space_use(const struct vm_replica *replica, bool resync);

/* The following functions return 0 for a replica that is not thin, and for NULL. */

/* Returns the space that the replica uses, plus the space that it reserves. */
uint64_t vm_replica_claimed_bytes(const struct vm_replica *replica);
/* Returns how far the replica can grow beyond that amount. */
uint64_t vm_replica_unreserved_bytes(const struct vm_replica *replica);
