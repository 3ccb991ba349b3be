// SPDX-License-Identifier: ISC
#include "lib/os/os_stall.h"

#include "lib/os/os_process.h"

void os_stall_begin(struct os_stall *stall)
{
    stall->bytes = os_process_moved_bytes(stall->pid);
}

bool os_stall_detected(struct os_stall *stall)
{
    uint64_t least = (uint64_t)(stall->window.ns / (ppn_seconds(1).ns / OS_STALL_BYTES_PER_S));
    uint64_t before = stall->bytes;

    os_stall_begin(stall);
    return stall->bytes <= before + least;
}
