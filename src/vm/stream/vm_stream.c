// SPDX-License-Identifier: ISC
#include "vm/stream/vm_stream.h"

#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <zstd.h>

#include "lib/base/assert.h"
#include "lib/base/slice.h"

enum {
    LENGTH = 4,
    HEADER = 4 + (3 * 8),
    RECORD = 1 + (2 * 8),
    CONTENT_MAX = VM_STREAM_DATA_MAX + (16 * 1024),
    PACKED_MAX = ZSTD_COMPRESSBOUND(CONTENT_MAX),
    LEVEL = 1 /* this level quickly skips data that does not compress */
};

struct vm_stream {
    int fd;
    ZSTD_CCtx *compressor;
    ZSTD_DCtx *decompressor;
    uint64_t disk_bytes, position, saved_bytes;
    size_t size, used; /* the bytes in `content`, and how many the reader has consumed */
    uint8_t content[CONTENT_MAX], packed[LENGTH + PACKED_MAX];
};

struct vm_stream *vm_stream_new(int fd)
{
    struct vm_stream *stream = calloc(1, sizeof(*stream));
    if (!stream)
        return NULL;
    stream->fd = fd;
    stream->compressor = ZSTD_createCCtx();
    stream->decompressor = ZSTD_createDCtx();
    if (!stream->compressor || !stream->decompressor) {
        vm_stream_free(stream);
        return NULL;
    }
    (void)ZSTD_CCtx_setParameter(stream->compressor, ZSTD_c_compressionLevel, LEVEL);
    (void)ZSTD_CCtx_setParameter(stream->compressor, ZSTD_c_checksumFlag, 1);
    return stream;
}

void vm_stream_free(struct vm_stream *stream)
{
    if (!stream)
        return;
    ZSTD_freeCCtx(stream->compressor);
    ZSTD_freeDCtx(stream->decompressor);
    free(stream);
}

/* Sends all bytes with POLLOUT, and receives them with POLLIN. */
static enum ppn_error transfer(const struct vm_stream *stream, short direction, uint8_t *bytes,
                               size_t size, struct ppn_failure *failure)
{
    while (size > 0) {
        ssize_t moved = direction == POLLIN
                            ? recv(stream->fd, bytes, size, MSG_DONTWAIT)
                            : send(stream->fd, bytes, size, MSG_DONTWAIT | MSG_NOSIGNAL);
        struct pollfd ready = {.fd = stream->fd, .events = direction};
        if (moved > 0) {
            bytes += moved;
            size -= (size_t)moved;
        } else if (moved == 0 || (errno != EAGAIN && errno != EINTR) ||
                   poll(&ready, 1, VM_STREAM_SILENCE_S * 1000) == 0) {
            return ppn_fail(failure, PPN_ERROR_CLOSED, "the VM's disk stopped arriving");
        }
    }
    return PPN_OK;
}

static enum ppn_error damaged(struct ppn_failure *failure)
{
    return ppn_fail(failure, PPN_ERROR_INVALID, "the VM's disk was damaged in transit");
}

static bool is_boundary(const struct vm_stream *stream, uint64_t offset)
{
    return offset == stream->disk_bytes || offset % VM_STREAM_ALIGNMENT == 0;
}

/* Whether the extent may come next. If so, the stream's position moves to its end. */
static bool advance(struct vm_stream *stream, const struct vm_extent *extent)
{
    uint64_t end = extent->offset + extent->bytes;
    if (extent->kind < VM_EXTENT_DATA || extent->kind > VM_EXTENT_END ||
        (extent->kind == VM_EXTENT_END) != (extent->bytes == 0) ||
        (extent->kind == VM_EXTENT_DATA && extent->bytes > VM_STREAM_DATA_MAX) ||
        extent->offset < stream->position || end < extent->offset || end == 0 ||
        end > stream->disk_bytes || !is_boundary(stream, extent->offset) ||
        !is_boundary(stream, end))
        return false;
    stream->position = end;
    return true;
}

/* ---- the reader ---- */

static enum ppn_error read_frame(struct vm_stream *stream, struct ppn_failure *failure)
{
    enum ppn_error error = transfer(stream, POLLIN, stream->packed, LENGTH, failure);
    uint32_t length = ppn_read_u32(stream->packed);
    if (!error && length > PACKED_MAX)
        error = damaged(failure);
    if (!error)
        error = transfer(stream, POLLIN, stream->packed, length, failure);
    if (error)
        return error;
    size_t size = ZSTD_decompressDCtx(stream->decompressor, stream->content, CONTENT_MAX,
                                      stream->packed, length);
    stream->used = 0;
    stream->size = ZSTD_isError(size) ? 0 : size;
    stream->saved_bytes += stream->size > length ? stream->size - length : 0;
    return stream->size > 0 ? PPN_OK : damaged(failure);
}

uint64_t vm_stream_saved_bytes(const struct vm_stream *stream)
{
    return stream->saved_bytes;
}

