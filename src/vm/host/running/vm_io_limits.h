// SPDX-License-Identifier: ISC
#pragma once

/* Reconciles the I/O limits of a running QEMU with the VM's config. Only the config is stored, and
 * the limits are set again after a change, and for each new QEMU or daemon.
 *
 * All the guest's disks are in one throttle group. The limits belong to the devices, and are not a
 * node in the block graph. They therefore stay in force while PPN adds and removes nodes, and they
 * never slow down its jobs, exports and mirrors, which use the nodes directly. They are not on the
 * command line, because QEMU accepts them there only with -drive.
 *
 * A guest has no limits while it shuts down, or freezes its file systems. It then has only a short
 * time to write out its cache, and a limit could make it lose that data, or spoil a backup.
 *
 * If QEMU refuses or is silent, that is tried again after VM_IO_LIMITS_RETRY_S, and becomes the VM's
 * reason after VM_IO_LIMITS_REPORT_S. */

#include "lib/base/time.h"

struct vm_instance;

enum { VM_IO_LIMITS_RETRY_S = 10, VM_IO_LIMITS_REPORT_S = 30 };

/* Starts to correct the limits if they may differ from the config. It is cheap if they do not. */
void vm_io_limits_reconcile(struct vm_instance *instance);
/* Lifts the limits for this time from now. A time of 0 puts them back. `instance` may be NULL. */
void vm_io_limits_suspend(struct vm_instance *instance, struct ppn_duration time);
/* Call it when the VM's QEMU has ended, or before the instance is freed. */
void vm_io_limits_forget(struct vm_instance *instance);
