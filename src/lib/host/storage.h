// SPDX-License-Identifier: ISC
#pragma once

/* Detects how the operating system affects the disks of VMs and replicas. Copy-on-write uses more
 * space than PPN reserves, and system snapshots copy the disks and can restore old versions of
 * them. */

#include <stdint.h>

enum { HOST_FOLDER_MAX = 256, HOST_SNAPPER_NAME_MAX = 64 };

enum host_timeshift { HOST_TIMESHIFT_NONE, HOST_TIMESHIFT_RSYNC, HOST_TIMESHIFT_BTRFS };

struct host_storage {
    enum host_timeshift timeshift; /* the mode in which Timeshift's snapshots affect the disks */
    uint32_t cow_disks;
    char folder[HOST_FOLDER_MAX]; /* the state folder, without symbolic links */
    char
        snapper[HOST_SNAPPER_NAME_MAX]; /* a Snapper configuration that includes the disks, or "" */
    bool redundant;                     /* btrfs keeps copy-on-write here (lib/os/os_btrfs.h) */
};

/* `root` is a prefix for the files of the system, but not for `state_dir`. It blocks. */
struct host_storage host_storage(const char *root, const char *state_dir);
