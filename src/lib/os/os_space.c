// SPDX-License-Identifier: ISC
#include "lib/os/os_space.h"

#include <fcntl.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "lib/base/number.h"
#include "lib/os/os_file.h"

#define UNKNOWN UINT64_MAX

enum {
    DEFAULT_ROOT_SHARE = 20, /* mkfs.ext4 reserves 5% */
    /* a preallocation leaves this much for records and the pack */
    DAEMON_BYTES = 1024 * 1024,
    UNWRITTEN_BYTES = 2 * 1024 * 1024, /* a file's last clusters can still be holes */
    NUMBER_TEXT = 32
};

static const struct ppn_disk_figures unlimited = {.free_bytes = UINT64_MAX / 2};

/* The shared file holds one of these. */
struct reservation {
    uint64_t device, bytes;
};

static _Atomic uint64_t reserved_device, reserved_bytes;
/* These describe `reserved_device`. */
static _Atomic uint64_t kernel_blocks = UNKNOWN, root_share_bytes = UNKNOWN;
static int shared_fd = -1;
static const char *followed_socket;

static int open_beside(const char *socket_path, int flags)
{
    char path[OS_PATH_MAX];
    int length = snprintf(path, sizeof(path), "%s.reserved", socket_path);

    return length < OS_PATH_MAX ? open(path, flags | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC, 0600)
                                : -1;
}

static uint64_t reserved_on(dev_t device)
{
    struct reservation known = {reserved_device, reserved_bytes};
    int fd = followed_socket != NULL ? open_beside(followed_socket, O_RDONLY) : -1;

    if (fd >= 0 && pread(fd, &known, sizeof(known), 0) != sizeof(known))
        known.bytes = 0;
    os_close(&fd);
    return known.device == device ? known.bytes : 0;
}

/* The blocks that ext4 counts as free, but never allocates. Returns UNKNOWN for other file
 * systems. */
static uint64_t read_kernel_blocks(dev_t device)
{
    char path[OS_PATH_MAX], target[OS_PATH_MAX] = "", text[NUMBER_TEXT];

    (void)snprintf(path, sizeof(path), "/sys/dev/block/%u:%u", major(device), minor(device));
    const char *name = readlink(path, target, sizeof(target) - 1) > 0 ? strrchr(target, '/') : NULL;
    if (name == NULL)
        return UNKNOWN;

    (void)snprintf(path, sizeof(path), "/sys/fs/ext4%.64s/reserved_clusters", name);
    return os_file_read_text(path, text, sizeof(text)) ? UNKNOWN : strtoull(text, NULL, 10);
}

/* The size of root's share is visible only while other users still have free space, so it is
 * remembered. */
static void add_root_share(const struct statvfs *disk, struct ppn_disk_figures *figures)
{
    figures->root_bytes =
        ppn_minus(ppn_minus(disk->f_bfree, disk->f_bavail), kernel_blocks) * disk->f_frsize;
    if (disk->f_bavail > 0) {
        root_share_bytes = figures->root_bytes;
        return;
    }

    uint64_t share = root_share_bytes;
    if (share == UNKNOWN)
        share = figures->total_bytes / DEFAULT_ROOT_SHARE;
    figures->deficit_bytes = ppn_minus(share, figures->root_bytes);
}

static struct ppn_disk_figures figures_of(const struct statvfs *disk, const struct stat *file)
{
    if (disk->f_blocks == 0)
        return unlimited;

    struct ppn_disk_figures figures = {.total_bytes = (uint64_t)disk->f_blocks * disk->f_frsize,
                                       .free_bytes = (uint64_t)disk->f_bavail * disk->f_frsize,
                                       .reserved_bytes = reserved_on(file->st_dev)};
    if (file->st_dev == reserved_device && kernel_blocks != UNKNOWN)
        add_root_share(disk, &figures);
    return figures;
}

struct ppn_disk_figures os_space_of(int fd)
{
    struct statvfs disk;
    struct stat file;

    return fstatvfs(fd, &disk) == 0 && fstat(fd, &file) == 0 ? figures_of(&disk, &file) : unlimited;
}

struct ppn_disk_figures os_space_at(const char *path)
{
    struct statvfs disk;
    struct stat file;

    return statvfs(path, &disk) == 0 && stat(path, &file) == 0 ? figures_of(&disk, &file)
                                                               : unlimited;
}

struct ppn_disk_figures os_space_for(int fd, struct os_space_use use)
{
    struct ppn_disk_figures figures = os_space_of(fd);

    if (use.for_vm)
        figures.reserved_bytes = use.reserved_bytes;
    return figures;
}

void os_space_preallocate(const char *path, uint64_t bytes)
{
    struct ppn_disk_figures disk = os_space_at(path);
    struct stat file;
    if (disk.free_bytes >= bytes || disk.root_bytes == 0)
        return;

    uint64_t usable = ppn_minus(ppn_disk_allowance(PPN_WORK_EVACUATION, disk), DAEMON_BYTES);
    int fd = open(path, O_WRONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    if (fd >= 0 && usable > 0 && fstat(fd, &file) == 0) {
        uint64_t start = ppn_minus((uint64_t)file.st_size, UNWRITTEN_BYTES);
        uint64_t length = ppn_min((uint64_t)file.st_size - start + bytes, usable);
        (void)!fallocate(fd, FALLOC_FL_KEEP_SIZE, (off_t)start, (off_t)length);
    }
    os_close(&fd);
}

void os_space_reserve(const char *path, uint64_t bytes)
{
    struct stat file;
    if (stat(path, &file) != 0 || (file.st_dev == reserved_device && bytes == reserved_bytes))
        return;

    if (file.st_dev != reserved_device) {
        kernel_blocks = geteuid() == 0 ? read_kernel_blocks(file.st_dev) : UNKNOWN;
        root_share_bytes = UNKNOWN;
    }
    reserved_bytes = bytes;
    reserved_device = file.st_dev;

    struct reservation shared = {file.st_dev, bytes};
    if (shared_fd >= 0)
        (void)!pwrite(shared_fd, &shared, sizeof(shared), 0);
}

void os_space_share(const char *socket_path)
{
    struct reservation shared = {reserved_device, reserved_bytes};

    shared_fd = open_beside(socket_path, O_WRONLY | O_CREAT);
    if (shared_fd >= 0 && fchmod(shared_fd, 0644) == 0)
        (void)!pwrite(shared_fd, &shared, sizeof(shared), 0);
}

void os_space_follow(const char *socket_path)
{
    followed_socket = socket_path;
}
