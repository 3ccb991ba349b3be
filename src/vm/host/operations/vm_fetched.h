// SPDX-License-Identifier: ISC
#pragma once

/* Makes the disk of a held, stopped VM equal to the one in its VM_FETCHED_FOLDER. It writes only
 * the differences, so the snapshot of the previous state continues to share everything else.
 *
 * ppn-sectors writes the clusters that differ, or that cannot be read from the VM's disk, to an
 * overlay, and `qemu-img commit` writes those into that disk. This can be repeated from any state
 * of the disk. Ciphertext is treated like any other data, so no key is needed.
 *
 * Each function is an operation of a script whose directory is the VM's folder. */

#include "vm/host/control/vm_hold.h"
#include "vm/job/vm_script.h"

/* The overlay. If the differences themselves were fetched, only the commit is needed. */
#define VM_FETCHED_CHANGES "changes.qcow2"

void vm_fetched_compare(struct vm_script *script, const struct vm_hold *hold, uint64_t disk_bytes);
/* Shrinks the VM's disk, which has `disk_bytes`, to the size of fetched differences. Otherwise it would
 * keep newer data beyond their end. The caller grows it again after the commit. */
void vm_fetched_truncate(struct vm_script *script, uint64_t disk_bytes);
/* Fails with NO_SPACE before writing anything, unless the overlay fits (PPN_WORK_RECOVERY). */
void vm_fetched_commit(struct vm_script *script, const struct vm_hold *hold);
/* Frees the space of the fetched disk and of the overlay. It finishes at once, and cannot fail. */
void vm_fetched_drop(struct vm_script *script);
