// SPDX-License-Identifier: ISC
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "lib/os/os_mounts.h"
#include "os_test.h"

#define AUTOMOUNT "30 1 0:40 / /mnt/disk rw - autofs systemd-1 rw,timeout=60\n"
#define DISK      "31 30 8:17 / /mnt/disk rw - ext4 /dev/sdb1 rw\n"
#define SHARE     "32 1 0:41 / /mnt/disk rw - cifs //nas/backups rw\n"

static struct os_mounts mounts_in(const char *table)
{
    char path[64];
    int fd = memfd_create("mounts", MFD_CLOEXEC);
    cr_assert_eq(write(fd, table, strlen(table)), (ssize_t)strlen(table));
    (void)snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);

    struct os_mounts mounts = os_mounts_above(path, "/mnt/disk/ppn");
    os_close(&fd);
    return mounts;
}

Test(mounts, an_automounter_changes_nothing)
{
    cr_expect_neq(mounts_in(DISK).digest, mounts_in("").digest);
    cr_expect_eq(mounts_in(AUTOMOUNT DISK).digest, mounts_in(AUTOMOUNT).digest);
}

Test(mounts, only_a_local_disk_that_stays_mounted_is_probed)
{
    cr_expect(mounts_in(DISK).fails_silently);
    cr_expect_not(mounts_in(AUTOMOUNT DISK).fails_silently);
    cr_expect_not(mounts_in(DISK SHARE).fails_silently);

    cr_expect(mounts_in(DISK).is_local);
    cr_expect_not(mounts_in(AUTOMOUNT DISK).is_local);
    cr_expect_not(mounts_in(DISK SHARE).is_local);
}
