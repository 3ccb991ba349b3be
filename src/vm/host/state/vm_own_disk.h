// SPDX-License-Identifier: ISC
#pragma once

/* STATE/vms may be a separate disk. Once that is unmounted, nothing may be created in its mount
 * point: the data would fill the system disk, and the next start would take the VMs for removed. */

#include "vm/host/state/vm_state.h"

/* Creates a folder directly in STATE/vms, or beside it. IO: the disk is no longer mounted. */
enum ppn_error vm_host_make_folder(const struct vm_host *host, const char *path, mode_t mode,
                                   struct ppn_failure *failure) PPN_CHECK;
