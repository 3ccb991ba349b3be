// SPDX-License-Identifier: ISC
#pragma once

#include <dirent.h>
#include <stdint.h>

/* The number of open descriptors of this process; 0 when unknown. */
static inline uint32_t count_open_files(void)
{
    DIR *directory = opendir("/proc/self/fd");
    uint32_t count = 0;
    if (!directory)
        return 0;
    for (const struct dirent *entry = readdir(directory); entry; entry = readdir(directory))
        count += entry->d_name[0] != '.';
    closedir(directory);
    return count - 1; /* less the directory itself */
}
