// SPDX-License-Identifier: ISC
#pragma once

/* The positions of a VM's disks within its single image (docs/internals/disks.md). Disk 0 is the
 * system disk, and the data disks are numbered from 1.
 *
 * Invariants:
 * - The system disk starts at 0. Each data disk starts on a GiB boundary, after the disk before it.
 * - An offset never changes, and no disk shrinks or disappears. So today's layout also describes
 *   every earlier state of the image, in which newer disks are simply empty.
 * - Nothing is written between the disks, so the gaps use no disk space. */

#include "lib/model/vm.h"

/* With encryption's overhead, this still fits in an image of 4 TiB. */
#define PPN_DISKS_SPAN_MAX (UINT64_C(3840) << 30)

struct ppn_disk_layout {
    uint32_t count;
    struct ppn_disk_range {
        uint64_t offset, bytes; /* multiples of a sector */
    } disks[PPN_DISKS_MAX];
};

struct ppn_disk_layout ppn_disks_layout(const struct ppn_demand *demand);
/* The disks that the guest has now. They differ from the config's while a change is pending. */
struct ppn_disk_layout ppn_disks_layout_now(const struct ppn_vm_config *config,
                                            const struct ppn_vm_status *status);
bool ppn_disks_equal(const struct ppn_demand *a, const struct ppn_demand *b);
/* Whether an image with the disks of `then` can be used with the disks of `now`. */
bool ppn_disks_contain(const struct ppn_demand *now, const struct ppn_demand *then);

/* Returns the number of the disk that contains this offset of disk.qcow2, and sets *within to the
 * offset on that disk. Returns -1 if the VM has only one disk. It also returns -1 for an encrypted
 * VM, where the offset refers to the LUKS volume. */
int ppn_disks_locate(const struct ppn_demand *demand, uint64_t offset, uint64_t *within);

/* The sum of the disks' sizes, which is what the guest can fill. */
uint64_t ppn_disks_total_bytes(const struct ppn_demand *demand);
/* The virtual size of the image, including its gaps. Stored images depend on this rule. */
uint64_t ppn_disks_span_bytes(const struct ppn_demand *demand);
/* Whether an image of this virtual size holds data disks. */
bool ppn_disks_span_is_marked(uint64_t span_bytes);

/* Assigns an offset to each new data disk. The system disk's size must be known. Fails in the same
 * cases as ppn_disks_check. */
enum ppn_error ppn_disks_place(struct ppn_demand *demand, struct ppn_failure *failure) PPN_CHECK;
/* Fails with INVALID if a disk has no offset, overlaps the next disk, or ends beyond the largest
 * image. */
enum ppn_error ppn_disks_check(const struct ppn_demand *demand,
                               struct ppn_failure *failure) PPN_CHECK;
/* Fails with INVALID if a data disk of `from` is missing or smaller in `to`. */
enum ppn_error ppn_disks_check_growth(const struct ppn_demand *from, const struct ppn_demand *to,
                                      struct ppn_failure *failure) PPN_CHECK;
