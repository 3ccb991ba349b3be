// SPDX-License-Identifier: ISC
/* Gives a chain its bytes from open files. */

#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "os/os_sparse.h"
#include "vm/disk/vm_chain.h"

static bool read_layer(void *context, uint64_t offset, uint8_t *bytes, size_t size)
{
    return pread(*(const int *)context, bytes, size, (off_t)offset) == (ssize_t)size;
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
        files[i] = (struct vm_chain_file){
            {read_layer, &fds[i], (uint64_t)about.st_size}, formats[i], next_data};
    }
    return vm_chain_open(files, count, chain, failure);
}
