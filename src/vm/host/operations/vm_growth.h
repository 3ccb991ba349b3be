// SPDX-License-Identifier: ISC
#pragma once

/* Grows the disks of VMs to the size in their configs: by QMP while QEMU runs, else by qemu-img.
 *
 * The record is written first, and each QEMU is asked for the real size once it runs. A disk never
 * shrinks here. If it is larger than its config, status.oversized_bytes says so, and a problem is
 * raised, because only the owner knows whether the rest is a larger disk or a data disk.
 *
 *   what happens                        then
 *   ppn-node or the host dies           status.outdated has the old size: it grows after the start
 *   QEMU or qemu-img fails              the old size stays; the next change or start tries again
 *   a task holds it, or it has overlays it waits until that is over
 *   a revert restores a smaller disk    it grows when the guest starts
 *   it is encrypted, off, with no key   likewise
 *   it is encrypted and runs            the guest is paused for a moment (vm_luks_live.h) */

#include "lib/base/error.h"
#include "lib/base/id.h"

struct vm_growth;
struct vm_host;

/* Returns NULL if memory runs out. */
struct vm_growth *vm_growth_open(struct vm_host *host);
/* Call it before vm_host_close. NULL is allowed. */
void vm_growth_close(struct vm_growth *growth);

/* Returns OK if the disk has its size, or will get it when QEMU runs. BUSY means that the disk is
 * about to grow. IO means that it did not grow, and the failure says why. */
enum ppn_error vm_growth_outcome(const struct vm_growth *growth, const struct ppn_request_id *id,
                                 struct ppn_failure *failure) PPN_CHECK;
