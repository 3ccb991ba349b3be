// SPDX-License-Identifier: ISC
#pragma once

/* In which order a node starts the VMs that wait (after its own boot, a crash, a lack of memory):
 * that of lib/model/priority.h, and few at a time, because guests that boot together on one old disk all
 * take longer than one after another. Pure. */

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/time.h"
#include "vm/core/vm.h"

enum { VM_STARTS_MAX = 2 }; /* guests that boot at the same time */

/* Whether the VM counts as booting, which keeps the disk busy: until it is ready or quiet, and for
 * 20 s at most. */
bool vm_boots(const struct vm *vm, struct ppn_instant now);

/* The VMs that are due, the one to start first at [0]. `due` has room for `count`; returns how many
 * there are. Until KVM is `probed`, only emulated VMs count, here and below. */
uint32_t vm_start_order(struct vm *const *vms, uint32_t count, bool probed, struct ppn_instant now,
                        struct vm **due);

/* The time of the next check; PPN_NEVER if no VM waits. */
struct ppn_instant vm_start_next(struct vm *const *vms, uint32_t count, bool probed);
