// SPDX-License-Identifier: ISC
#pragma once

/* The protocol between the daemon and ppn-check (vm/job/vm_helper.h). */

#include <stdint.h>

#include "lib/image/check/qcow2_check.h"

enum { VM_CHECK_PROTOCOL = 1, VM_CHECK_FD_DISK = 3, VM_CHECK_FD_KEPT = 4 };

struct vm_check_request {
    uint32_t protocol;
    /* 1 or 0. A salvage needs a writable disk, and an empty file as FD_KEPT. */
    uint32_t salvage;
    uint64_t spare_bytes; /* the most that a salvage may write to FD_KEPT */
};

struct vm_check_answer {
    enum qcow2_verdict verdict;
    uint64_t offset;
    uint64_t lost_bytes;
};
