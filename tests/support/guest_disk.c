// SPDX-License-Identifier: ISC
#include "guest_disk.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/assert.h"

#pragma GCC diagnostic ignored "-Wunused-parameter"
// NOLINTBEGIN(misc-unused-parameters)

static struct files_guest found;
static struct ppn_slice stored;
static const char *second_label, *logical;

#define LIST(...) list((const char *[8]){__VA_ARGS__})

static char **list(const char *texts[static 8])
{
    char **copy = (char **)calloc(8, sizeof(*copy));
    PPN_ASSERT(copy != NULL);
    for (size_t i = 0; texts[i] != NULL; i++)
        copy[i] = strdup(texts[i]);
    return copy;
}

/* It has no spare byte, so that ASan sees a read past its end. */
static char *read_stored(size_t *size)
{
    char *copy = malloc(stored.size > 0 ? stored.size : 1);
    PPN_ASSERT(copy != NULL);
    *size = stored.size;
    return memcpy(copy, stored.data, stored.size);
}

char **guestfs_list_devices(guestfs_h *g)
{
    return LIST("/dev/sda", "/dev/sdb");
}

char **guestfs_list_partitions(guestfs_h *g)
{
    return LIST("/dev/sda1", "/dev/sda2");
}

char **guestfs_lvs(guestfs_h *g)
{
    return LIST(logical);
}

char *guestfs_lvuuid(guestfs_h *g, const char *device)
{
    return strdup("ab-cd");
}

char **guestfs_blkid(guestfs_h *g, const char *device)
{
    if (strcmp(device, "/dev/sda2") == 0)
        return LIST("TYPE", "ext4", "UUID", "0a1b-2C3D", "LABEL", second_label);
    return LIST("TYPE", "ext4");
}

int guestfs_mount_options(guestfs_h *g, const char *options, const char *mountable,
                          const char *mountpoint)
{
    return 0;
}

int guestfs_umount_all(guestfs_h *g)
{
    return 0;
}

char *guestfs_pread(guestfs_h *g, const char *path, int count, int64_t offset, size_t *size_r)
{
    return read_stored(size_r);
}

char *guestfs_lgetxattr(guestfs_h *g, const char *path, const char *name, size_t *size_r)
{
    return read_stored(size_r);
}

/* Each folder is empty. */
bool files_folder_read(struct files_guest *guest, const char *path, const char *search,
                       struct files_folder *folder)
{
    *folder = (struct files_folder){0};
    return true;
}

void files_folder_free(struct files_folder *folder)
{
}
// NOLINTEND(misc-unused-parameters)

const struct files_guest *guest_disk_find(struct ppn_slice fstab, const char *label,
                                          const char *logical_volume)
{
    while (found.count > 0)
        json_decref(found.volumes[--found.count].failed);
    found.has_root = false;
    stored = fstab;
    second_label = label;
    logical = logical_volume;
    files_volumes_find(&found);
    return &found;
}

enum files_problem guest_disk_check_link(struct ppn_slice reparse_data, bool on_c, char *target)
{
    stored = reparse_data;
    found.windows = true;
    found.alone = on_c ? NULL : found.volumes;
    return files_ntfs_check_link(&found, "/link", target);
}
