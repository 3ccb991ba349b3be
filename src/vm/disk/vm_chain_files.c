// SPDX-License-Identifier: ISC
/* Gives a chain its bytes from open files. */

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/number.h"
#include "os/os_sparse.h"
#include "vm/disk/vm_chain.h"

static bool read_layer(void *context, uint64_t offset, uint8_t *bytes, size_t size)
{
    return pread(*(const int *)context, bytes, size, (off_t)offset) == (ssize_t)size;
}

/* O_DIRECT needs an aligned buffer, offset and size. */
static bool read_direct(void *context, uint64_t offset, uint8_t *bytes, size_t size)
{
    enum { ALIGNMENT = 4096 };
    static _Alignas(ALIGNMENT) uint8_t buffer[32 * ALIGNMENT];

    for (size_t done = 0; done < size;) {
        size_t skip = (offset + done) % ALIGNMENT;
        size_t part = ppn_min(size - done, sizeof(buffer) - skip);
        size_t whole = (skip + part + ALIGNMENT - 1) / ALIGNMENT * ALIGNMENT;
        if (pread(*(const int *)context, buffer, whole, (off_t)(offset + done - skip)) <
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

static uint64_t next_data(void *context, uint64_t offset)
{
    return os_sparse_next_data(*(const int *)context, offset);
}

enum ppn_error vm_chain_open_fds(int first_fd, const uint32_t *formats, uint32_t count,
                                 struct vm_chain **chain, struct ppn_failure *failure)
{
    static int fds[VM_CHAIN_LAYERS_MAX];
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
