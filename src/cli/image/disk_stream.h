// SPDX-License-Identifier: ISC
#pragma once

/* Reads the records of a ppn-unpack, and through them a packed raw disk that is stored nowhere. */

#include "cli/image/disk_helper.h"

struct disk_records {
    struct disk_helper helper;
    struct unpack_record record;
    char payload[UNPACK_DATA_MAX + 1]; /* with a NUL after it */
};

/* `reader` is a packing or "ovf". End it with disk_helper_end. */
bool disk_records_start(struct disk_work *work, struct disk_records *records, const char *reader,
                        const struct disk_file *file);
/* False at the end of the output, and for a record that breaks the protocol. */
bool disk_records_next(struct disk_records *records);

struct disk_stream;

/* For work->file, which is only sampled. NULL: the reason was printed. */
struct disk_stream *disk_stream_open(struct disk_work *work);
/* Writes these bytes of the disk into the empty file `window`, but not their zeros. Going back
 * before data that were read unpacks from the beginning again. */
bool disk_stream_read(struct disk_stream *stream, uint64_t offset, uint64_t size, int window);
/* Moves *offset, where the last read ended, past some or all of the zeros that follow. */
bool disk_stream_skip(struct disk_stream *stream, uint64_t *offset);
/* NULL is allowed. */
void disk_stream_close(struct disk_stream *stream);
