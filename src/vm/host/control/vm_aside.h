// SPDX-License-Identifier: ISC
#pragma once

/* A superseded disk may be the only one with the newest data, but the VM may come back to this
 * machine and need its folder. The disk can therefore be set aside. It stays in the trash as a
 * separate VM with a new id. It has no network, because its guest would use the same addresses as
 * the original VM.
 *
 * The new id is derived from the record, so renaming the folder is the only change. That needs no
 * free space, and is atomic. vm_host_restore recognises such a folder by its name. */

#include "vm/host/state/vm_host_types.h"

struct ppn_request_id vm_aside_id(const struct ppn_request_id *id,
                                  const struct ppn_vm_ownership *ownership);
/* If `folder` is the record's vm_aside_id, this turns the record into that of the separate VM, with
 * no assignment. */
void vm_aside_record(struct vm_record *record, const struct ppn_request_id *folder);

/* Whether this is a superseded disk in the trash, which can be set aside. */
bool vm_is_old_disk(const struct vm_record *record);

/* Fails with CONFLICT unless the VM is in the trash as superseded, and with BUSY while its record
 * is being written. */
enum ppn_error vm_host_set_aside(struct vm_host *host, const struct ppn_request_id *id) PPN_CHECK;

/* Raises the divergence in the record of a VM in the trash. It never lowers it. */
void vm_host_set_divergence(struct vm_host *host, const struct ppn_request_id *id,
                            enum ppn_divergence divergence);

/* Whether the guest has run while the pool may have failed the VM over or removed it
 * (services/failover/unconfirmed_runs.h). */
bool vm_host_ran_unconfirmed(const struct vm_host *host, const struct ppn_request_id *id);
void vm_host_set_unconfirmed(struct vm_host *host, const struct ppn_request_id *id, bool ran);

/* Whether this node can tell if the guest ran after a failover. A VM that is not in the trash stores
 * this with its next write, because losing it only keeps a disk for longer. */
bool vm_host_is_accounted(const struct vm_host *host, const struct ppn_request_id *id);
void vm_host_set_accounted(struct vm_host *host, const struct ppn_request_id *id);

/* When the disk in this folder was last written, not counting the writes of a replica that has
 * reused it. Returns 0 if that is unknown. */
int64_t vm_last_written(const char *directory, const struct vm_record *record);
/* The same time as the daemon found it at its start, before any job could write to the disk. */
int64_t vm_host_found_written(const struct vm_host *host, const struct ppn_request_id *id);
