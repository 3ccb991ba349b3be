// SPDX-License-Identifier: ISC
#pragma once

/* The arithmetic of thin disks. A thin disk reserves the size of its file plus some headroom, instead
 * of its full size. vm/host/space/vm_thin.h enforces that reservation. */

#include <stdint.h>

#define PPN_THIN_HEADROOM_MAX_BYTES (UINT64_C(2) << 30)

/* `total_bytes` is always the size of the machine's file system, or 0 if that is unknown. */
uint64_t ppn_thin_headroom(uint64_t total_bytes);
/* The smallest amount of space for which a reservation changes, or a paused VM resumes. */
uint64_t ppn_thin_step(uint64_t total_bytes);
/* The space for a thin disk that holds `data_bytes`. It is never more than the disk's size. */
uint64_t ppn_thin_need(uint64_t total_bytes, uint64_t disk_bytes, uint64_t data_bytes);

struct ppn_thin_facts {
    uint64_t total_bytes;
    uint64_t free_bytes;   /* without what is reserved for other VMs and replicas */
    uint64_t length_bytes; /* length of the VM's file, including holes */
    uint64_t used_bytes;   /* size of the VM's file without holes */
    uint64_t growth_bytes; /* how much more space the file would use if the disk were full */
    uint64_t limit_bytes;  /* the previous limit, or 0 if the VM is starting */
    bool urgent;           /* the VM is shutting down or moving away */
    bool paused;
};

/* The length up to which the file may grow now, which is at least its current length. New headroom
 * never comes from the machine's reserve (lib/model/disk.h). Headroom that was already granted is
 * withdrawn only when the disk is about to be full, so it has priority over all other work. */
uint64_t ppn_thin_limit(const struct ppn_thin_facts *facts);

/* Whether to warn: thin disks can outgrow the unreserved space, and little of that is left. */
bool ppn_thin_space_is_low(uint64_t total_bytes, uint64_t unreserved_bytes, uint64_t growth_bytes);