/* Returns the next bytes of the frame, or NULL if it has fewer. */
static const uint8_t *take(struct vm_stream *stream, uint64_t size)
{
    if (size > stream->size - stream->used)
        return NULL;
    stream->used += size;
    return stream->content + stream->used - size;
}

enum ppn_error vm_stream_request(struct vm_stream *stream, uint64_t from,
                                 struct vm_stream_header *header, struct ppn_failure *failure)
{
    uint8_t request[8];
    struct ppn_writer writer = ppn_writer(request, sizeof(request));
    ppn_write_u64(&writer, from);
    enum ppn_error error = transfer(stream, POLLOUT, request, sizeof(request), failure);
    if (!error)
        error = read_frame(stream, failure);
    if (error)
        return error;
    const uint8_t *bytes = take(stream, HEADER);
    if (!bytes || ppn_read_u32(bytes) != VM_STREAM_VERSION)
        return damaged(failure);
    *header = (struct vm_stream_header){.disk_bytes = ppn_read_u64(bytes + 4),
                                        .data_bytes = ppn_read_u64(bytes + 12),
                                        .total_bytes = ppn_read_u64(bytes + 20)};
    stream->disk_bytes = header->disk_bytes;
    stream->position = from;
    bool possible = header->disk_bytes > 0 && header->disk_bytes <= VM_STREAM_DISK_MAX &&
                    header->total_bytes <= header->disk_bytes &&
                    header->data_bytes <= header->total_bytes;
    return possible ? PPN_OK : damaged(failure);
}

enum ppn_error vm_stream_read(struct vm_stream *stream, struct vm_extent *extent,
                              struct ppn_failure *failure)
{
    enum ppn_error error = stream->used < stream->size ? PPN_OK : read_frame(stream, failure);
    if (error)
        return error;
    const uint8_t *record = take(stream, RECORD);
    if (!record)
        return damaged(failure);
    *extent = (struct vm_extent){
        .kind = record[0], .offset = ppn_read_u64(record + 1), .bytes = ppn_read_u64(record + 9)};
    if (extent->kind == VM_EXTENT_DATA)
        extent->data = take(stream, extent->bytes);
    if (!advance(stream, extent) || (extent->kind == VM_EXTENT_DATA && !extent->data))
        return damaged(failure);
    /* The stream is complete even if this acknowledgement does not reach the writer. */
    if (extent->kind == VM_EXTENT_END)
        (void)transfer(stream, POLLOUT, &(uint8_t){VM_EXTENT_END}, 1, NULL);
    return PPN_OK;
}

/* ---- the writer ---- */

static enum ppn_error write_frame(struct vm_stream *stream, struct ppn_failure *failure)
{
    size_t length = ZSTD_compress2(stream->compressor, stream->packed + LENGTH, PACKED_MAX,
                                   stream->content, stream->size);
    if (ZSTD_isError(length))
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "zstd: %s", ZSTD_getErrorName(length));
    struct ppn_writer writer = ppn_writer(stream->packed, LENGTH);
    ppn_write_u32(&writer, (uint32_t)length);
    stream->size = 0;
    return transfer(stream, POLLOUT, stream->packed, LENGTH + length, failure);
}

enum ppn_error vm_stream_accept(struct vm_stream *stream, uint64_t *from,
                                struct ppn_failure *failure)
{
    uint8_t request[8] = {0};
    enum ppn_error error = transfer(stream, POLLIN, request, sizeof(request), failure);
    *from = stream->position = ppn_read_u64(request);
    return error;
}

enum ppn_error vm_stream_begin(struct vm_stream *stream, const struct vm_stream_header *header,
                               struct ppn_failure *failure)
{
    struct ppn_writer writer = ppn_writer(stream->content, HEADER);
    ppn_write_u32(&writer, VM_STREAM_VERSION);
    ppn_write_u64(&writer, header->disk_bytes);
    ppn_write_u64(&writer, header->data_bytes);
    ppn_write_u64(&writer, header->total_bytes);
    stream->size = HEADER;
    stream->disk_bytes = header->disk_bytes;
    return write_frame(stream, failure);
}

enum ppn_error vm_stream_write(struct vm_stream *stream, const struct vm_extent *extent,
                               struct ppn_failure *failure)
{
    bool in_order = advance(stream, extent);
    PPN_ASSERT(in_order);
    size_t data = extent->kind == VM_EXTENT_DATA ? extent->bytes : 0;
    enum ppn_error error =
        stream->size + RECORD + data > CONTENT_MAX ? write_frame(stream, failure) : PPN_OK;
    if (error)
        return error;
    struct ppn_writer writer = ppn_writer(stream->content + stream->size, RECORD);
    ppn_write_u8(&writer, (uint8_t)extent->kind);
    ppn_write_u64(&writer, extent->offset);
    ppn_write_u64(&writer, extent->bytes);
    if (data > 0)
        memcpy(stream->content + stream->size + RECORD, extent->data, data);
    stream->size += RECORD + data;
    if (extent->kind != VM_EXTENT_END)
        return PPN_OK;
    error = write_frame(stream, failure);
    return error ? error : transfer(stream, POLLIN, &(uint8_t){0}, 1, failure);
}
