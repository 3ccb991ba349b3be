// SPDX-License-Identifier: ISC
#include "node/transfer/part.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <sys/file.h>
#include <unistd.h>

#include "lib/base/name.h"
#include "lib/os/os_delete.h"
#include "lib/os/os_file.h"

int node_part_open(struct node_part *part, const char *path)
{
    if (part->locked)
        return 0;
    if (part->file.fd < 0)
        part->file.fd = open(path, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
    if (part->file.fd < 0 || flock(part->file.fd, LOCK_EX | LOCK_NB) != 0)
        return errno;
    part->locked = true;
    /* Drop the page cache, so that the comparison sees what is really on the disk. The comparison
     * also finds any earlier write that failed, so an error of this sync can be ignored. */
    (void)fdatasync(part->file.fd);
    (void)posix_fadvise(part->file.fd, 0, 0, POSIX_FADV_DONTNEED);
    return 0;
}

void node_part_close(struct node_part *part)
{
    os_sha256_end(&part->sha, NULL);
    if (part->file.fd >= 0)
        os_close_gently(part->file.fd);
    part->file.fd = -1;
}

void node_part_connect(struct node_part *part, const struct transfer_frame *file)
{
    if (transfer_pull_connect(&part->core, file) && part->hashes)
        os_sha256_begin(&part->sha);
}

static int read_chunk(struct node_part *part, uint64_t index, size_t *length)
{
    *length = transfer_chunk_length(part->core.file_bytes, index);
    return os_sparse_read(part->file.fd, index * TRANSFER_CHUNK_SIZE, part->chunk.bytes, *length);
}

int node_part_scan(struct node_part *part)
{
    uint64_t index = part->core.asked;
    uint64_t data = os_sparse_next_data(part->file.fd, index * TRANSFER_CHUNK_SIZE);
    struct ppn_hash hash = {0};
    size_t length = 0;
    if (data / TRANSFER_CHUNK_SIZE > index) {
        transfer_pull_report_hole(&part->core, data / TRANSFER_CHUNK_SIZE - index);
        return 0;
    }
    int number = read_chunk(part, index, &length);
    if (number == 0) {
        transfer_chunk_pack(&part->chunk, length);
        hash = transfer_chunk_hash(&part->chunk, index);
    } else if (number != EIO) { /* a chunk that cannot be read is written again */
        return number;
    }
    transfer_pull_has(&part->core, &hash);
    return 0;
}

bool node_part_unhashed(const struct node_part *part)
{
    return part->hashes && part->sha.size_bytes < part->core.file_bytes;
}

int node_part_hash(struct node_part *part)
{
    size_t length = 0;
    int number = read_chunk(part, part->sha.size_bytes / TRANSFER_CHUNK_SIZE, &length);
    if (number == 0)
        os_sha256_add(&part->sha, ppn_slice(part->chunk.bytes, length));
    return number;
}

int node_part_apply(struct node_part *part, const struct transfer_frame *answer,
                    const struct transfer_action *action)
{
    uint64_t offset = answer->chunk * TRANSFER_CHUNK_SIZE;
    uint64_t size = action->count * TRANSFER_CHUNK_SIZE, left = part->core.file_bytes - offset;
    int number = action->clear ? os_sparse_clear(&part->file, offset, size) : 0;
    size = size < left ? size : left;
    if (number == 0 && action->write) {
        transfer_chunk_unpack(&part->chunk);
        number = os_sparse_write(&part->file, offset, ppn_slice(part->chunk.bytes, (size_t)size));
    }
    if (number != 0 || size == 0 || !part->hashes || part->sha.size_bytes != offset)
        return number;
    if (answer->kind == TRANSFER_SAME)
        return node_part_hash(part);
    if (action->write)
        os_sha256_add(&part->sha, ppn_slice(part->chunk.bytes, (size_t)size));
    else
        os_sha256_add_zeros(&part->sha, size);
    return 0;
}

int node_part_finish(struct node_part *part, const char *path)
{
    char copy[OS_PATH_MAX];
    int number = os_sparse_finish(&part->file, part->core.file_bytes);
    (void)ppn_text_copy(copy, sizeof(copy), path);
    return number == 0 && os_directory_sync(dirname(copy), NULL) != PPN_OK ? EIO : number;
}
