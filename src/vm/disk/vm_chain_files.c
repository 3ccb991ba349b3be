// SPDX-License-Identifier: ISC
/* Reads the layers of a chain from file descriptors. */

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/number.h"
#include "lib/os/os_sparse.h"
#include "vm/disk/vm_chain.h"

enum { ALIGNMENT = 4096, AHEAD_BLOCK = 64 * 1024, AHEAD_MAX = 1024 * 1024 };

static int fds[VM_CHAIN_LAYERS_MAX];

/* What vm_chain_read_ahead has read from the top layer. */
static struct {
    _Alignas(ALIGNMENT) uint8_t bytes[AHEAD_MAX];
    uint64_t offset, file_offset, size; /* `offset` is in the disk, and `file_offset` in the file */
    bool readable;
} ahead;

static bool read_layer(void *context, uint64_t offset, uint8_t *bytes, size_t size)
{
    return pread(*(const int *)context, bytes, size, (off_t)offset) == (ssize_t)size;
}

/* O_DIRECT needs an aligned buffer, offset and size. */
static bool read_direct(void *context, uint64_t offset, uint8_t *bytes, size_t size)
{
    static _Alignas(ALIGNMENT) uint8_t buffer[32 * ALIGNMENT];

    if (context == fds && ahead.readable && size == AHEAD_BLOCK && offset >= ahead.file_offset &&
        offset - ahead.file_offset + size <= ahead.size) {
        memcpy(bytes, ahead.bytes + (offset - ahead.file_offset), size);
        return true;
    }

    for (size_t done = 0; done < size;) {
        size_t skip = (offset + done) % ALIGNMENT;
        size_t part = ppn_min(size - done, sizeof(buffer) - skip);
        size_t aligned_size = (skip + part + ALIGNMENT - 1) / ALIGNMENT * ALIGNMENT;
        if (pread(*(const int *)context, buffer, aligned_size, (off_t)(offset + done - skip)) <
            (ssize_t)(skip + part))
            return false;

        memcpy(bytes + done, buffer + skip, part);
        done += part;
    }
    return true;
}

void vm_chain_bypass_cache(int first_fd, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        (void)fcntl(first_fd + (int)i, F_SETFL, O_DIRECT);
}

static uint64_t locate_block(struct vm_chain *chain, uint64_t offset)
{
    bool aligned_size = offset + AHEAD_BLOCK <= vm_chain_disk_bytes(chain);
    return aligned_size ? vm_chain_locate(chain, offset, AHEAD_BLOCK) : 0;
}

/* Read-ahead stops at a multiple of AHEAD_MAX, so that one cached page of an L2 table maps all its
 * blocks. After a failure, the blocks are read one by one to find the bad one. */
void vm_chain_read_ahead(struct vm_chain *chain, uint64_t offset)
{
    if (offset >= ahead.offset && offset < ahead.offset + ahead.size)
        return;

    uint64_t file_offset = locate_block(chain, offset), size = AHEAD_BLOCK;
    while (file_offset != 0 && (offset + size) % AHEAD_MAX != 0 && size < AHEAD_MAX &&
           locate_block(chain, offset + size) == file_offset + size)
        size += AHEAD_BLOCK;

    ahead.offset = offset;
    ahead.file_offset = file_offset;
    ahead.size = size;
    ahead.readable = size > AHEAD_BLOCK && read_layer(fds, file_offset, ahead.bytes, size);
}

static uint64_t next_data(void *context, uint64_t offset)
{
    return os_sparse_next_data(*(const int *)context, offset);
}

enum ppn_error vm_chain_open_fds(int first_fd, const uint32_t *formats, uint32_t count,
                                 struct vm_chain **chain, struct ppn_failure *failure)
{
    struct vm_chain_file files[VM_CHAIN_LAYERS_MAX];
    for (uint32_t i = 0; i < count; i++) {
        struct stat about;
        fds[i] = first_fd + (int)i;
        if (fstat(fds[i], &about) != 0)
            return ppn_fail(failure, PPN_ERROR_IO, "%s", strerror(errno));
        bool direct = (fcntl(fds[i], F_GETFL) & O_DIRECT) != 0;
        files[i] = (struct vm_chain_file){
            {direct ? read_direct : read_layer, &fds[i], (uint64_t)about.st_size},
            formats[i],
            next_data};
    }
    return vm_chain_open(files, count, chain, failure);
}
