// SPDX-License-Identifier: ISC
#include "lib/store/store_reserve.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/os/os_file.h"

enum { ROOM_SHARE = 4 }; /* refill only if this many times the missing size is free */

uint64_t store_reserve_full_bytes(uint64_t disk_bytes)
{
    uint64_t share = disk_bytes / STORE_RESERVE_SHARE;
    return share < STORE_RESERVE_BYTES ? share : STORE_RESERVE_BYTES;
}

/* -1 when there is no such file or disk. */
static int open_file(const char *directory, const char *name, int flags, uint64_t *size)
{
    char path[OS_PATH_MAX];
    struct stat status;
    if (os_path_join(path, sizeof path, directory, name) != PPN_OK)
        return -1;
    int fd = open(path, O_WRONLY | O_CLOEXEC | O_NOFOLLOW | flags, 0600);
    *size = fd >= 0 && fstat(fd, &status) == 0 ? (uint64_t)status.st_size : 0;
    return fd;
}

uint64_t store_reserve_bytes(const char *directory)
{
    char path[OS_PATH_MAX];
    struct stat status;

    return os_path_join(path, sizeof path, directory, "reserve") == PPN_OK && lstat(path, &status) == 0
               ? (uint64_t)status.st_size
               : 0;
}

void store_reserve_resize(const char *directory, uint64_t bytes)
{
    uint64_t size;
    int fd = open_file(directory, "reserve", O_CREAT, &size);
    if (fd < 0)
        return;

    if (bytes < size)
        (void)!ftruncate(fd, (off_t)bytes);
    else if (bytes > size && posix_fallocate(fd, 0, (off_t)bytes) != 0)
        (void)!ftruncate(fd, (off_t)size);
    close(fd);
}

/* With less than the full size free, that space may be what a move has just released. */
void store_reserve_fill(const char *directory)
{
    struct os_space space;
    uint64_t size = store_reserve_bytes(directory);
    if (size >= STORE_RESERVE_BYTES || os_file_space(directory, &space, NULL) != PPN_OK)
        return;

    uint64_t wanted = store_reserve_full_bytes(space.total_bytes);
    if (size < wanted && space.free_bytes >= wanted && space.free_bytes / ROOM_SHARE >= wanted - size)
        store_reserve_resize(directory, wanted);
}

bool store_reserve_give(const char *directory)
{
    uint64_t size;
    int fd = open_file(directory, "reserve", 0, &size);
    if (fd < 0)
        return false;
    uint64_t left = size > STORE_RESERVE_GIFT_BYTES ? size - STORE_RESERVE_GIFT_BYTES : 0;
    bool given = size > 0 && ftruncate(fd, (off_t)left) == 0;
    close(fd);
    return given;
}

/* Only a real allocation shows whether there is space: file systems keep some for root, for their
 * own tables and for quotas. */
static int try_room(const char *directory, uint64_t bytes)
{
    uint64_t size;
    int fd = open_file(directory, "room.new", O_CREAT | O_TRUNC, &size);
    if (fd < 0)
        return errno;
    int number = posix_fallocate(fd, 0, (off_t)bytes);
    close(fd);
    return number;
}

enum ppn_error store_reserve_room(const char *directory, uint64_t bytes,
                                  struct ppn_failure *failure)
{
    char path[OS_PATH_MAX];
    int number;
    do
        number = try_room(directory, bytes);
    while ((number == ENOSPC || number == EDQUOT) && store_reserve_give(directory));
    if (os_path_join(path, sizeof path, directory, "room.new") == PPN_OK)
        unlink(path);
    if (number == 0)
        return PPN_OK;
    return ppn_fail(failure, os_errno(number), "cannot write in %s: %s%s", directory,
                    strerror(number), number == ENOSPC ? "; free some space, then try again" : "");
}
