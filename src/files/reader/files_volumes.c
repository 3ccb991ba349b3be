// SPDX-License-Identifier: ISC
/* Paths are those that the guest saw. A volume that it does not mount is a folder "/@NAME". */

#include <string.h>

#include "files/reader/files_guest.h"

static bool is_within(const char *path, const char *folder)
{
    size_t size = strcmp(folder, "/") == 0 ? 0 : strlen(folder);
    return strncmp(path, folder, size) == 0 && (path[size] == '/' || path[size] == '\0');
}

static void mount_all(struct files_guest *guest, const struct files_volume *alone)
{
    (void)guestfs_umount_all(guest->g);
    for (struct files_volume *one = guest->volumes; one < guest->volumes + guest->count; one++) {
        if (alone != NULL ? one != alone : one->apart)
            continue;
        one->failure.code = PPN_OK;
        if (guestfs_mount_options(guest->g, one->options, one->device,
                                  one->apart ? "/" : one->path) != 0)
            (void)ppn_fail(&one->failure, PPN_ERROR_CORRUPT,
                           "the guest's file system for %.40s (%.40s) cannot be read: it is "
                           "damaged, missing, or encrypted by the guest. Try another backup or "
                           "snapshot",
                           one->path, one->device);
    }
    guest->alone = alone;
    guest->mounted = true;
}

const char *files_volumes_enter(struct files_guest *guest, const char *path, bool whole)
{
    const struct files_volume *end = guest->volumes + guest->count, *alone = NULL;
    for (const struct files_volume *one = guest->volumes; one < end; one++)
        alone = one->apart && is_within(path, one->path) ? one : alone;
    if (guest->count == 0) {
        (void)ppn_fail(&guest->failure, PPN_ERROR_CORRUPT,
                       "the disk has no file system that can be read: it is damaged, or encrypted "
                       "by the guest. Try another backup or snapshot");
        return NULL;
    }
    if (alone == NULL && !guest->has_root) {
        (void)ppn_fail(&guest->failure, PPN_ERROR_NOT_FOUND,
                       "no operating system was found on the disk, so each path begins with a "
                       "volume, such as %s; list / for the others",
                       guest->volumes[0].path);
        return NULL;
    }
    if (!guest->mounted || guest->alone != alone)
        mount_all(guest, alone);
    for (const struct files_volume *one = guest->volumes; one < end; one++) {
        bool needed = alone != NULL ? one == alone
                                    : !one->apart && (is_within(path, one->path) ||
                                                      (whole && is_within(one->path, path)));
        if (needed && one->failure.code != PPN_OK) {
            guest->failure = one->failure;
            return NULL;
        }
    }
    const char *inner = path + (alone != NULL ? strlen(alone->path) : 0);
    return inner[0] != '\0' ? inner : "/";
}
