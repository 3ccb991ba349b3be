// SPDX-License-Identifier: ISC
#include "pool/wire/log.h"

#include "lib/base/assert.h"
#include "pool/wire/codec.h"

enum {
    LOG_MAJOR = 1,
    /* [3 fields] [major] [more] [array 16, count]: counts are filled in at the end, so they have
     * their two-byte form always. */
    BATCH_HEADER = 6,
    BATCH_MORE_AT = 2,
    BATCH_COUNT_AT = 4,
    ENTRY_OVERHEAD = 5 /* the header of a bin at its longest */
};

_Static_assert(BATCH_HEADER + ENTRY_OVERHEAD + WIRE_LOG_ENTRY_MAX <= WIRE_LOG_BATCH_MAX,
               "the largest entry fits an empty batch");
_Static_assert(WIRE_LOG_BATCH_ENTRIES_MAX <= UINT16_MAX, "the count has two bytes");

static const struct wire_scan_limits limits = {.bytes_max = WIRE_LOG_BATCH_MAX,
                                               .items_max = 2 * WIRE_LOG_BATCH_ENTRIES_MAX,
                                               .depth_max = WIRE_DEPTH_MAX};

void wire_log_batch_start(struct wire_log_batch *batch, struct ppn_writer *writer)
{
    static const uint8_t header[BATCH_HEADER] = {0x93, LOG_MAJOR, 0xc2, 0xdc, 0, 0};
    *batch = (struct wire_log_batch){.writer = writer, .start = writer->size};
    ppn_write(writer, ppn_slice(header, sizeof(header)));
}

bool wire_log_batch_add(struct wire_log_batch *batch, struct ppn_slice entry)
{
    struct ppn_writer *writer = batch->writer;
    struct wire_codec c = wire_writing(writer);
    PPN_ASSERT(entry.size >= 1);
    size_t needed = ENTRY_OVERHEAD + entry.size;
    if (writer->overflow || batch->count == WIRE_LOG_BATCH_ENTRIES_MAX ||
        needed > writer->capacity - writer->size ||
        writer->size - batch->start + needed > WIRE_LOG_BATCH_MAX)
        return false;
    wire_bin(&c, &entry, 1, WIRE_LOG_ENTRY_MAX);
    batch->count++;
    return true;
}

enum ppn_error wire_log_batch_finish(struct wire_log_batch *batch, bool more)
{
    if (batch->writer->overflow)
        return PPN_ERROR_TOO_BIG;
    uint8_t *header = batch->writer->data + batch->start;
    header[BATCH_MORE_AT] = more ? 0xc3 : 0xc2;
    header[BATCH_COUNT_AT] = (uint8_t)(batch->count >> 8);
    header[BATCH_COUNT_AT + 1] = (uint8_t)batch->count;
    return PPN_OK;
}

/* Checks the format of every entry, so that wire_log_read_next cannot fail. */
enum ppn_error wire_log_read_start(struct wire_log_reader *reader, struct ppn_slice bytes)
{
    struct ppn_slice entry;
    struct wire_codec c = wire_reading(bytes, &limits);
    *reader = (struct wire_log_reader){.bytes = bytes};
    wire_message(&c, LOG_MAJOR, 3);
    wire_bool(&c, &reader->more);
    wire_list(&c, &reader->left, WIRE_LOG_BATCH_ENTRIES_MAX);
    reader->at = c.at;
    for (uint32_t i = 0; i < reader->left; i++)
        wire_bin(&c, &entry, 1, WIRE_LOG_ENTRY_MAX);
    wire_end(&c);
    wire_end(&c);
    enum ppn_error error = wire_finish(&c);
    if (error)
        reader->left = 0;
    return error;
}

bool wire_log_read_next(struct wire_log_reader *reader, struct ppn_slice *entry)
{
    if (reader->left == 0)
        return false;
    struct wire_codec c = {.bytes = reader->bytes, .at = reader->at, .left = 1};
    wire_bin(&c, entry, 1, WIRE_LOG_ENTRY_MAX);
    PPN_ASSERT(c.error == PPN_OK);
    reader->at = c.at;
    reader->left--;
    return true;
}
