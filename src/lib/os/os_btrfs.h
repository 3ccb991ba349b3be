// SPDX-License-Identifier: ISC
#pragma once

/* What btrfs knows about a file or folder. On other file systems, every answer is false and nothing
 * is changed. Any thread may call these functions. */

#include <stdint.h>

struct os_btrfs {
    uint8_t file_system[16];
    uint64_t subvolume, parent_subvolume;
    /* btrfs stores data twice or with parity, and uses its checksums to repair it */
    bool redundant;
};

bool os_btrfs_read(const char *folder, struct os_btrfs *about);

/* Whether the file is on btrfs, and each write to it goes to new blocks. */
bool os_btrfs_copies_on_write(const char *file);

/* Sets the attribute No_COW on a folder for disk images. New files and folders in it inherit it, and
 * existing files stay as they are.
 *
 * With copy-on-write, btrfs keeps an entire extent while any part of it is in use, so a disk can
 * take twice the space that PPN reserves. No_COW also turns off checksums, which PPN's scrubs
 * replace. A redundant file system is left alone: without checksums it cannot tell which copy is
 * good. */
void os_btrfs_disable_cow(const char *folder);
