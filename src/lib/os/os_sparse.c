// SPDX-License-Identifier: ISC
#include "lib/os/os_sparse.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "lib/model/disk.h"
#include "lib/os/os_delete.h"

uint64_t os_sparse_next_data(int fd, uint64_t offset)
{
    off_t at = lseek(fd, (off_t)offset, SEEK_DATA);
    if (at >= 0)
        return (uint64_t)at;
    return errno == ENXIO ? UINT64_MAX : offset;
}

int os_sparse_read(int fd, uint64_t offset, uint8_t *bytes, size_t size)
{
    size_t have = 0;
    while (have < size) {
        ssize_t got = pread(fd, bytes + have, size - have, (off_t)(offset + have));
        if (got == 0)
            break;
        if (got > 0)
            have += (size_t)got;
        else if (errno != EINTR)
            return errno;
    }
    memset(bytes + have, 0, size - have);
    return 0;
}

static int write_all(int fd, uint64_t offset, const uint8_t *bytes, size_t size)
{
    for (size_t done = 0; done < size;) {
        ssize_t written = pwrite(fd, bytes + done, size - done, (off_t)(offset + done));
        if (written >= 0)
            done += (size_t)written;
        else if (errno != EINTR)
            return errno;
    }
    return 0;
}

static bool fits(const struct os_sparse *file, size_t size)
{
    struct ppn_disk_figures figures = os_space_for(file->fd, file->use);

    figures.free_bytes += os_delete_pending_bytes();
    return ppn_disk_allowance(file->use.work, figures) >= size;
}

/* Waits for the previous writeback, and starts the next. */
static int flush(struct os_sparse *file)
{
    file->unflushed_bytes = 0;
    if (sync_file_range(file->fd, 0, 0, SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE) != 0 &&
        errno != ENOSYS)
        return errno;
    return 0;
}

int os_sparse_write(struct os_sparse *file, uint64_t offset, struct ppn_slice bytes)
{
    int number = 0;
    size_t start = 0; /* where the unwritten data starts */
    if (!ppn_all_zero(bytes.data, bytes.size) && !fits(file, bytes.size))
        return ENOSPC;
    for (size_t at = 0, size = 0; at < bytes.size && number == 0; at += size) {
        size = OS_SPARSE_BLOCK - (size_t)((offset + at) % OS_SPARSE_BLOCK);
        size = size < bytes.size - at ? size : bytes.size - at;
        if (!ppn_all_zero(bytes.data + at, size)) {
            file->unflushed_bytes += size;
            continue;
        }
        number = write_all(file->fd, offset + start, bytes.data + start, at - start);
        start = at + size;
    }
    if (number == 0)
        number = write_all(file->fd, offset + start, bytes.data + start, bytes.size - start);
    if (number == 0 && file->unflushed_bytes >= OS_SPARSE_FLUSH_BYTES)
        number = flush(file);
    return number;
}

int os_sparse_clear(struct os_sparse *file, uint64_t offset, uint64_t size)
{
    static const uint8_t zeros[OS_SPARSE_BLOCK];
    const int punch = FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE;
    if (fallocate(file->fd, punch, (off_t)offset, (off_t)size) == 0)
        return 0;
    int number = errno == EOPNOTSUPP ? 0 : errno;
    for (uint64_t at = 0; at < size && number == 0; at += sizeof(zeros)) {
        size_t part = size - at < sizeof(zeros) ? (size_t)(size - at) : sizeof(zeros);
        number = write_all(file->fd, offset + at, zeros, part);
    }
    return number;
}

int os_sparse_finish(struct os_sparse *file, uint64_t size_bytes)
{
    int number = os_truncate_gently(file->fd, size_bytes);
    return number != 0 || fsync(file->fd) == 0 ? number : errno;
}
