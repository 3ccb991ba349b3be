// SPDX-License-Identifier: ISC
#include "base/disk.h"

uint64_t ppn_disk_reserve(uint64_t total_bytes)
{
    uint64_t share = total_bytes / PPN_DISK_RESERVE_SHARE;
    uint64_t small = total_bytes / PPN_DISK_RESERVE_SMALL_SHARE;
    if (share > PPN_DISK_RESERVE_MAX_BYTES)
        return PPN_DISK_RESERVE_MAX_BYTES;
    if (share > PPN_DISK_RESERVE_MIN_BYTES)
        return share;
    return total_bytes > 0 && small < PPN_DISK_RESERVE_MIN_BYTES ? small
                                                                 : PPN_DISK_RESERVE_MIN_BYTES;
}

uint64_t ppn_disk_spare(uint64_t total_bytes, uint64_t free_bytes)
{
    uint64_t reserve = ppn_disk_reserve(total_bytes);
    return free_bytes > reserve ? free_bytes - reserve : 0;
}

uint64_t ppn_disk_lacking_mib(uint64_t total_bytes, uint64_t free_bytes, uint64_t bytes)
{
    if (bytes <= ppn_disk_spare(total_bytes, free_bytes))
        return 0;
    return ((bytes + ppn_disk_reserve(total_bytes) - free_bytes) >> 20) + 1;
}

uint64_t ppn_disk_default(uint64_t most_bytes)
{
    return most_bytes < PPN_DISK_DEFAULT_BYTES ? most_bytes >> 30 << 30 : PPN_DISK_DEFAULT_BYTES;
}
