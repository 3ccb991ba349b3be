// SPDX-License-Identifier: ISC
/* Finds the volumes of a disk, and where the guest mounts them. The inspection of libguestfs would do
 * that too, but it takes minutes under emulation, and it reads the whole registry of Windows. */

#include <ctype.h>
#include <fnmatch.h>
#include <mntent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/text.h"
#include "services/files/reader/files_guest.h"

enum { FSTAB_MAX = 64 * 1024 };

struct device {
    const char *name;
    char **tags;    /* from blkid: a key, its value, and so on; may be NULL */
    char *lvm_uuid; /* NULL until it is needed */
    bool used, bind, loop;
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
        struct device device = {*names, .tags = guestfs_blkid(search->guest->g, *names)};
        device.used = has_type(&device, "swap") || has_type(&device, "LVM2_member");
        search->guest->has_ntfs |= has_type(&device, "ntfs");
        search->devices[search->count++] = device;
    }
}

static void add(struct files_guest *guest, const struct device *device, const char *point,
                const char *subvolume)
{
    if (guest->count == FILES_VOLUMES_MAX)
        return;
    struct files_volume *volume = &guest->volumes[guest->count++];
    (void)snprintf(volume->device, sizeof(volume->device), "%s", device->name);
    volume->ntfs = has_type(device, "ntfs");
    volume->bind = device->bind;
    volume->loop = device->loop;
    volume->failed = json_object();
    (void)snprintf(volume->options, sizeof(volume->options), "ro,%.*s",
                   (int)strcspn(subvolume, ","), subvolume);
    volume->separate = point == NULL;
    if (point != NULL) {
        (void)snprintf(volume->path, sizeof(volume->path), "%s", point);
        guest->has_root |= strcmp(point, "/") == 0;
        return;
    }
    (void)snprintf(volume->path, sizeof(volume->path), "/@%s",
                   device->name + strnlen(device->name, strlen("/dev/")));
    for (char *slash; (slash = strchr(volume->path + 1, '/')) != NULL;)
        *slash = '-';
}

/* Device-mapper writes /dev/my-vg/lv as my--vg-lv. */
static bool is_mapped_as(const char *device, const char *mapped)
{
    for (device = ppn_text_after(device, "/dev/"); device != NULL && *device != '\0'; device++) {
        const char *spelt = *device == '-' ? "--" : *device == '/' ? "-" : (char[]){*device, '\0'};
        mapped = ppn_text_after(mapped, spelt);
        if (mapped == NULL)
            return false;
    }
    return *mapped == '\0';
}

/* fstab may quote a value, and udev writes a space as \x20. blkid writes `value` as `cat -v` does,
 * and with a backslash before characters that are special to a shell. */
static bool matches_escaped(const char *text, const char *value, bool any_case)
{
    int quote = *text == '"' || *text == '\'' ? *text++ : '\0';
    for (; *text != quote && *text != '\0'; text++) {
        uint8_t byte = (uint8_t)*text;
        if (ppn_text_after(text, "\\x") != NULL && strnlen(text, 4) == 4) {
            byte = (uint8_t)strtoul((char[]){text[2], text[3], '\0'}, NULL, 16);
            text += 3;
        }
        value += byte >= 0x80 && ppn_begins(value, "M-") ? 2 : 0;
        int wanted = iscntrl(byte & 0x7f) ? (byte & 0x7f) ^ '@' : byte & 0x7f;
        value += *value == (iscntrl(byte & 0x7f) ? '^' : '\\');
        if (any_case ? tolower((uint8_t)*value) != tolower(wanted) : *value != wanted)
            return false;
        value++;
    }
    return *value == '\0';
}

/* `id` has the UUIDs of the volume group and of the logical volume, without their dashes. */
static bool has_lvm_id(guestfs_h *g, struct device *device, const char *id)
{
    if (device->lvm_uuid == NULL && ppn_text_after(device->name, "/dev/sd") == NULL)
        device->lvm_uuid = guestfs_lvuuid(g, device->name);
    id += strlen(id) / 2;
    for (const char *at = device->lvm_uuid; at != NULL && *at != '\0'; at++) {
        if (*at != '-' && *at != *id++)
            return false;
    }
    return device->lvm_uuid != NULL && *id == '\0';
}

/* `disk` is a pattern for what precedes the partition's number. */
static bool is_partition(const char *field, const char *disk, const struct device *device)
{
    char pattern[FILES_VOLUME_NAME];
    const char *number = ppn_text_after(device->name, "/dev/sda");
    return number != NULL && snprintf(pattern, sizeof(pattern), "%s%s", disk, number) > 0 &&
           fnmatch(pattern, field, FNM_EXTMATCH) == 0;
}

