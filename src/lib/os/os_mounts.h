// SPDX-License-Identifier: ISC
#pragma once

#include <stdint.h>

#define OS_MOUNTS_TABLE "/proc/self/mountinfo"

/* The mounts at or above a path, except the root. */
struct os_mounts {
    /* Changes when one is mounted, unmounted or made read-only. Mounts that an automounter makes are
     * left out, because they come and go with each use. */
    uint64_t digest;
    /* The path is on ext2 to ext4 or XFS, and not automounted. Such a file system can fail without a
     * change in the table, and opening a cached file there wakes nothing. */
    bool fails_silently;
    /* The path is on a file system of this machine that is not automounted. Its free space is known
     * without waking a disk or asking a server. */
    bool is_local;
};

/* It reads only the mount table, so it neither wakes a disk nor waits for a server. The path is
 * absolute, and symbolic links are not followed. */
struct os_mounts os_mounts_above(const char *table, const char *path);

/* Whether the folder is on another mount than its parent, which includes bind mounts. */
bool os_mounts_has_own(const char *folder);
