// SPDX-License-Identifier: ISC
#include "daemon/disk_probe.h"

#include <errno.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#include "lib/os/os_disk_probe.h"
#include "lib/os/os_mounts.h"

static int probe_folder(const char *folder, bool has_file)
{
    char path[OS_PATH_MAX];
    struct statvfs disk;

    if (statvfs(folder, &disk) == 0 && (disk.f_flag & ST_RDONLY) != 0)
        return EROFS;
    if (!has_file || os_path_join(path, sizeof(path), folder, NODE_DISK_PROBE_FILE) != PPN_OK)
        return 0;
    return os_disk_probe_file(path, true);
}

void node_disks_init(struct node_disks *disks, const char *state_dir)
{
    disks->state_dir = state_dir;
    disks->last_tried = state_dir;
    disks->vms_was_mounted =
        os_path_join(disks->vms, sizeof(disks->vms), state_dir, "vms") == PPN_OK &&
        os_mounts_has_own(disks->vms);
}

/* The folder of the VMs gets a file only while it is a disk of its own. Its mount point must stay
 * empty, because that is how a start notices a missing disk (founded.h). */
int node_disks_check(struct node_disks *disks)
{
    struct stat state, vms;

    disks->last_tried = disks->state_dir;
    int error_number = probe_folder(disks->state_dir, true);
    if (error_number != 0 || stat(disks->state_dir, &state) != 0)
        return error_number;

    disks->last_tried = disks->vms;
    if (stat(disks->vms, &vms) != 0)
        return errno == EIO ? EIO : 0;
    if (disks->vms_was_mounted && !os_mounts_has_own(disks->vms))
        return ENOMEDIUM;
    return probe_folder(disks->vms, vms.st_dev != state.st_dev);
}
