// SPDX-License-Identifier: ISC
/* The answers of Debian's kernel, which CI's own kernel may not give. tests/system/vm/btrfs uses a real
 * file system. */
#include "lib/os/os_btrfs.h"

#include <criterion/criterion.h>
#include <linux/btrfs.h>
#include <linux/magic.h>
#include <sys/vfs.h>

int fake_statfs(const char *path, struct statfs *about) __asm__("__wrap_statfs");
int fake_ioctl(int fd, unsigned long request, void *answer) __asm__("__wrap_ioctl");

int fake_statfs(const char *path, struct statfs *about)
{
    (void)path;
    *about = (struct statfs){.f_type = BTRFS_SUPER_MAGIC};
    return 0;
}

int fake_ioctl(int fd, unsigned long request, void *answer)
{
    (void)fd;
    if (request != BTRFS_IOC_GET_SUBVOL_INFO)
        return 0;

    *(struct btrfs_ioctl_get_subvol_info_args *)answer =
        (struct btrfs_ioctl_get_subvol_info_args){.treeid = 256, .parent_id = 5};
    return 1;
}

Test(btrfs, a_positive_result_is_a_success)
{
    struct os_btrfs about;
    cr_assert(os_btrfs_read("/", &about));
    cr_expect(about.subvolume == 256 && about.parent_subvolume == 5 && !about.redundant);
}
