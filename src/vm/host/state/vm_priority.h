// SPDX-License-Identifier: ISC
#pragma once

/* A VM that waits to start, perhaps for its key, its voters or the pause after a crash, keeps its
 * claim to memory against VMs of a lower priority (lib/model/priority.h). */

#include <stdint.h>

struct vm_host;

/* How much of the free memory goes to waiting VMs with a higher priority than this. */
uint64_t vm_priority_claimed_bytes(const struct vm_host *host, uint32_t priority,
                                   uint64_t free_bytes);
