// SPDX-License-Identifier: ISC
#include "lib/base/slice.h"

#include <string.h>

#include "lib/base/assert.h"

bool ppn_slice_equal(struct ppn_slice a, struct ppn_slice b)
{
    return a.size == b.size && (a.size == 0 || memcmp(a.data, b.data, a.size) == 0);
}

void ppn_write(struct ppn_writer *writer, struct ppn_slice bytes)
{
    PPN_ASSERT(writer->size <= writer->capacity);
    if (writer->overflow || bytes.size > writer->capacity - writer->size) {
        writer->overflow = true;
        return;
    }
    if (bytes.size > 0)
        memcpy(writer->data + writer->size, bytes.data, bytes.size);
    writer->size += bytes.size;
}

void ppn_write_u8(struct ppn_writer *writer, uint8_t value)
{
    ppn_write(writer, ppn_slice(&value, 1));
}

void ppn_write_u32(struct ppn_writer *writer, uint32_t value)
{
    uint8_t bytes[4];
    for (int i = 0; i < 4; i++)
        bytes[i] = (uint8_t)(value >> (24 - 8 * i));
    ppn_write(writer, ppn_slice(bytes, sizeof(bytes)));
}

void ppn_write_u64(struct ppn_writer *writer, uint64_t value)
{
    ppn_write_u32(writer, (uint32_t)(value >> 32));
    ppn_write_u32(writer, (uint32_t)value);
}
