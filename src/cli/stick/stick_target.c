// SPDX-License-Identifier: ISC
#include "cli/stick/stick_target.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <linux/fs.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "lib/base/name.h"
#include "lib/os/os_file.h"

/* A stick is slow, so only a little data may wait in the cache. Otherwise Ctrl-C and the progress
 * display would hang. */
enum { ROUND_BYTES = 32 * STICK_MIB };

static uint8_t zeros[STICK_MIB];

static enum ppn_error cannot(const struct stick_target *target, const char *verb,
                             struct ppn_failure *failure)
{
    int number = errno;
    const char *advice = target->is_disk ? "try another stick or port" : "choose another folder";
    return ppn_fail(failure, os_errno(number), "cannot %s %.120s: %s; %s", verb, target->path,
                    strerror(number), target->is_disk && number == EACCES ? "use sudo" : advice);
}

static enum ppn_error open_disk(struct stick_target *target, dev_t number, int64_t needed,
                                struct ppn_failure *failure)
{
    char mark[64];
    int sector = 0, read_only = 0;
    (void)snprintf(mark, sizeof(mark), "/sys/dev/block/%u:%u/partition", major(number),
                   minor(number));
    if (os_file_exists(mark))
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "%.120s is a partition; name the whole stick, which lsblk shows above it",
                        target->path);
    /* Mounts, swap, LVM, RAID and LUKS claim a disk, also through any of its partitions. */
    target->fd = open(target->path, O_RDWR | O_EXCL | O_CLOEXEC);
    if (target->fd < 0 && errno == EBUSY)
        return ppn_fail(failure, PPN_ERROR_BUSY,
                        "%.100s is in use, and was not changed. See with lsblk whether it is the "
                        "stick; if so, unmount its partitions",
                        target->path);
    if (target->fd < 0 || ioctl(target->fd, BLKSSZGET, &sector) != 0 ||
        ioctl(target->fd, BLKROGET, &read_only) != 0)
        return cannot(target, "open", failure);
    target->size = lseek(target->fd, 0, SEEK_END);
    if (read_only != 0 || sector != STICK_SECTOR)
        return ppn_fail(failure, PPN_ERROR_INVALID, "%.120s %s; use another stick", target->path,
                        read_only != 0 ? "is write-protected" : "does not have 512-byte sectors");
    if (target->size < needed)
        return ppn_fail(failure, PPN_ERROR_NO_SPACE,
                        "%.120s has %lld MiB, and the image needs %lld; use a larger stick",
                        target->path, (long long)target->size / STICK_MIB,
                        (long long)(needed + STICK_MIB - 1) / STICK_MIB);
    return PPN_OK;
}

/* A mistyped name of a disk must not become a file in /dev. */
static enum ppn_error check_folder(const struct stick_target *target, struct ppn_failure *failure)
{
    char copy[PATH_MAX], folder[PATH_MAX];
    memcpy(copy, target->path, sizeof(copy));
    bool found = realpath(dirname(copy), folder) != NULL;
    const char *path = found ? folder : target->path;
    if (strcmp(path, "/dev") == 0 ||
        (strncmp(path, "/dev/", 5) == 0 && strncmp(path, "/dev/shm", 8) != 0))
        return ppn_fail(failure, PPN_ERROR_NOT_FOUND, "there is no disk %.120s; lsblk lists them",
                        target->path);
    return found && access(folder, W_OK) == 0 ? PPN_OK : cannot(target, "write", failure);
}

enum ppn_error stick_target_open(struct stick_target *target, const char *path,
                                 const struct stick_image *image, struct ppn_failure *failure)
{
    struct stat about, source;
    *target = (struct stick_target){.fd = -1};
    target->exists = realpath(path, target->path) != NULL && stat(target->path, &about) == 0;
    if (!target->exists)
        return path[0] != '\0' && ppn_text_copy(target->path, sizeof(target->path), path)
                   ? check_folder(target, failure)
                   : ppn_fail(failure, PPN_ERROR_INVALID, "the name is empty or too long");
    target->is_disk = S_ISBLK(about.st_mode);
    if (target->is_disk)
        return open_disk(target, about.st_rdev, image->size, failure);
    target->size = about.st_size;
    if (!S_ISREG(about.st_mode))
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "%.120s is neither a disk nor a file; lsblk lists the disks", path);
    if (fstat(image->fd, &source) == 0 && source.st_dev == about.st_dev &&
        source.st_ino == about.st_ino)
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "%.120s is the image itself; name the stick, or a new file", path);
    return check_folder(target, failure);
}

