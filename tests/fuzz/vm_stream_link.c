// SPDX-License-Identifier: ISC
/* Links a tail into a qcow2 file after the input has damaged the file or the map. Each four bytes of the
 * input select a cluster, an offset in it (two bytes), and a value to add to the byte there. */

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "fuzz.h"
#include "vm/disk/vm_chain.h"
#include "vm/stream/vm_stream_append.h"

enum { CLUSTER = VM_STREAM_CLUSTER, PAGE = VM_STREAM_ALIGNMENT, PATCH_BYTES = 4 };
enum : uint64_t { GIB = UINT64_C(1) << 30 };

/* The first is in an existing L2 table, and the second needs a new one. */
static const struct vm_stream_cluster appended[] = {{CLUSTER, 1, 2}, {GIB, 1, 0}};
static uint8_t content[CLUSTER];

static uint64_t size_of(int fd)
{
    return (uint64_t)lseek(fd, 0, SEEK_END);
}

static struct vm_stream_tail create(int fd, int map_fd)
{
    static struct vm_stream_file file;
    struct vm_stream_appender appender;
    struct vm_stream_tail tail = {.disk_bytes = 2 * GIB, .filled_bytes = PAGE};

    memset(content, 'x', PAGE);
    bool ok =
        vm_stream_file_open(&file, fd, &(struct vm_stream_progress){.disk_bytes = 2 * GIB}) == 0 &&
        vm_stream_file_add(&file, &(struct vm_extent){VM_EXTENT_DATA, 0, PAGE, content}) == 0 &&
        vm_stream_file_complete(&file) == 0;
    tail.file_offset = size_of(fd);

    ok = ok && vm_stream_append_open(&appender, fd, map_fd) == 0 &&
         vm_stream_append_add(&appender, &appended[0], content) == 0 &&
         vm_stream_append_add(&appender, &appended[1], content) == 0 &&
         vm_stream_append_close(&appender) == 0;
    PPN_ASSERT(ok);
    return tail;
}

static void patch(int fd, uint64_t offset, uint8_t change)
{
    uint8_t byte = 0;
    if (pread(fd, &byte, 1, (off_t)offset) != 1)
        return;

    byte += change;
    ssize_t written = pwrite(fd, &byte, 1, (off_t)offset);
    PPN_ASSERT(written == 1);
}

static bool has_appended_data(int fd)
{
    struct vm_chain *chain = nullptr;
    uint8_t page[PAGE];
    bool ok = !vm_chain_open_fds(fd, &(uint32_t){IMAGE_QCOW2}, 1, &chain, nullptr);

    for (size_t i = 0; ok && i < sizeof(appended) / sizeof(appended[0]); i++)
        ok = vm_chain_read(chain, 0, appended[i].offset, page, PAGE) &&
             memcmp(page, content, PAGE) == 0;
    free(chain);
    return ok;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    int fd = memfd_create("disk", MFD_CLOEXEC), map_fd = memfd_create("map", MFD_CLOEXEC);
    struct vm_stream_tail tail = create(fd, map_fd);
    uint64_t old_bytes = size_of(fd), clusters = old_bytes / CLUSTER;
    bool is_intact = true;

    for (; size >= PATCH_BYTES; data += PATCH_BYTES, size -= PATCH_BYTES) {
        uint64_t offset = ((uint64_t)data[1] << 8) | data[2];
        patch(data[0] < clusters ? fd : map_fd,
              offset + (data[0] < clusters ? (uint64_t)data[0] * CLUSTER : 0), data[3]);
        is_intact &= data[3] == 0;
    }

    /* At most two L2 tables and one refcount block are added. */
    int error = vm_stream_append_link(fd, map_fd, &tail);
    PPN_ASSERT(error == 0 || (error == EINVAL && !is_intact));
    PPN_ASSERT(size_of(fd) >= old_bytes && size_of(fd) <= old_bytes + (UINT64_C(3) * CLUSTER));
    PPN_ASSERT(!is_intact || has_appended_data(fd));

    close(fd);
    close(map_fd);
    return 0;
}
