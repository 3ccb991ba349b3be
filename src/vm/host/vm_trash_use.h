// SPDX-License-Identifier: ISC
#pragma once

/* Tells the event loop which snapshots and how much space the trash uses (vm_trash_link.h). Neither
 * function lists a folder on the loop, because a worn disk could stall it. */

#include "vm/disk/vm_snapshots.h"

struct vm_host;
struct vm_instance;

/* Fails if an entry of the trash needs this snapshot of the VM, or if that cannot be ruled out.
 * `snapshot` may be NULL. */
enum ppn_error vm_trash_check_removal(const struct vm_instance *instance,
                                      const struct vm_snapshot *snapshot,
                                      struct ppn_failure *failure) PPN_CHECK;

/* Updates disk_used_bytes of the VMs in the trash, in the background. */
void vm_trash_measure(struct vm_host *host);
