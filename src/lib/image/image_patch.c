// SPDX-License-Identifier: ISC
#include "lib/image/image_patch.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/assert.h"
#include "lib/image/image_inside.h"
#include "lib/os/os_file.h"
#include "lib/os/os_sparse.h"

enum { DIRECT_ALIGNMENT = 4096 };

struct image_paths image_paths_of(const char *directory, const struct ppn_hash *hash,
                                  enum image_format format)
{
    struct image_paths paths;
    char name[IMAGE_FILE_NAME_MAX];

    image_file_name(hash, format, name);
    enum ppn_error error = os_path_join(paths.image, sizeof(paths.image), directory, name);
    PPN_ASSERT(error == PPN_OK);
    (void)snprintf(paths.folder, sizeof(paths.folder), "%s.scrub/%.64s", directory, name);
    return paths;
}

bool image_medium_open(struct image_medium *medium, const char *path)
{
    struct stat status;

    *medium = (struct image_medium){.fd = open(path, O_RDONLY | O_NOFOLLOW | O_CLOEXEC)};
    if (medium->fd >= 0 && fstat(medium->fd, &status) == 0)
        medium->block = aligned_alloc(DIRECT_ALIGNMENT, IMAGE_BLOCK);
    if (!medium->block) {
        os_close(&medium->fd);
        return false;
    }

    (void)fcntl(medium->fd, F_SETFL, O_DIRECT);
    medium->file_bytes = (uint64_t)status.st_size;
    return true;
}

bool image_medium_read(struct image_medium *medium, uint64_t offset, size_t size)
{
    return pread(medium->fd, medium->block, IMAGE_BLOCK, (off_t)offset) >= (ssize_t)size;
}

void image_medium_close(struct image_medium *medium)
{
    os_close(&medium->fd);
    free(medium->block);
    medium->block = NULL;
}

size_t image_block_size(uint64_t file_bytes, uint64_t offset)
{
    return file_bytes - offset < IMAGE_BLOCK ? (size_t)(file_bytes - offset) : IMAGE_BLOCK;
}

static bool reads_as(struct image_medium *medium, uint64_t offset, struct ppn_slice good)
{
    return image_medium_read(medium, offset, good.size) &&
           memcmp(medium->block, good.data, good.size) == 0;
}

static enum ppn_error keep_block(const struct image_paths *paths, uint64_t offset,
                                 struct ppn_slice bytes, struct ppn_failure *failure)
{
    char path[OS_PATH_MAX];

    (void)snprintf(path, sizeof(path), "%s/replaced-%" PRIu64, paths->folder, offset);
    enum ppn_error error = os_directory_make_all(paths->folder, 0700, failure);
    return error ? error : os_file_replace(path, bytes, 0600, failure);
}

/* Images are read-only files, and the daemon may not have the capability to override that. */
static int open_for_writing(const struct image_paths *paths, const struct image_medium *medium)
{
    (void)fchmod(medium->fd, 0640);
    int fd = open(paths->image, O_WRONLY | O_NOFOLLOW | O_CLOEXEC);
    (void)fchmod(medium->fd, 0440);
    return fd;
}

enum ppn_error image_patch_block(const struct image_paths *paths, struct image_medium *medium,
                                 uint64_t offset, struct ppn_slice good,
                                 struct ppn_failure *failure)
{
    enum ppn_error error = PPN_OK;

    if (image_medium_read(medium, offset, good.size))
        error = keep_block(paths, offset, ppn_slice(medium->block, good.size), failure);
    if (error)
        return error;

    int fd = open_for_writing(paths, medium);
    if (fd < 0)
        return os_fail(failure, "%s", paths->image);
    bool written =
        pwrite(fd, good.data, good.size, (off_t)offset) == (ssize_t)good.size && fdatasync(fd) == 0;
    /* The cache may remember a failed read for a much larger range than this block. */
    (void)posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
    os_close(&fd);

    if (!written || !reads_as(medium, offset, good))
        return ppn_fail(failure, PPN_ERROR_CORRUPT, "the disk does not retain the repaired block");
    return PPN_OK;
}

enum image_patched image_patch_from(const struct image_paths *paths, int good_fd,
                                    uint64_t file_bytes, struct os_worker *worker)
{
    struct image_medium medium;
    if (!image_medium_open(&medium, paths->image))
        return IMAGE_MUST_BE_REPLACED;

    uint8_t *bytes = malloc(IMAGE_BLOCK);
    bool abandoned = !bytes, failed = medium.file_bytes != file_bytes, patched = false;
    for (uint64_t offset = 0; bytes && offset < file_bytes; offset += IMAGE_BLOCK) {
        struct ppn_slice good = ppn_slice(bytes, image_block_size(file_bytes, offset));
        if (os_worker_stopping(worker) || os_sparse_read(good_fd, offset, bytes, good.size) != 0) {
            abandoned = true;
            break;
        }

        /* A failure does not end the loop, because running VMs still need the other blocks. */
        if (!reads_as(&medium, offset, good)) {
            failed |= image_patch_block(paths, &medium, offset, good, NULL) != PPN_OK;
            patched = true;
        }
    }

    free(bytes);
    image_medium_close(&medium);
    if (abandoned)
        return IMAGE_PATCH_ABANDONED;
    return failed ? IMAGE_MUST_BE_REPLACED : patched ? IMAGE_PATCHED : IMAGE_WAS_INTACT;
}
