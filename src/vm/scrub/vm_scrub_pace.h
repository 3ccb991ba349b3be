// SPDX-License-Identifier: ISC
#pragma once

/* Paces the scrubs of one machine, those of VMs, replicas and images. They read in slices, pause on
 * battery, and rest between slices while guests are using the disk. */

#include <stdint.h>

#include "lib/base/time.h"

struct vm_host;

struct vm_scrub_slice {
    struct ppn_instant began;
    uint64_t guest_bytes;
};

bool vm_scrub_may_read(const struct vm_host *host);
struct vm_scrub_slice vm_scrub_slice_begin(const struct vm_host *host);
void vm_scrub_slice_end(struct vm_host *host, struct vm_scrub_slice slice);
