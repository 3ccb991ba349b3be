// SPDX-License-Identifier: ISC
#pragma once

/* How the daemon talks to ppn-check (vm/job/vm_helper.h). */

#include <stdint.h>

enum { VM_CHECK_PROTOCOL = 1, VM_CHECK_FD_DISK = 3, VM_CHECK_FD_KEPT = 4 };

struct vm_check_request {
    uint32_t protocol;
    uint32_t salvage;     /* 1 or 0. A salvage needs a writable disk, and an empty file as KEPT. */
    uint64_t spare_bytes; /* the most that it may write to KEPT */
};

struct vm_check_answer {
    uint64_t verdict; /* an enum qcow2_verdict */
    uint64_t offset;
    uint64_t lost_bytes;
};
