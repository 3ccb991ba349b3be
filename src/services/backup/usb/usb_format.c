// SPDX-License-Identifier: ISC
/* Erases a disk, and gives it one partition with ext4. */

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#include "lib/base/json.h"
#include "services/backup/usb/usb.h"

#define IN_USE "this disk is in use: it is mounted, or part of the system. Nothing was changed"

/* The caller releases the disk. On failure it returns NULL and sets job->failure. */
static json_t *find(struct usb_job *job, const char *key, const char *wanted)
{
    json_t *disks = usb_list(job), *disk, *found = NULL;
    size_t i;
    json_array_foreach(disks, i, disk)
    {
        if (found == NULL && strcmp(ppn_json_text(disk, key), wanted) == 0)
            found = json_incref(disk);
    }
    if (found == NULL && disks != NULL)
        (void)ppn_fail(&job->failure, PPN_ERROR_NOT_FOUND,
                       "that disk is gone, or its contents have changed: list the disks again");
    json_decref(disks);
    return found;
}

static enum ppn_error check(struct usb_job *job, const json_t *disk)
{
    const json_t *volume;
    size_t i;
    json_array_foreach(json_object_get(disk, "volumes"), i, volume)
    {
        if (usb_is_destination(job, volume))
            return ppn_fail(&job->failure, PPN_ERROR_REFUSED,
                            "this disk has backups of this pool, so it was not formatted");
    }
    if (json_is_true(json_object_get(disk, "read_only")))
        return ppn_fail(&job->failure, PPN_ERROR_READ_ONLY, "this disk is write-protected");
    if (json_is_true(json_object_get(disk, "in_use")))
        return ppn_fail(&job->failure, PPN_ERROR_REFUSED, IN_USE);
    /* The kernel also knows of uses that lsblk misses, such as a mount in a container. */
    int fd = open(ppn_json_text(disk, "device"), O_RDONLY | O_EXCL | O_CLOEXEC);
    if (fd < 0)
        return ppn_fail(&job->failure, PPN_ERROR_REFUSED, "%s",
                        errno == EBUSY ? IN_USE : strerror(errno));
    close(fd);
    return PPN_OK;
}

/* Partitions are wiped before their table, so that nothing old shows in the new one. */
static enum ppn_error partition(struct usb_job *job, const json_t *disk)
{
    const json_t *volumes = json_object_get(disk, "volumes");
    const char *device = ppn_json_text(disk, "device");
    for (size_t i = json_array_size(volumes); i-- > 0;) {
        const char *part = ppn_json_text(json_array_get(volumes, i), "device");
        /* Without --force, wipefs skips a partition table inside a partition. */
        if (usb_run(job, (const char *const[]){"wipefs", "--all", "--force", part, NULL}, NULL,
                    NULL) != PPN_OK)
            return job->failure.code;
    }
    return usb_run(job,
                   (const char *const[]){"sfdisk", "--quiet", "--lock=no", "--wipe=always",
                                         "--wipe-partitions=always", device, NULL},
                   "label: gpt\ntype=linux\n", NULL);
}

/* restic's files are large, so a few inodes are enough, and a large disk is ready in seconds. */
static enum ppn_error make_file_system(struct usb_job *job, const char *device)
{
    json_t *disk = find(job, "device", device);
    const json_t *volumes = json_object_get(disk, "volumes");
    const char *part = ppn_json_text(json_array_get(volumes, 0), "device");
    if (disk != NULL && (json_array_size(volumes) != 1 || strcmp(part, device) == 0))
        (void)ppn_fail(&job->failure, PPN_ERROR_IO,
                       "the new partition did not appear: plug the disk in again, and format it");
    else if (disk != NULL)
        job->failure.code =
            usb_run(job,
                    (const char *const[]){"mkfs.ext4", "-q", "-L", "PPN backups", "-m", "0", "-i",
                                          "131072", "-E", "nodiscard", part, NULL},
                    NULL, NULL);
    json_decref(disk);
    return job->failure.code;
}

/* While the device is open, no other disk gets its name. The lock excludes udev and a second
 * format, so the disk is checked again while the lock is held. */
static enum ppn_error format_locked(struct usb_job *job, const char *device)
{
    int lock = open(device, O_RDONLY | O_CLOEXEC);
    if (lock < 0)
        return ppn_fail(&job->failure, PPN_ERROR_IO, "%s: %s", device, strerror(errno));
    (void)flock(lock, LOCK_EX);
    json_t *disk = find(job, "id", ppn_json_text(job->request, "disk"));
    bool done = disk != NULL && check(job, disk) == PPN_OK && partition(job, disk) == PPN_OK &&
                make_file_system(job, device) == PPN_OK;
    json_decref(disk);
    close(lock);
    return done ? PPN_OK : job->failure.code;
}

enum ppn_error usb_format(struct usb_job *job)
{
    json_t *disk = find(job, "id", ppn_json_text(job->request, "disk"));
    if (disk != NULL && format_locked(job, ppn_json_text(disk, "device")) == PPN_OK) {
        /* udev may read the partitions again. A machine without udev has nothing to wait for. */
        struct usb_job settle = *job;
        enum ppn_error ignored = usb_run(
            &settle, (const char *const[]){"udevadm", "settle", "--timeout=30", NULL}, NULL, NULL);
        (void)ignored;
        (void)json_object_set_new(job->answer, "disk",
                                  find(job, "device", ppn_json_text(disk, "device")));
    }
    json_decref(disk);
    return job->failure.code;
}
