// SPDX-License-Identifier: ISC
#include "lib/host/storage.h"

#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>

#include "lib/base/json.h"
#include "lib/base/name.h"
#include "lib/host/host_read.h"
#include "lib/host/rsync_filter.h"
#include "lib/os/os_btrfs.h"

enum { FULL_PATH_MAX = 2 * PATH_MAX };

static void count_cow_disk(void *count, const char *disk)
{
    *(uint32_t *)count += os_btrfs_copies_on_write(disk);
}

static void read_btrfs(const char *state, const char *vms, struct host_storage *found)
{
    struct os_btrfs btrfs;
    if (!os_btrfs_read(vms, &btrfs))
        return;

    /* The replicas are inside `vms` if that folder is a separate mount. */
    found->redundant = btrfs.redundant;
    host_each(vms, "/*/disk.qcow2", count_cow_disk, &found->cow_disks);
    host_each(vms, "/replicas/*/disk.qcow2", count_cow_disk, &found->cow_disks);
    host_each(state, "/replicas/*/disk.qcow2", count_cow_disk, &found->cow_disks);
}

/* ---- Timeshift ---- */

static bool is_excluded(const json_t *config, const char *folder, const char *file)
{
    /* The data folders that Timeshift excludes by default. These rules come after the user's. */
    static const char *const built_in[] = {"/media/*", "/mnt/*", "/data/*", "/DATA/*"};
    const json_t *own = json_object_get(config, "exclude");
    struct host_rsync_filter filter = {0};
    char path[FULL_PATH_MAX];

    for (size_t i = 0; i < json_array_size(own); i++)
        host_rsync_add(&filter, json_string_value(json_array_get(own, i)));
    for (size_t i = 0; i < sizeof(built_in) / sizeof(built_in[0]); i++)
        host_rsync_add(&filter, built_in[i]);

    (void)snprintf(path, sizeof(path), "%s/%s", folder, file);
    return host_rsync_excludes(&filter, path);
}

/* A restore replaces the entire root subvolume. A subvolume that is nested in it is not safe
 * either: it stays behind in the old root, which Timeshift then treats as a snapshot that it may
 * delete. */
static bool is_in_root_subvolume(const char *root, const char *folder)
{
    struct os_btrfs system, own;
    return os_btrfs_read(root[0] != '\0' ? root : "/", &system) && os_btrfs_read(folder, &own) &&
           memcmp(system.file_system, own.file_system, sizeof(own.file_system)) == 0 &&
           (own.subvolume == system.subvolume || own.parent_subvolume == system.subvolume);
}

static enum host_timeshift read_timeshift(const char *root, const char *state, const char *vms)
{
    char text[HOST_TEXT_MAX];
    if (!host_has(root, "usr/bin/timeshift") ||
        !host_read(root, "/etc/timeshift/timeshift.json", text))
        return HOST_TIMESHIFT_NONE;

    /* Timeshift has no device for its snapshots until somebody sets it up. */
    json_auto_t *config = json_loads(text, 0, NULL);
    if (ppn_json_text(config, "backup_device_uuid")[0] == '\0')
        return HOST_TIMESHIFT_NONE;

    if (ppn_json_is(config, "btrfs_mode", "true"))
        return is_in_root_subvolume(root, vms) ? HOST_TIMESHIFT_BTRFS : HOST_TIMESHIFT_NONE;

    /* rsync crosses mount points, so the folder is not safe even on a separate disk. */
    bool excluded = is_excluded(config, vms, "id/disk.qcow2") &&
                    is_excluded(config, state, "replicas/id/disk.qcow2");
    return excluded ? HOST_TIMESHIFT_NONE : HOST_TIMESHIFT_RSYNC;
}

/* ---- Snapper ---- */

struct snapper_search {
    const char *root;
    char *name;
    dev_t device; /* the device of the VMs' folder; each btrfs subvolume has its own */
};

static void read_snapper_config(void *context, const char *file)
{
    static const char key[] = "\nSUBVOLUME=";
    struct snapper_search *search = context;
    char text[1 + HOST_TEXT_MAX] = "\n", path[FULL_PATH_MAX];
    struct stat about;
    const char *value = host_read("", file, text + 1) ? strstr(text, key) : NULL;
    if (value == NULL)
        return;

    value += strlen(key);
    value += strspn(value, "\"'");
    (void)snprintf(path, sizeof(path), "%s%.*s", search->root, (int)strcspn(value, "\"'\n"), value);
    if (stat(path, &about) == 0 && about.st_dev == search->device)
        (void)ppn_text_copy(search->name, HOST_SNAPPER_NAME_MAX, strrchr(file, '/') + 1);
}

static void read_snapper(const char *root, const char *vms, struct host_storage *found)
{
    struct stat about;
    if (!host_has(root, "usr/bin/snapper") || stat(vms, &about) != 0)
        return;

    struct snapper_search search = {root, found->snapper, about.st_dev};
    host_each(root, "/etc/snapper/configs/*", read_snapper_config, &search);
}

struct host_storage host_storage(const char *root, const char *state_dir)
{
    struct host_storage found = {0};
    char state[PATH_MAX], vms[PATH_MAX], path[FULL_PATH_MAX];
    (void)snprintf(path, sizeof(path), "%s/vms", state_dir);
    if (realpath(state_dir, state) == NULL || realpath(path, vms) == NULL)
        return found;

    (void)ppn_text_copy(found.folder, sizeof(found.folder), state);
    read_btrfs(state, vms, &found);
    found.timeshift = read_timeshift(root, state, vms);
    read_snapper(root, vms, &found);
    return found;
}
