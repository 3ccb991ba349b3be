// SPDX-License-Identifier: ISC
/* ppn-check checks or salvages the metadata of a VM's disk (lib/image/check/qcow2_check.h). It is a
 * confined program, because a guest may have taken over the QEMU that wrote the disk. */

#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "lib/image/check/qcow2_check.h"
#include "lib/unpack/confine.h"
#include "vm/disk/vm_check_protocol.h"
#include "vm/job/vm_helper_child.h"

enum { BLOCK = 4096, QUIET_S = 2, CACHED_MAX = 256 << 20 };

static _Alignas(BLOCK) uint8_t buffer[QCOW2_READ_MAX + BLOCK];
static uint64_t spare_bytes;
static bool kept_unsynced;

static _Noreturn void fail(void)
{
    perror("disk.qcow2");
    _exit(1);
}

static struct stat status(void)
{
    struct stat about;
    if (fstat(VM_CHECK_FD_DISK, &about) != 0)
        fail();
    return about;
}

static uint64_t file_size(void *)
{
    return (uint64_t)status().st_size;
}

/* Timestamps are coarse, so only an old one is certain to change with the next write. */
static uint64_t file_version(void *)
{
    time_t changed = status().st_mtime;
    return time(NULL) - changed >= QUIET_S ? (uint64_t)changed : 0;
}

/* Direct I/O reads the medium instead of the page cache, and is not affected by a bad sector
 * nearby. It needs aligned requests. */
static bool read_file(void *context, uint64_t offset, uint8_t *bytes, size_t size)
{
    size_t skip = offset % BLOCK, length = (skip + size + BLOCK - 1) / BLOCK * BLOCK;
    uint64_t end = file_size(context);
    ssize_t got = pread(VM_CHECK_FD_DISK, buffer, length, (off_t)(offset - skip));

    if (got < 0 && errno != EIO && errno != ENODATA && errno != EBADMSG && errno != EUCLEAN)
        fail();
    if (got < 0 || ((size_t)got < length && offset - skip + (size_t)got < end))
        return false;

    memset(buffer + got, 0, length - (size_t)got);
    memcpy(bytes, buffer + skip, size);
    return true;
}

/* QEMU reads its tables in small parts, and each would need a seek (lib/model/qcow2_cache.h). So the
 * kernel is asked to cache what has proved readable, while the drive still has it in its own cache.
 * The check does not wait for that. The limit keeps the tables of snapshots, which come last, from
 * displacing the others. */
static bool read_and_cache(void *context, uint64_t offset, uint8_t *bytes, size_t size)
{
    static uint64_t cached_bytes;
    if (!read_file(context, offset, bytes, size))
        return false;

    if (cached_bytes < CACHED_MAX)
        (void)readahead(VM_CHECK_FD_DISK, (off_t)offset, size);
    cached_bytes += size;
    return true;
}

static bool has_space(void *, uint64_t bytes)
{
    return bytes <= spare_bytes;
}

static bool copy_to_kept(uint64_t offset, size_t size)
{
    static uint8_t bytes[QCOW2_READ_MAX];
    if (!read_file(NULL, offset, bytes, size))
        return false;

    if (pwrite(VM_CHECK_FD_KEPT, bytes, size, (off_t)offset) != (ssize_t)size)
        fail();
    kept_unsynced = true;
    return true;
}

/* The copy is a sparse file with the same offsets as the disk. Unreadable sectors remain holes. */
static void keep(void *, uint64_t offset, uint64_t size)
{
    spare_bytes -= size;
    if (size <= QCOW2_READ_MAX && copy_to_kept(offset, size))
        return;

    for (uint64_t done = 0; done + BLOCK <= size; done += BLOCK)
        (void)copy_to_kept(offset + done, BLOCK);
}

/* On ext4, XFS and btrfs, fsync also makes a new file's name durable. */
static void sync_kept(void)
{
    if (kept_unsynced && fsync(VM_CHECK_FD_KEPT) != 0)
        fail();
    kept_unsynced = false;
}

static void write_file(void *, uint64_t offset, uint64_t value)
{
    uint64_t stored = htobe64(value);

    sync_kept();
    (void)fcntl(VM_CHECK_FD_DISK, F_SETFL, 0);
    if (pwrite(VM_CHECK_FD_DISK, &stored, sizeof(stored), (off_t)offset) != sizeof(stored))
        fail();
    (void)fcntl(VM_CHECK_FD_DISK, F_SETFL, O_DIRECT);
}

/* Punches a hole, which works even if the sector would stay unreadable after a write. */
static bool erase(void *, uint64_t offset)
{
    sync_kept();
    return fallocate(VM_CHECK_FD_DISK, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, (off_t)offset,
                     QCOW2_SECTOR_BYTES) == 0;
}

static void *get_memory(void *, size_t size)
{
    static void *memory;

    free(memory);
    memory = calloc(1, size);
    return memory;
}

int main(int argc, char **)
{
    static const struct qcow2_file file = {.size = file_size,
                                           .version = file_version,
                                           .read = read_and_cache,
                                           .memory = get_memory,
                                           .write = write_file,
                                           .keep = keep,
                                           .has_space = has_space,
                                           .erase = erase};
    struct vm_check_request request;
    struct vm_check_answer answer = {0};

    vm_helper_begin(argc, &request, sizeof(request), VM_CHECK_PROTOCOL);
    unpack_confine();
    (void)fcntl(VM_CHECK_FD_DISK, F_SETFL, O_DIRECT); /* not every file system supports it */

    spare_bytes = request.spare_bytes;
    struct qcow2_finding finding =
        request.salvage ? qcow2_salvage(&file, &answer.lost_bytes) : qcow2_check(&file);
    sync_kept();
    if (request.salvage && fdatasync(VM_CHECK_FD_DISK) != 0)
        fail();

    answer.verdict = finding.verdict;
    answer.offset = finding.offset;
    vm_helper_finish(&answer, sizeof(answer), "");
}
