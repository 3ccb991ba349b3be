// SPDX-License-Identifier: ISC
#pragma once

#include <stdint.h>

/* What a guest's completed requests to its drives have added up to. QEMU reports them, because
 * /proc/PID/io needs ptrace rights and misses cache hits. They may therefore have any values. */
struct vm_disk_totals {
    bool known;
    uint64_t read_bytes, written_bytes, failed_reads;
    uint64_t requests, duration_ns; /* of reads, writes and flushes */
    uint64_t reads, read_duration_ns;
    uint64_t operations; /* reads and writes, as an IOPS limit counts them */
};
