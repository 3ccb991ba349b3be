// SPDX-License-Identifier: ISC
#pragma once

/* Tells the event loop which snapshots the trash uses (vm_trash_link.h). It lists no folder, because
 * a worn disk could stall the loop. */

#include "vm/disk/vm_snapshots.h"

struct vm_instance;

/* Fails if an entry of the trash needs this snapshot of the VM, or if that cannot be ruled out.
 * `snapshot` may be NULL. */
enum ppn_error vm_trash_check_removal(const struct vm_instance *instance,
                                      const struct vm_snapshot *snapshot,
                                      struct ppn_failure *failure) PPN_CHECK;
