// SPDX-License-Identifier: ISC
/* Finds the volumes of a disk, and where the guest mounts them. The inspection of libguestfs would do
 * that too, but it takes minutes under emulation, and it reads the whole registry of Windows. */

#include <mntent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "files/reader/files_guest.h"

enum { FSTAB_MAX = 64 * 1024 };

struct device {
    const char *name;
    char **tags; /* of blkid: a key, its value, and so on; may be NULL */
    bool used;
};

struct search {
    struct files_guest *guest;
    struct device devices[FILES_VOLUMES_MAX];
    unsigned count;
};

static const char *tag(const struct device *device, const char *key)
{
    for (char **one = device->tags; one != NULL && *one != NULL; one += 2) {
        if (strcmp(one[0], key) == 0)
            return one[1];
    }
    return "";
}

static bool has_type(const struct device *device, const char *type)
{
    return strcmp(tag(device, "TYPE"), type) == 0;
}

static void probe(struct search *search, char **names)
{
    for (; names != NULL && *names != NULL && search->count < FILES_VOLUMES_MAX; names++) {
        struct device device = {*names, guestfs_blkid(search->guest->g, *names), false};
        device.used = has_type(&device, "swap") || has_type(&device, "LVM2_member");
        search->devices[search->count++] = device;
    }
}

static void add(struct files_guest *guest, const char *device, const char *point,
                const char *subvolume)
{
    if (guest->count == FILES_VOLUMES_MAX)
        return;
    struct files_volume *volume = &guest->volumes[guest->count++];
    (void)snprintf(volume->device, sizeof(volume->device), "%s", device);
    (void)snprintf(volume->options, sizeof(volume->options), "ro,%.*s",
                   (int)strcspn(subvolume, ","), subvolume);
    volume->apart = point == NULL;
    if (point != NULL) {
        (void)snprintf(volume->path, sizeof(volume->path), "%s", point);
        guest->has_root |= strcmp(point, "/") == 0;
        return;
    }
    (void)snprintf(volume->path, sizeof(volume->path), "/@%s",
                   device + strnlen(device, strlen("/dev/")));
    for (char *slash; (slash = strchr(volume->path + 1, '/')) != NULL;)
        *slash = '-';
}

static const char *after(const char *text, const char *start)
{
    return strncmp(text, start, strlen(start)) == 0 ? text + strlen(start) : NULL;
}

/* Device-mapper writes /dev/my-vg/lv as my--vg-lv. */
static bool is_mapped_as(const char *device, const char *mapped)
{
    for (device = after(device, "/dev/"); device != NULL && *device != '\0'; device++) {
        const char *spelt = *device == '-' ? "--" : *device == '/' ? "-" : (char[]){*device, '\0'};
        mapped = after(mapped, spelt);
        if (mapped == NULL)
            return false;
    }
    return *mapped == '\0';
}

/* Whether the first field of a line of fstab means this device. */
static bool means(const char *field, const struct device *device)
{
    static const char *const ways[][2] = {{"UUID=", "UUID"},
                                          {"LABEL=", "LABEL"},
                                          {"PARTUUID=", "PART_ENTRY_UUID"},
                                          {"PARTLABEL=", "PART_ENTRY_NAME"},
                                          {"/dev/disk/by-uuid/", "UUID"},
                                          {"/dev/disk/by-label/", "LABEL"}};
    const char *rest, *number = after(device->name, "/dev/sda");
    for (size_t i = 0; i < sizeof(ways) / sizeof(ways[0]); i++) {
        rest = after(field, ways[i][0]);
        if (rest == NULL)
            continue;
        const char *value = tag(device, ways[i][1]);
        rest += *rest == '"';
        return *value != '\0' && strlen(value) == strcspn(rest, "\"") && after(rest, value) != NULL;
    }
    rest = after(field, "/dev/mapper/");
    if (rest != NULL)
        return is_mapped_as(device->name, rest);
    rest = after(field, "/dev/vda");
    if (rest != NULL)
        return number != NULL && strcmp(rest, number) == 0;
    return strcmp(field, device->name) == 0;
}

