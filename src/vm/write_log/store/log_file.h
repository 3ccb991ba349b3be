// SPDX-License-Identifier: ISC
#pragma once

/* The file in which a target stores a write log (docs/internals/sync.md). It consists of segments,
 * which are reused once they are trimmed. A segment holds one batch of records for each sync.
 *
 * - A batch begins on a new page, so a torn write cannot reach an earlier one.
 * - A batch's checksums use a new key for each log, so neither an older log nor the guest can
 *   imitate a batch.
 * - A batch is written only after all earlier records are synced, so its presence proves that they
 *   were.
 *
 * The functions block, and return 0 or an errno. */

#include "lib/base/hash.h"
#include "lib/os/os_space.h"
#include "vm/write_log/core/write_log_record.h"

enum {
    LOG_FILE_VERSION = 1,
    LOG_FILE_PAGE = 4096,
    LOG_FILE_SEGMENT = 4 * 1024 * 1024,
    LOG_FILE_SEGMENTS_MAX = 512,
    LOG_FILE_BATCH_MAX = WRITE_LOG_WINDOW / 2, /* the window's other half arrives during the sync */
    /* a replay needs 32 bytes of memory for each record */
    LOG_FILE_RECORDS_MAX = 2 * 1024 * 1024
};

struct log_file {
    int fd;
    struct ppn_hash_key key;
    uint64_t size, sequence;
    struct os_space_use use;      /* set it after log_file_begin, which writes little */
    uint32_t current, used;       /* the segment that is being filled, and its bytes */
    uint64_t records;             /* in all segments */
    struct write_log_record mark; /* a heartbeat at the end of what is synced */
    struct {
        uint64_t end, records; /* `end` is the position after its last record */
    } segments[LOG_FILE_SEGMENTS_MAX];
};

/* Begins a log, which replaces the one in the file. `key` must be random. */
int log_file_begin(struct log_file *file, int fd, uint64_t log, struct ppn_hash_key key) PPN_CHECK;
/* Returns the most bytes that the next batch may have. One record always fits. */
size_t log_file_free_bytes(const struct log_file *file);
/* Stores `count` whole records, and syncs them unless they are all heartbeats. Returns EFBIG if the
 * log has reached its limit. After an error only log_file_mark may follow. */
int log_file_append(struct log_file *file, struct ppn_slice records, uint32_t count,
                    const struct write_log_record *last) PPN_CHECK;
/* Records the log's end and the time, without a sync. The mark is written after the last batch, or
 * with `apart` in a separate location, which damage to that batch does not affect. */
int log_file_mark(struct log_file *file, bool apart) PPN_CHECK;

struct log_file_index {
    int fd;
    uint64_t log; /* 0 if the file has no log */
    struct ppn_hash_key key;
    bool unreadable; /* a part could not be read, or a newer PPN wrote the file */
    size_t count;
    struct log_file_batch *batches; /* the caller frees them */
};

/* Finds the batches. It fails only for lack of memory. */
int log_file_index(struct log_file_index *index, int fd) PPN_CHECK;
/* `file_offset` is the position of `data` in the file. */
typedef void log_file_fn(void *context, const struct write_log_record *record, const uint8_t *data,
                         uint64_t file_offset);
/* Passes the records of all intact batches that end at `from` or later, oldest first. */
void log_file_each(struct log_file_index *index, uint64_t from, log_file_fn *take, void *context);
