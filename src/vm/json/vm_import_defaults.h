// SPDX-License-Identifier: ISC
#pragma once

/* The size of a VM that is imported from a disk, unless the request sets it. It is the same as for
 * `ppn run`. The node applies it, and the import plan shows it. */

#include <stdint.h>

static inline uint32_t vm_import_default_cpus(bool windows)
{
    return windows ? 2 : 1;
}

static inline uint64_t vm_import_default_memory(bool windows)
{
    return (windows ? UINT64_C(4) : UINT64_C(1)) << 30;
}
