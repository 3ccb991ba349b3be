// SPDX-License-Identifier: ISC
#include "lib/os/os_btrfs.h"

#include <fcntl.h>
#include <linux/btrfs.h>
#include <linux/btrfs_tree.h>
#include <linux/fs.h>
#include <linux/magic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/vfs.h>

#include "lib/os/os_file.h"

enum { SPACES_MAX = 64 }; /* kinds of block groups, times RAID profiles */

/* Returns -1 unless the path is on btrfs. */
static int open_on_btrfs(const char *path, int flags)
{
    struct statfs about;
    if (statfs(path, &about) != 0 || (uint32_t)about.f_type != BTRFS_SUPER_MAGIC)
        return -1;
    return open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC | flags);
}

/* A file system that does not answer counts as redundant, so that it keeps its checksums. */
static bool is_redundant(int fd)
{
    const uint64_t profiles = BTRFS_BLOCK_GROUP_PROFILE_MASK & ~BTRFS_BLOCK_GROUP_RAID0;
    struct btrfs_ioctl_space_args *list =
        calloc(1, sizeof(*list) + (SPACES_MAX * sizeof(list->spaces[0])));
    if (list == NULL)
        return true;

    list->space_slots = SPACES_MAX;
    bool redundant = ioctl(fd, BTRFS_IOC_SPACE_INFO, list) != 0;
    for (uint64_t i = 0; i < list->total_spaces && i < SPACES_MAX; i++) {
        uint64_t flags = list->spaces[i].flags;
        redundant |= (flags & BTRFS_BLOCK_GROUP_DATA) != 0 && (flags & profiles) != 0;
    }

    free(list);
    return redundant;
}

bool os_btrfs_read(const char *folder, struct os_btrfs *about)
{
    struct btrfs_ioctl_fs_info_args system = {0};
    struct btrfs_ioctl_get_subvol_info_args subvolume = {0};
    int fd = open_on_btrfs(folder, O_DIRECTORY);

    /* Only a negative result is a failure: Debian 12's kernel returns 1 for a subvolume. */
    bool known = fd >= 0 && ioctl(fd, BTRFS_IOC_FS_INFO, &system) == 0 &&
                 ioctl(fd, BTRFS_IOC_GET_SUBVOL_INFO, &subvolume) >= 0;

    *about = (struct os_btrfs){.subvolume = subvolume.treeid,
                               .parent_subvolume = subvolume.parent_id,
                               .redundant = known && is_redundant(fd)};
    memcpy(about->file_system, system.fsid, sizeof(about->file_system));
    os_close(&fd);
    return known;
}

bool os_btrfs_copies_on_write(const char *file)
{
    int flags = 0;
    int fd = open_on_btrfs(file, O_NOFOLLOW);
    bool copies = fd >= 0 && ioctl(fd, FS_IOC_GETFLAGS, &flags) == 0 && (flags & FS_NOCOW_FL) == 0;

    os_close(&fd);
    return copies;
}

/* A failure needs no report here, because each disk without the attribute raises a problem. */
void os_btrfs_disable_cow(const char *folder)
{
    int flags = 0;
    int fd = open_on_btrfs(folder, O_DIRECTORY);
    if (fd >= 0 && ioctl(fd, FS_IOC_GETFLAGS, &flags) == 0 && (flags & FS_NOCOW_FL) == 0 &&
        !is_redundant(fd)) {
        /* btrfs does not allow compression together with No_COW */
        flags = (flags & ~FS_COMPR_FL) | FS_NOCOW_FL;
        (void)ioctl(fd, FS_IOC_SETFLAGS, &flags);
    }

    os_close(&fd);
}
