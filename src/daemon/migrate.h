// SPDX-License-Identifier: ISC
#pragma once

/* Migrates the state of release 0.1.0 (docs/reference/versions.md). Its log cannot be read any
 * more, so the machine gets a new identity (rejoin.h), and the old store is set aside. That store
 * also holds the records of the VMs, which now belong beside their disks. Images need no change.
 * vm/guest/vm_legacy.h gives the guests their new addresses. May block: start-up only. */

#include "lib/base/error.h"
#include "pool/wire/stored.h"
#include "vm/core/vm_msg.h"

/* Converts a VM record of 0.1.0 into a valid current one. Returns CORRUPT for any other input.
 * Pure. */
enum ppn_error node_migrate_record(struct ppn_slice bytes, struct vm_record *record) PPN_CHECK;

/* Both functions read the store in `directory`. The errors are those of store_legacy_get. */
enum ppn_error node_migrate_read_settings(const char *directory, struct wire_settings *settings,
                                          struct ppn_failure *failure) PPN_CHECK;
enum ppn_error node_migrate_read_vm(const char *directory, const struct ppn_request_id *id,
                                    struct vm_record *record,
                                    struct ppn_failure *failure) PPN_CHECK;

/* Writes a record for each VM folder that has none, if a store in STATE/old-identity-N knows the
 * VM. It only adds files, each atomically and the record last, so it may be interrupted and
 * repeated. It must run before the VMs are restored. An old store that cannot be read is only a
 * warning. */
enum ppn_error node_migrate_vms(const char *state_dir, struct ppn_failure *failure) PPN_CHECK;
