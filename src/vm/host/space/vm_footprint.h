// SPDX-License-Identifier: ISC
#pragma once

/* Lists the VMs with what is needed to measure their use of CPU, memory, disk and network. */

#include <sys/types.h>

#include "lib/base/id.h"
#include "lib/model/vm.h"

struct vm_host;
struct vm_qmp;

struct vm_footprint {
    struct ppn_request_id id;
    uint32_t slot, vcpus;
    uint64_t disk_used_bytes;
    struct ppn_io_limits io_limits;
    pid_t pid;          /* 0 if the VM is off */
    struct vm_qmp *qmp; /* may be NULL; valid until the caller returns to the loop */
};

/* Iterates over the VMs outside the trash. Start with *cursor = 0. Returns false at the end. */
bool vm_footprint_next(const struct vm_host *host, uint32_t *cursor, struct vm_footprint *vm);
