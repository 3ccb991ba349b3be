// SPDX-License-Identifier: ISC
/* Updates the mounts below MEDIA to match the destinations and the disks that are plugged in. */

#include <errno.h>
#include <fcntl.h>
#include <pwd.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/json.h"
#include "lib/os/os_file.h"
#include "lib/os/os_process.h"
#include "services/backup/usb/usb.h"

#define OPTIONS "nosuid,nodev,noexec"

struct mounts {
    struct usb_job *job;
    json_t *volumes; /* the volumes that are plugged in, by the path of their destination */
    bool unmount_others;
};

static bool is_mounted_at(const json_t *volume, const char *point)
{
    struct stat device, folder;
    return stat(ppn_json_text(volume, "device"), &device) == 0 && stat(point, &folder) == 0 &&
           folder.st_dev == device.st_rdev;
}

/* The unmount is lazy, so that a backup that still runs there can end. */
static bool unmount_if_stale(void *context, const char *name)
{
    const struct mounts *mounts = context;
    char point[OS_PATH_MAX], path[OS_PATH_MAX];
    if (strlen(name) != USB_ID_DIGITS || name[strspn(name, "0123456789abcdef")] != '\0' ||
        os_path_join(point, sizeof(point), mounts->job->media, name) != PPN_OK ||
        os_path_join(path, sizeof(path), point, "ppn") != PPN_OK)
        return true;
    const json_t *volume = json_object_get(mounts->volumes, path);
    if (!is_mounted_at(volume, point) ||
        (mounts->unmount_others && !usb_is_destination(mounts->job, volume))) {
        (void)umount2(point, MNT_DETACH | UMOUNT_NOFOLLOW);
        (void)rmdir(point);
    }
    return true;
}

static void mount_volume(struct usb_job *job, const json_t *volume)
{
    const char *path = ppn_json_text(volume, "path"), *type = ppn_json_text(volume, "type");
    const struct passwd *account = getpwnam("ppn-backup");
    char point[OS_PATH_MAX], options[128] = OPTIONS;
    (void)snprintf(point, sizeof(point), "%.*s", (int)(strrchr(path, '/') - path), path);
    if (is_mounted_at(volume, point))
        return;
    /* FAT and exFAT have one owner for all files, which must be restic's user. */
    if (strcmp(type, "ext4") != 0)
        (void)snprintf(options, sizeof(options), OPTIONS ",uid=%u,umask=077%s",
                       account != NULL ? account->pw_uid : OS_NOBODY,
                       strcmp(type, "vfat") == 0 ? ",quiet" : "");
    const char *const argv[] = {"mount",
                                "--internal-only",
                                "-t",
                                type,
                                "-o",
                                options,
                                ppn_json_text(volume, "device"),
                                point,
                                NULL};
    if (os_directory_make(point, 0755, &job->failure) == PPN_OK &&
        usb_run(job, argv, NULL, NULL) == PPN_OK)
        (void)json_object_set_new(job->answer, "mounted", json_true());
    else
        (void)rmdir(point);
}

/* If a disk and its clone are both plugged in, the one that is mounted is kept. */
static void collect(json_t *volumes, json_t *volume)
{
    const char *path = ppn_json_text(volume, "path");
    char point[OS_PATH_MAX];
    if (path[0] == '\0')
        return;
    (void)snprintf(point, sizeof(point), "%.*s", (int)(strrchr(path, '/') - path), path);
    if (json_object_get(volumes, path) == NULL || is_mounted_at(volume, point))
        (void)json_object_set(volumes, path, volume);
}

static void reconcile(struct usb_job *job, const json_t *disks, bool unmount_others)
{
    struct mounts mounts = {job, json_object(), unmount_others};
    json_t *disk, *volume;
    const char *path;
    size_t i, j;
    json_array_foreach(disks, i, disk)
    {
        json_array_foreach(json_object_get(disk, "volumes"), j, volume)
        {
            collect(mounts.volumes, volume);
        }
    }
    if (os_directory_each(job->media, unmount_if_stale, &mounts, &job->failure) == PPN_OK)
        json_object_foreach(mounts.volumes, path, volume)
        {
            if (usb_is_destination(job, volume))
                mount_volume(job, volume);
        }
    json_decref(mounts.volumes);
}

/* Whether the request has a destination below MEDIA. */
static bool has_destinations(const struct usb_job *job)
{
    const char *path;
    json_t *value;
    json_object_foreach(json_object_get(job->request, "places"), path, value)
    {
        if (strncmp(path, job->media, strlen(job->media)) == 0)
            return true;
    }
    return false;
}

enum ppn_error usb_mount(struct usb_job *job, bool unmount_others)
{
    /* A machine that has never had such a destination gets no folder, and its disks are not
     * woken. */
    if (!has_destinations(job) && !(unmount_others && os_file_exists(job->media)))
        return PPN_OK;
    if (os_directory_make_all(job->media, 0755, &job->failure) != PPN_OK)
        return job->failure.code;
    int lock = open(job->media, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (lock < 0)
        return ppn_fail(&job->failure, PPN_ERROR_IO, "%s: %s", job->media, strerror(errno));
    (void)flock(lock, LOCK_EX);
    json_t *disks = usb_list(job);
    if (disks != NULL)
        reconcile(job, disks, unmount_others);
    json_decref(disks);
    close(lock);
    return job->failure.code;
}