/* The appliance has the disks in the guest's order, so its /dev/sdb is data disk 1. */
static bool is_on_data_disk(const char *field, const struct device *device)
{
    char pattern[FILES_VOLUME_NAME];
    const char *rest = ppn_text_after(device->name, "/dev/sd");
    if (rest == NULL || rest[0] <= 'a' || rest[0] > 'z')
        return false;

    (void)snprintf(pattern, sizeof(pattern),
                   "@(/dev/vd%.8s|@(/dev/disk/by-id/|ID=)*ppn-data-%d%s%.8s)", rest, rest[0] - 'a',
                   rest[1] != '\0' ? "-part" : "", rest + 1);
    return fnmatch(pattern, field, FNM_EXTMATCH) == 0;
}

/* Whether the first field of a line of fstab means this device. */
static bool names_device(guestfs_h *g, const char *field, struct device *device)
{
    static const char *const ways[][3] = {
        {"UUID=", "/dev/disk/by-uuid/", "UUID"},
        {"LABEL=", "/dev/disk/by-label/", "LABEL"},
        {"PARTUUID=", "/dev/disk/by-partuuid/", "PART_ENTRY_UUID"},
        {"PARTLABEL=", "/dev/disk/by-partlabel/", "PART_ENTRY_NAME"}};
    for (size_t i = 0; i < sizeof(ways) / sizeof(ways[0]); i++) {
        const char *value = ppn_text_after(field, ways[i][field[0] == '/']);
        if (value != NULL)
            return *tag(device, ways[i][2]) != '\0' &&
                   matches_escaped(value, tag(device, ways[i][2]),
                                   strstr(ways[i][2], "UUID") != NULL);
    }
    const char *rest =
        ppn_text_after(field, field[0] == '/' ? "/dev/disk/by-id/dm-uuid-LVM-" : "ID=dm-uuid-LVM-");
    if (rest != NULL)
        return has_lvm_id(g, device, rest);
    rest = ppn_text_after(field, field[0] == '/' ? "/dev/disk/by-id/dm-name-" : "ID=dm-name-");
    rest = rest != NULL ? rest : ppn_text_after(field, "/dev/mapper/");
    if (rest != NULL)
        return is_mapped_as(device->name, rest);
    return strcmp(field, device->name) == 0 || is_partition(field, "/dev/vda", device) ||
           is_on_data_disk(field, device);
}

/* These names depend on the guest's hardware, and may refer to a disk that it no longer has. So
 * they match only a partition of the right type that no other line names. */
static bool may_name_device(const struct mntent *line, const struct device *device)
{
    return strstr(line->mnt_fsname, "ppn-data-") == NULL &&
           (!device->used || has_type(device, "btrfs")) && !has_type(device, "") &&
           (ppn_text_after(line->mnt_type, tag(device, "TYPE")) != NULL ||
            strcmp(line->mnt_type, "auto") == 0) &&
           is_partition(line->mnt_fsname,
                        "@(/dev/@(hda|xvda|nvme0n1p|mmcblk0p|disk/by-@(id|path)/*-part)|ID=*-part)",
                        device);
}

static const struct device *find_device(struct search *search, const struct mntent *line,
                                        bool guess)
{
    for (struct device *one = search->devices; one < search->devices + search->count; one++) {
        if (names_device(search->guest->g, line->mnt_fsname, one) ||
            (guess && may_name_device(line, one))) {
            one->used |=
                line->mnt_dir[0] == '/' && line->mnt_dir[strspn(line->mnt_dir, "/")] != '\0';
            return one;
        }
    }
    return NULL;
}

static bool is_empty(struct files_guest *guest, const char *path)
{
    struct files_folder folder;
    bool empty = files_folder_read(guest, path, "", &folder) && folder.count == 0;
    files_folder_free(&folder);
    return empty;
}

/* A device that is not found may be damaged. Its volume is kept, so that its folder gives an error
 * instead of appearing empty. The exception is a device that the guest can boot without, because
 * then the folder may have files of its own. */
