// SPDX-License-Identifier: ISC
#include <sys/socket.h>
#include <unistd.h>
#include <zstd.h>

#include "fuzz.h"
#include "lib/base/slice.h"
#include "vm/stream/vm_stream.h"

enum { INPUT_MAX = 32 * 1024 }; /* it must fit into the socket's buffer */

static void read_all(const uint8_t *data, size_t size)
{
    int sockets[2];
    bool sent = socketpair(AF_UNIX, SOCK_STREAM, 0, sockets) == 0 &&
                write(sockets[0], data, size) == (ssize_t)size &&
                shutdown(sockets[0], SHUT_WR) == 0;
    PPN_ASSERT(sent);
    struct vm_stream *stream = vm_stream_new(sockets[1]);
    struct vm_stream_header header;
    struct vm_extent extent = {.kind = VM_EXTENT_ZERO};
    bool open = !vm_stream_request(stream, 0, &header, NULL);
    for (uint64_t end = 0; open && !vm_stream_read(stream, &extent, NULL);
         end = extent.offset + extent.bytes) {
        PPN_ASSERT(extent.offset >= end && extent.offset <= header.disk_bytes &&
                   extent.bytes <= header.disk_bytes - extent.offset);
        if (extent.kind == VM_EXTENT_DATA) /* the sanitizer sees if the data is not all there */
            (void)ppn_all_zero(extent.data, extent.bytes);
        open = extent.kind != VM_EXTENT_END;
    }
    vm_stream_free(stream);
    close(sockets[0]);
    close(sockets[1]);
}

/* The input is read as a stream, and as the content of one frame, which zstd would otherwise
 * hide. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static uint8_t frame[4 + ZSTD_COMPRESSBOUND(INPUT_MAX)];
    if (size > INPUT_MAX)
        return 0;
    read_all(data, size);
    size_t length = ZSTD_compress(frame + 4, sizeof(frame) - 4, data, size, 1);
    struct ppn_writer writer = ppn_writer(frame, 4);
    ppn_write_u32(&writer, (uint32_t)length);
    read_all(frame, 4 + length);
    return 0;
}
