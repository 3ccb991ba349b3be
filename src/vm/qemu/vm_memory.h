// SPDX-License-Identifier: ISC
#pragma once

/* The host's view of the memory of a QEMU process. */

#include <stdint.h>
#include <sys/types.h>

/* Reads the private memory of a process, including any in swap. Returns false if it has exited. */
bool vm_memory_resident(pid_t pid, uint64_t *bytes);

/* While this is set, new child processes get no transparent huge pages. A balloon returns single
 * pages, and khugepaged would fill the gaps again. Returns the previous setting. */
bool vm_memory_forbid_huge_pages(bool forbidden);
