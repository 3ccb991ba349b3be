// SPDX-License-Identifier: ISC
#include "lib/transfer/transfer_frame.h"

#include <string.h>

#include "lib/base/assert.h"
#include "lib/base/hash.h"
#include "lib/base/slice.h"
#include "lib/transfer/transfer_chunk.h"

enum { AT_ERROR = 4, AT_FIRST = 8, AT_SECOND = 16, AT_HASH = 24, AT_CHECKSUM = 56 };

static uint64_t checksum(const uint8_t *bytes)
{
    return ppn_hash64((struct ppn_hash_key){0, 0}, ppn_slice(bytes, AT_CHECKSUM));
}

static bool is_range(const struct transfer_frame *frame, uint64_t count, uint64_t count_max)
{
    uint64_t chunks = transfer_chunk_count(TRANSFER_FILE_MAX);
    return frame->chunk < chunks && count >= 1 && count <= count_max &&
           count <= chunks - frame->chunk;
}

static bool is_sound(const struct transfer_frame *frame)
{
    if ((frame->kind == TRANSFER_REFUSED) != (frame->error != PPN_OK))
        return false;
    switch (frame->kind) {
    case TRANSFER_FILE:
        return frame->file_bytes <= TRANSFER_FILE_MAX && frame->data_bytes <= frame->file_bytes;
    case TRANSFER_TUNNEL:
    case TRANSFER_REFUSED:
        return true;
    case TRANSFER_WANT:
        return is_range(frame, frame->count, UINT64_MAX);
    case TRANSFER_CHECK:
    case TRANSFER_SAME:
        return is_range(frame, frame->count, 1);
    case TRANSFER_DATA:
        return is_range(frame, 1, 1) && frame->blocks != 0;
    case TRANSFER_ZERO:
        return is_range(frame, frame->count, TRANSFER_ZERO_CHUNKS_MAX);
    }
    return false;
}

void transfer_frame_encode(const struct transfer_frame *frame,
                           uint8_t bytes[static TRANSFER_FRAME_SIZE])
{
    struct ppn_writer writer = ppn_writer(bytes, TRANSFER_FRAME_SIZE);
    PPN_ASSERT(is_sound(frame));
    ppn_write_u32(&writer, (uint32_t)frame->kind);
    ppn_write_u32(&writer, (uint32_t)frame->error);
    ppn_write_u64(&writer, frame->chunk);
    ppn_write_u64(&writer, frame->count);
    ppn_write(&writer, ppn_slice(frame->hash.bytes, PPN_HASH_SIZE));
    ppn_write_u64(&writer, checksum(bytes));
}

enum ppn_error transfer_frame_decode(const uint8_t bytes[static TRANSFER_FRAME_SIZE],
                                     struct transfer_frame *frame)
{
    uint32_t kind = ppn_read_u32(bytes), error = ppn_read_u32(bytes + AT_ERROR);
    if (ppn_read_u64(bytes + AT_CHECKSUM) != checksum(bytes) || kind > TRANSFER_SAME)
        return PPN_ERROR_INVALID;
    frame->kind = (enum transfer_frame_kind)kind;
    /* A newer node may know more errors. */
    frame->error = error < PPN_ERROR_COUNT ? (enum ppn_error)error : PPN_ERROR_REFUSED;
    frame->chunk = ppn_read_u64(bytes + AT_FIRST);
    frame->count = ppn_read_u64(bytes + AT_SECOND);
    memcpy(frame->hash.bytes, bytes + AT_HASH, PPN_HASH_SIZE);
    return is_sound(frame) ? PPN_OK : PPN_ERROR_INVALID;
}