static bool write_at(const struct stick_target *target, const uint8_t *bytes, size_t size, off_t at)
{
    if (!target->is_disk && memcmp(bytes, zeros, size) == 0)
        return true; /* a new file has a hole there */
    errno = ENOSPC;  /* the cause of a short write */
    return pwrite(target->fd, bytes, size, at) == (ssize_t)size;
}

/* Without this, reading back would only read the cache. */
static bool flush(const struct stick_target *target)
{
    return fdatasync(target->fd) == 0 && posix_fadvise(target->fd, 0, 0, POSIX_FADV_DONTNEED) == 0;
}

/* Writes or compares one range of `from`. */
static enum ppn_error pass(const struct stick_target *target, bool writes, int from, off_t at,
                           off_t end, const volatile sig_atomic_t *stop,
                           struct ppn_failure *failure)
{
    static uint8_t meant[STICK_MIB], found[STICK_MIB];
    for (; at < end; at += STICK_MIB) {
        size_t size = (size_t)(end - at < STICK_MIB ? end - at : STICK_MIB);
        if (*stop)
            return ppn_fail(failure, PPN_ERROR_IO, "it was interrupted; run it again");
        if (pread(from, meant, size, at) != (ssize_t)size)
            return ppn_fail(failure, PPN_ERROR_IO, "the image cannot be read; copy it again");
        if (writes &&
            (!write_at(target, meant, size, at) || (at % ROUND_BYTES == 0 && !flush(target))))
            return cannot(target, "write", failure);
        if (!writes && (pread(target->fd, found, size, at) != (ssize_t)size ||
                        memcmp(meant, found, size) != 0))
            return ppn_fail(failure, PPN_ERROR_IO,
                            "%.120s returned different data than was written; use another stick",
                            target->path);
        if (end > STICK_HEAD_BYTES && isatty(STDERR_FILENO) == 1)
            (void)fprintf(stderr, "%s %3d%%\r", writes ? "Writing " : "Checking",
                          (int)(at * 100 / end));
    }
    return flush(target) ? PPN_OK : cannot(target, "write", failure);
}

/* Erases any earlier partition table and its backup at the end of the disk, which firmware could
 * mistake for ours. */
static bool prepare(struct stick_target *target, int64_t size)
{
    if (target->is_disk)
        return write_at(target, zeros, STICK_MIB, 0) &&
               write_at(target, zeros, STICK_MIB, target->size - STICK_MIB) && flush(target);
    (void)snprintf(target->temporary, sizeof(target->temporary), "%s.XXXXXX", target->path);
    target->fd = mkostemp(target->temporary, O_CLOEXEC);
    return target->fd >= 0 && ftruncate(target->fd, size) == 0;
}

enum ppn_error stick_target_write(struct stick_target *target, const struct stick_image *image,
                                  const volatile sig_atomic_t *stop, struct ppn_failure *failure)
{
    enum ppn_error error = prepare(target, image->size) ? PPN_OK : cannot(target, "write", failure);
    for (int writes = 1; writes >= 0 && error == PPN_OK; writes--) {
        error = pass(target, writes, image->fd, STICK_HEAD_BYTES, image->size, stop, failure);
        if (error == PPN_OK)
            error =
                pass(target, writes, image->head_fd, STICK_MIB, STICK_HEAD_BYTES, stop, failure);
        if (error == PPN_OK)
            error = pass(target, writes, image->head_fd, 0, STICK_MIB, stop, failure);
    }
    if (error != PPN_OK)
        return error;
    if (target->is_disk)
        (void)ioctl(target->fd, BLKRRPART);
    else if (rename(target->temporary, target->path) != 0)
        return cannot(target, "write", failure);
    target->temporary[0] = '\0';
    return PPN_OK;
}

void stick_target_close(const struct stick_target *target)
{
    if (target->fd < 0)
        return;
    if (target->temporary[0] != '\0')
        (void)unlink(target->temporary);
    (void)close(target->fd);
}