static void add_line(struct search *search, const struct mntent *line)
{
    const char *subvolume = hasmntopt(line, hasmntopt(line, "subvol") ? "subvol" : "subvolid");
    char *point = line->mnt_dir;
    for (size_t size = strlen(point); size > 0 && point[size - 1] == '/';)
        point[--size] = '\0';
    const struct device *device = point[0] == '/' ? find_device(search, line, true) : NULL;
    if (device != NULL && search->guest->count < FILES_VOLUMES_MAX - 1) /* the root comes last */
        add(search->guest, device, point, subvolume != NULL ? subvolume : "");
    if (device != NULL || point[0] != '/' || hasmntopt(line, "noauto") ||
        files_is_within(line->mnt_fsname, point))
        return;
    if (search->guest->count >= FILES_VOLUMES_MAX / 2)
        return; /* The remaining slots are reserved for the root and the other devices. */
    if (hasmntopt(line, "bind") || hasmntopt(line, "rbind"))
        add(search->guest, &(struct device){line->mnt_fsname, .bind = true}, point, "");
    else if (hasmntopt(line, "loop") && line->mnt_fsname[0] == '/')
        add(search->guest, &(struct device){line->mnt_fsname, .loop = true}, point,
            subvolume != NULL ? subvolume : "");
    else if ((strchr(line->mnt_fsname, '=') != NULL ||
              ppn_text_after(line->mnt_fsname, "/dev/") != NULL) &&
             (!hasmntopt(line, "nofail") || is_empty(search->guest, point)))
        add(search->guest, &(struct device){.name = ""}, point, "");
}

static bool read_fstab(struct search *search)
{
    size_t size = 0;
    char *text = guestfs_pread(search->guest->g, "/etc/fstab", FSTAB_MAX, 0, &size);
    FILE *file = text != NULL && size > 0 ? fmemopen(text, size, "r") : NULL;
    if (file != NULL) {
        for (const struct mntent *line; (line = getmntent(file)) != NULL;)
            (void)find_device(search, line, false);
        (void)fseek(file, 0, SEEK_SET);
        for (const struct mntent *line; (line = getmntent(file)) != NULL;)
            add_line(search, line);
        (void)fclose(file);
    }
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

/* Tries the default subvolume, and then the subvolumes in which Ubuntu, Debian and Fedora have
 * their root. */
static void try_as_root(struct search *search, struct device *device)
{
    static const char *const options[] = {"ro,", "ro,subvol=@", "ro,subvol=@rootfs",
                                          "ro,subvol=root"};
    struct files_guest *guest = search->guest;
    size_t count = has_type(device, "btrfs") ? sizeof(options) / sizeof(options[0]) : 1;
    for (size_t i = 0; i < count && !guest->has_root; i++) {
        if (guestfs_mount_options(guest->g, options[i], device->name, "/") != 0)
            continue;
        guest->windows = has_type(device, "ntfs") && has_windows(guest->g);
        device->used = true; /* for may_name_device */
        device->used = has_type(device, "ntfs") ? guest->windows : read_fstab(search);
        if (device->used)
            add(guest, device, "/", options[i] + strlen("ro,"));
        (void)guestfs_umount_all(guest->g);
    }
}

static int by_path(const void *one, const void *other)
{
    return strcmp(((const struct files_volume *)one)->path,
                  ((const struct files_volume *)other)->path);
}

/* Probes the partitions of each disk, or the disk itself if it has none. */
static void probe_disks(struct search *search, char **disks, char **partitions)
{
    for (; disks != NULL && *disks != NULL; disks++) {
        size_t before = search->count;

        for (char **one = partitions; one != NULL && *one != NULL; one++)
            if (ppn_text_after(*one, *disks) != NULL)
                probe(search, (char *[]){*one, NULL});
        if (search->count == before)
            probe(search, (char *[]){*disks, NULL});
    }
}

void files_volumes_find(struct files_guest *guest)
{
    struct search search = {.guest = guest};
    char **partitions = guestfs_list_partitions(guest->g), **logical = guestfs_lvs(guest->g);
    char **disks = guestfs_list_devices(guest->g);
    probe_disks(&search, disks, partitions);
    probe(&search, logical);
    if (guest->has_ntfs)
        files_ntfs_add_plugin(guest->g);
    struct device *end = search.devices + search.count;
    for (struct device *one = search.devices; one < end && !guest->has_root; one++) {
        if (!one->used && !has_type(one, "") && !has_type(one, "vfat"))
            try_as_root(&search, one);
    }
    /* If there is an operating system, a partition of an unknown type usually belongs to the boot
     * loader. If there is none, it may be the damaged root, which the user must see. */
    for (struct device *one = search.devices; one < end; one++) {
        if (!one->used && (!has_type(one, "") || !guest->has_root))
            add(guest, one, NULL, "");
        files_free_list(one->tags);
        free(one->lvm_uuid);
    }
    if (!guest->has_root && guest->count == 1) {
        guest->has_root = true;
        guest->volumes[0].separate = false;
        guest->volumes[0].path[1] = '\0';
    }
    qsort(guest->volumes, guest->count, sizeof(guest->volumes[0]), by_path);
    files_free_list(disks);
    files_free_list(partitions);
    files_free_list(logical);
}
