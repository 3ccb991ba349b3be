// SPDX-License-Identifier: ISC
/* Paths are those that the guest saw. A volume that it does not mount is a folder "/@NAME". */

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "services/files/reader/files_guest.h"

bool files_is_within(const char *path, const char *folder)
{
    size_t size = strcmp(folder, "/") == 0 ? 0 : strlen(folder);
    return strncmp(path, folder, size) == 0 && (path[size] == '/' || path[size] == '\0');
}

/* libguestfs can mount a file only read-write and without options, so this uses its shell.
 * Replaying a journal needs a writable device, and those writes end up in the overlay. If the file
 * is missing, the guest has used the plain folder, provided that it is not empty. */
static bool mount_loop(guestfs_h *g, const struct files_volume *volume)
{
    static const char steps[] =
        "read_only() { mount -o \"loop,$options\" \"$file\" \"$point\"; }\n"
        "[ -e \"$file\" ] || { [ -n \"$(ls -A \"$point\")\" ]; exit; }\n"
        "modprobe loop; read_only && exit\n"
        "outer=$(stat -c %m \"$file\") && mount -o remount,rw,noatime \"$outer\" &&\n"
        "    device=$(losetup --find --show \"$file\") &&\n"
        "    mount -o \"$options\" \"$device\" \"$point\" && umount \"$point\"\n"
        "udevadm settle; losetup --detach \"$device\"; mount -o remount,ro \"$outer\"\n"
        "read_only";
    char script[sizeof(steps) + (size_t)4 * FILES_VOLUME_NAME];
    if (strchr(volume->device, '\'') || strchr(volume->path, '\'') || strchr(volume->options, '\''))
        return false;
    (void)snprintf(script, sizeof(script), "file='/sysroot%s' point='/sysroot%s' options='%s'\n%s",
                   volume->device, volume->path, volume->options, steps);
    char *output = guestfs_debug(g, "sh", (char *[]){script, NULL});
    bool mounted = output != NULL;
    free(output);
    return mounted;
}

static void mount_one(guestfs_h *g, struct files_volume *one)
{
    const char *point = one->separate ? "/" : one->path;
    one->failure.code = PPN_OK;
    if (one->device[0] == '\0')
        (void)ppn_fail(
            &one->failure, PPN_ERROR_CORRUPT,
            "the volume that /etc/fstab names for %.60s was not found. List /: it may be a "
            "folder there whose name begins with @. If not, try another backup or snapshot",
            one->path);
    else if (one->loop ? !mount_loop(g, one)
                       : guestfs_mount_options(g, one->options, one->device, point) != 0)
        (void)ppn_fail(&one->failure, PPN_ERROR_CORRUPT,
                       "the guest's file system for %.40s (%.40s) cannot be read: it is "
                       "damaged, missing, or encrypted by the guest. Try another backup or "
                       "snapshot",
                       one->path, one->device);
}

/* Loop files are mounted last and unmounted first, because any other volume may contain them. */
static void mount_all(struct files_guest *guest, const struct files_volume *alone)
{
    struct files_volume *end = guest->volumes + guest->count;
    for (unsigned i = guest->count; guest->mounted && i-- > 0;) {
        if (guest->volumes[i].loop)
            (void)guestfs_umount(guest->g, guest->volumes[i].path);
    }
    (void)guestfs_umount_all(guest->g);
    for (struct files_volume *one = guest->volumes; one < end; one++) {
        if (alone != NULL ? one == alone : !one->separate && !one->bind && !one->loop)
            mount_one(guest->g, one);
    }
    for (struct files_volume *one = guest->volumes; alone == NULL && one < end; one++) {
        if (one->loop)
            mount_one(guest->g, one);
    }
    guest->alone = alone;
    guest->mounted = true;
}

const char *files_volumes_enter(struct files_guest *guest, const char *path)
{
    const struct files_volume *end = guest->volumes + guest->count, *alone = NULL;
    for (const struct files_volume *one = guest->volumes; one < end; one++)
        alone = one->separate && files_is_within(path, one->path) ? one : alone;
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
    const char *inner = path + (alone != NULL ? strlen(alone->path) : 0);
    guest->failure = files_volume_of(guest, inner)->failure;
    return guest->failure.code == PPN_OK ? inner : NULL;
}

const struct files_volume *files_volume_of(const struct files_guest *guest, const char *path)
{
    const struct files_volume *one = guest->volumes + guest->count - 1;
    while (one > guest->volumes && (one->separate || !files_is_within(path, one->path)))
        one--;
    return guest->alone != NULL ? guest->alone : one;
}
