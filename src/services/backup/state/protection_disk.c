// SPDX-License-Identifier: ISC
#include "services/backup/state/protection_disk.h"

#include <limits.h>
#include <mntent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/json.h"
#include "lib/base/name.h"
#include "lib/os/os_file.h"

#define BY_UUID "/dev/disk/by-uuid"
/* Root can reach a share or a volume even while it is not mounted, and PPN cannot tell whether it
 * is connected. */
#define NEVER_OFFLINE "-"
/* The contents of a tmpfs are gone when it is unmounted. */
#define WHILE_MOUNTED "tmpfs"

enum { SOURCE_TEXT = 256, UUID_TEXT = 64 };

struct mounted {
    const char *root;
    char source[PATH_MAX]; /* "" if the path is on the system's own file system */
    char uuid[UUID_TEXT];
};

static bool covers(const char *folder, const char *path)
{
    size_t size = strlen(folder);
    return strncmp(path, folder, size) == 0 &&
           (size == 1 || path[size] == '\0' || path[size] == '/');
}

static bool find_source(struct mounted *mounted, const char *path)
{
    char line[2 * PATH_MAX], system[SOURCE_TEXT] = "";
    struct mntent entry;
    size_t longest = 0;

    (void)snprintf(line, sizeof(line), "%s/proc/self/mounts", mounted->root);
    FILE *table = setmntent(line, "re");
    if (table == NULL)
        return false;

    while (getmntent_r(table, &entry, line, sizeof(line)) != NULL) {
        const char *source =
            strcmp(entry.mnt_type, "tmpfs") == 0 ? WHILE_MOUNTED : entry.mnt_fsname;
        if (strcmp(entry.mnt_dir, "/") == 0)
            (void)ppn_text_copy(system, sizeof(system), source);
        if (covers(entry.mnt_dir, path) && strlen(entry.mnt_dir) >= longest) {
            longest = strlen(entry.mnt_dir);
            (void)ppn_text_copy(mounted->source, SOURCE_TEXT, source);
        }
    }
    (void)endmntent(table);

    if (strcmp(mounted->source, system) == 0)
        mounted->source[0] = '\0';
    return true;
}

static bool take_if_mounted(void *context, const char *uuid)
{
    struct mounted *mounted = context;
    char link[PATH_MAX], device[PATH_MAX];

    (void)snprintf(link, sizeof(link), "%s" BY_UUID "/%s", mounted->root, uuid);
    if (realpath(link, device) != NULL && strcmp(strrchr(device, '/') + 1, mounted->source) == 0)
        (void)ppn_text_copy(mounted->uuid, sizeof(mounted->uuid), uuid);
    return true;
}

static bool take_device(void *context, const char *name)
{
    struct mounted *mounted = context;

    (void)ppn_text_copy(mounted->source, sizeof(mounted->source), name);
    return true;
}

/* A LUKS volume can be closed while its disk stays plugged in, so the underlying device is used. */
static void identify(struct mounted *mounted)
{
    char path[2 * PATH_MAX], device[PATH_MAX];
    bool in_memory = strcmp(mounted->source, WHILE_MOUNTED) == 0;

    (void)ppn_text_copy(mounted->uuid, UUID_TEXT, in_memory ? WHILE_MOUNTED : NEVER_OFFLINE);
    (void)snprintf(path, sizeof(path), "%s%s", mounted->root, mounted->source);
    if (!covers("/dev", mounted->source) || realpath(path, device) == NULL)
        return;

    (void)take_device(mounted, strrchr(device, '/') + 1);
    (void)snprintf(path, sizeof(path), "%s/sys/class/block/%s/slaves", mounted->root,
                   mounted->source);
    if (strncmp(mounted->source, "dm-", strlen("dm-")) == 0 &&
        os_directory_each(path, take_device, mounted, NULL) != PPN_OK)
        return;

    /* LVM on LUKS, or RAID, can likewise be stopped while its disks stay. */
    (void)snprintf(path, sizeof(path), "%s" BY_UUID, mounted->root);
    if (strncmp(mounted->source, "dm-", strlen("dm-")) != 0 &&
        strncmp(mounted->source, "md", strlen("md")) != 0)
        (void)!os_directory_each(path, take_if_mounted, mounted, NULL);
}

/* A disk that is plugged in can be destroyed even if it is not mounted, so it is looked up by its
 * UUID. */
static bool is_offline(const struct mounted *mounted, const char *uuid)
{
    char link[PATH_MAX];
    if (strcmp(uuid, WHILE_MOUNTED) == 0)
        return strcmp(mounted->source, WHILE_MOUNTED) != 0;

    (void)snprintf(link, sizeof(link), "%s" BY_UUID "/%s", mounted->root, uuid);
    return uuid[0] != '\0' && strcmp(uuid, NEVER_OFFLINE) != 0 && access(link, F_OK) != 0;
}

json_t *protection_disk_fields(const char *root, const json_t *record, const char *folder,
                               bool written)
{
    struct mounted mounted = {.root = root};
    if (!find_source(&mounted, folder))
        return NULL;

    if (!written)
        return json_pack("{s:b}", "offline", is_offline(&mounted, ppn_json_text(record, "disk")));
    identify(&mounted);
    return json_pack("{s:s, s:b}", "disk", mounted.uuid, "offline", false);
}