/* A device that is not found may be damaged. It stays, so that its folder is an error and not empty. */
static void add_line(struct search *search, const struct mntent *line)
{
    const char *subvolume = hasmntopt(line, "subvol"), *name = NULL;
    if (line->mnt_dir[0] != '/' || strcmp(line->mnt_dir, "/") == 0)
        return;
    for (struct device *one = search->devices; one < search->devices + search->count; one++) {
        if (name == NULL && means(line->mnt_fsname, one)) {
            name = one->name;
            one->used = true;
        }
    }
    if (name == NULL && !hasmntopt(line, "noauto") && !hasmntopt(line, "nofail") &&
        (strchr(line->mnt_fsname, '=') != NULL || after(line->mnt_fsname, "/dev/") != NULL))
        name = "missing";
    if (name != NULL)
        add(search->guest, name, line->mnt_dir, subvolume != NULL ? subvolume : "");
}

static bool read_fstab(struct search *search)
{
    size_t size = 0;
    char *text = guestfs_pread(search->guest->g, "/etc/fstab", FSTAB_MAX, 0, &size);
    FILE *file = text != NULL && size > 0 ? fmemopen(text, size, "r") : NULL;
    for (const struct mntent *line; file != NULL && (line = getmntent(file)) != NULL;)
        add_line(search, line);
    if (file != NULL)
        (void)fclose(file);
    bool found = text != NULL;
    free(text);
    return found;
}

static bool has_windows(guestfs_h *g)
{
    char *path = guestfs_case_sensitive_path(g, "/windows/system32/config");
    bool found = path != NULL && guestfs_is_dir(g, path) == 1;
    free(path);
    return found;
}

/* After the default subvolume come those in which Ubuntu, Debian and Fedora have their root. */
static void try_as_root(struct search *search, struct device *device)
{
    static const char *const options[] = {"ro,", "ro,subvol=@", "ro,subvol=@rootfs",
                                          "ro,subvol=root"};
    struct files_guest *guest = search->guest;
    size_t count = has_type(device, "btrfs") ? sizeof(options) / sizeof(options[0]) : 1;
    for (size_t i = 0; i < count && !guest->has_root; i++) {
        if (guestfs_mount_options(guest->g, options[i], device->name, "/") != 0)
            continue;
        device->used = has_type(device, "ntfs") ? has_windows(guest->g) : read_fstab(search);
        if (device->used)
            add(guest, device->name, "/", options[i] + strlen("ro,"));
        (void)guestfs_umount_all(guest->g);
    }
}

static int by_path(const void *one, const void *other)
{
    return strcmp(((const struct files_volume *)one)->path,
                  ((const struct files_volume *)other)->path);
}

void files_volumes_find(struct files_guest *guest)
{
    struct search search = {.guest = guest};
    char **partitions = guestfs_list_partitions(guest->g), **logical = guestfs_lvs(guest->g);
    probe(&search,
          partitions != NULL && partitions[0] != NULL ? partitions : (char *[]){"/dev/sda", NULL});
    probe(&search, logical);
    struct device *end = search.devices + search.count;
    for (struct device *one = search.devices; one < end && !guest->has_root; one++) {
        if (!one->used && !has_type(one, "") && !has_type(one, "vfat"))
            try_as_root(&search, one);
    }
    /* Beside a system, a partition of an unknown kind is mostly the boot loader's. Without a system
     * it may be the damaged root, which people must see. */
    for (struct device *one = search.devices; one < end; one++) {
        if (!one->used && (!has_type(one, "") || !guest->has_root))
            add(guest, one->name, NULL, "");
        files_free_list(one->tags);
    }
    if (!guest->has_root && guest->count == 1) {
        guest->has_root = true;
        guest->volumes[0].apart = false;
        guest->volumes[0].path[1] = '\0';
    }
    qsort(guest->volumes, guest->count, sizeof(guest->volumes[0]), by_path);
    files_free_list(partitions);
    files_free_list(logical);
}
