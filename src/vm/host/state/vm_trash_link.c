// SPDX-License-Identifier: ISC
#include "vm/host/state/vm_trash_link.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "lib/base/number.h"
#include "vm/core/vm_recovery_point.h"
#include "vm/disk/vm_layer.h"
#include "vm/disk/vm_snapshots.h"
#include "vm/qemu/vm_image.h"

#define PREFIX "shared-"
#define SUFFIX ".qcow2"

void vm_trash_link_path(const char *directory, const struct ppn_request_id *snapshot,
                        char path[static OS_PATH_MAX])
{
    char uuid[PPN_UUID_TEXT];
    ppn_request_id_text(snapshot, uuid);
    (void)snprintf(path, OS_PATH_MAX, "%s/" PREFIX "%s" SUFFIX, directory, uuid);
}

struct search {
    bool found;
    struct ppn_request_id snapshot;
};

static bool check_name(void *context, const char *name)
{
    struct search *search = context;
    char uuid[PPN_UUID_TEXT];
    if (strncmp(name, PREFIX, strlen(PREFIX)) != 0)
        return true;

    (void)ppn_text_copy(uuid, sizeof(uuid), name + strlen(PREFIX));
    search->found = strcmp(name + strlen(PREFIX) + strlen(uuid), SUFFIX) == 0 &&
                    ppn_request_id_parse(uuid, &search->snapshot) == PPN_OK;
    return !search->found;
}

bool vm_trash_link_find(const char *directory, struct ppn_request_id *snapshot)
{
    struct search search = {0};
    (void)!os_directory_each(directory, check_name, &search, NULL);
    if (search.found && snapshot)
        *snapshot = search.snapshot;
    return search.found;
}

void vm_trash_disk_path(const char *directory, char path[static OS_PATH_MAX])
{
    struct ppn_request_id snapshot;
    if (vm_trash_link_find(directory, &snapshot))
        vm_trash_link_path(directory, &snapshot, path);
    else
        (void)snprintf(path, OS_PATH_MAX, "%s/%s", directory, vm_layer(0).file);
}

/* An error counts as "yes", which is the answer that keeps data. */
static bool may_have_file(const char *directory, const char *name)
{
    char path[OS_PATH_MAX];
    struct stat file;
    return os_path_join(path, sizeof(path), directory, name) || lstat(path, &file) == 0 ||
           errno != ENOENT;
}

bool vm_trash_is_unsharing(const char *directory)
{
    return may_have_file(directory, VM_TRASH_UNSHARING);
}

static void time_path(const char *directory, const struct ppn_request_id *snapshot,
                      char path[static OS_PATH_MAX])
{
    (void)snprintf(path, OS_PATH_MAX, "%s/%s.time", directory,
                   vm_recovery_point_name(snapshot).text);
}

enum ppn_error vm_trash_set_data_time(const char *directory, const struct ppn_request_id *snapshot,
                                      int64_t unix_ms, struct ppn_failure *failure)
{
    const struct timespec time = {unix_ms / 1000, unix_ms % 1000 * 1000000};
    char path[OS_PATH_MAX];
    time_path(directory, snapshot, path);

    int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    bool dated = fd >= 0 && futimens(fd, (struct timespec[]){time, time}) == 0;
    enum ppn_error error = dated ? PPN_OK : os_fail(failure, "%s", path);
    if (error && fd >= 0)
        (void)!os_file_remove(path, NULL);
    os_close(&fd);
    return error;
}

bool vm_trash_data_time(const char *directory, const struct ppn_request_id *snapshot,
                        int64_t *unix_ms)
{
    char path[OS_PATH_MAX];
    struct stat file;
    time_path(directory, snapshot, path);
    if (lstat(path, &file) != 0)
        return false;

    *unix_ms =
        file.st_mtim.tv_sec > 0 ? file.st_mtim.tv_sec * 1000 + file.st_mtim.tv_nsec / 1000000 : 0;
    return true;
}

struct scan {
    const char *root;
    struct stat disk;
    struct vm_trash_links *links;
};

static bool check_folder(void *context, const char *name)
{
    const struct scan *scan = context;
    char directory[VM_PATH_MAX + 1], path[OS_PATH_MAX];
    struct vm_trash_link link;
    struct stat file;
    if (ppn_request_id_parse(name, &link.entry) ||
        os_path_join(directory, sizeof(directory), scan->root, name) ||
        !vm_trash_link_find(directory, &link.snapshot))
        return true;

    vm_trash_link_path(directory, &link.snapshot, path);
    if (lstat(path, &file) != 0 || file.st_dev != scan->disk.st_dev ||
        file.st_ino != scan->disk.st_ino)
        return true;

    link.lists_snapshots = may_have_file(directory, VM_SNAPSHOTS_FILE);
    link.unsharing = vm_trash_is_unsharing(directory);
    scan->links->all[scan->links->count++] = link;
    return scan->links->count < VM_TRASH_LINKS_MAX && scan->links->count < scan->disk.st_nlink;
}

void vm_trash_links_of(const char *root, const char *disk, struct vm_trash_links *links)
{
    struct scan scan = {.root = root, .links = links};
    links->count = links->other_names = 0;
    if (lstat(disk, &scan.disk) != 0)
        return;

    if (scan.disk.st_nlink > 1 || strstr(disk, "/" PREFIX))
        (void)!os_directory_each(root, check_folder, &scan, NULL);
    links->other_names = (uint32_t)scan.disk.st_nlink - links->count;
}

const struct vm_trash_link *vm_trash_link_to(const struct vm_trash_links *links,
                                             const struct ppn_request_id *snapshot)
{
    for (uint32_t i = 0; i < links->count; i++)
        if (ppn_request_id_equal(&links->all[i].snapshot, snapshot))
            return &links->all[i];
    return NULL;
}

uint64_t vm_trash_used_bytes(const char *directory, uint64_t reserved_bytes)
{
    char root[OS_PATH_MAX], path[OS_PATH_MAX];
    struct vm_trash_links links;
    struct stat file;
    if (!vm_trash_link_find(directory, NULL))
        return vm_layer_used_bytes(directory, 0);

    vm_trash_disk_path(directory, path);
    (void)snprintf(root, sizeof(root), "%.*s", (int)(strrchr(directory, '/') - directory),
                   directory);
    vm_trash_links_of(root, path, &links);
    if (links.count == 0 || lstat(path, &file) != 0)
        return 0;

    uint64_t bytes = (uint64_t)file.st_blocks * S_BLKSIZE;
    if (links.other_names > 0)
        bytes -= ppn_min(bytes, reserved_bytes);
    return bytes / links.count;
}
