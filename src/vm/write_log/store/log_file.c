// SPDX-License-Identifier: ISC
#include "vm/write_log/store/log_file.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/uio.h>
#include <unistd.h>

#include "lib/base/assert.h"
#include "lib/base/number.h"
#include "lib/model/disk.h"
#include "lib/os/os_sparse.h"

#define MAGIC UINT64_C(0x70706e2d776c6f67) /* "ppn-wlog" */

enum { PAGE = LOG_FILE_PAGE, SEGMENT = LOG_FILE_SEGMENT, FIRST_SEGMENT_AT = 2 * PAGE };
enum { PREWRITTEN_BYTES = 1024 * 1024, SEGMENTS_KEPT = 2, DISK_SHARE = 8 };
enum { SPARE_MIN_BYTES = 4 * SEGMENT };

/* The header of the file, and that of a batch, has five numbers and then their checksum. */
enum { FIELDS = 5, CHECKSUM_AT = FIELDS * 8, HEADER = CHECKSUM_AT + 8 };
enum { FILE_VERSION = 1, FILE_LOG, FILE_KEY_LOW, FILE_KEY_HIGH };
enum { BATCH_SEQUENCE = 1, BATCH_END, BATCH_BYTES, BATCH_CHECKSUM };

struct log_file_batch {
    uint64_t sequence, end, checksum;
    uint32_t file_offset, bytes;
};

static uint8_t zeros[PAGE];

static uint64_t padded(uint64_t body_bytes)
{
    return (HEADER + body_bytes + PAGE - 1) / PAGE * PAGE;
}

static uint64_t file_offset_of(uint64_t segment)
{
    return FIRST_SEGMENT_AT + (segment * SEGMENT);
}

static uint64_t size_of(int fd)
{
    return ppn_min((uint64_t)lseek(fd, 0, SEEK_END), file_offset_of(LOG_FILE_SEGMENTS_MAX));
}

/* ---- writing ---- */

/* It writes whole pages, so that the kernel never has to read one first. */
static int put(int fd, uint64_t file_offset, struct ppn_hash_key key,
               const uint64_t fields[static FIELDS], struct ppn_slice body)
{
    uint8_t header[HEADER];
    struct ppn_writer writer = ppn_writer(header, sizeof(header));
    for (size_t i = 0; i < FIELDS; i++)
        ppn_write_u64(&writer, fields[i]);
    ppn_write_u64(&writer, ppn_hash64(key, ppn_written(&writer)));
    size_t size = padded(body.size);
    struct iovec parts[] = {
        {header, HEADER}, {NULL, body.size}, {zeros, size - HEADER - body.size}};
    memcpy((void *)&parts[1].iov_base, (const void *)&body.data,
           sizeof(body.data)); /* drops const */
    errno = ENOSPC;            /* a short write sets no errno */
    return pwritev(fd, parts, 3, (off_t)file_offset) == (ssize_t)size ? 0 : errno;
}

static int put_batch(struct log_file *file, uint64_t file_offset, struct ppn_slice records,
                     uint64_t end)
{
    const uint64_t fields[] = {MAGIC, ++file->sequence, end, records.size,
                               ppn_hash64(file->key, records)};
    return put(file->fd, file_offset, file->key, fields, records);
}

/* Extends the file to `to`, writing zeros from `from` on. Syncing space that has been written
 * before needs no commit of the file system's journal. */
static int grow(struct log_file *file, uint64_t from, uint64_t to)
{
    struct ppn_disk_figures disk = os_space_for(file->fd, file->use);

    /* A replay stores the data twice more: as an increment, and in the replica. */
    if (ppn_disk_allowance(file->use.work, disk) < (2 * to) + SPARE_MIN_BYTES)
        return ENOSPC;
    if (disk.total_bytes > 0 && to > disk.total_bytes / DISK_SHARE)
        return EFBIG;

    errno = ENOSPC;
    for (file->size = from; file->size < to; file->size += PAGE)
        if (pwrite(file->fd, zeros, PAGE, (off_t)file->size) != PAGE)
            return errno;
    return 0;
}

int log_file_begin(struct log_file *file, int fd, uint64_t log, struct ppn_hash_key key)
{
    const uint64_t fields[] = {MAGIC, LOG_FILE_VERSION, log, key.low, key.high};
    *file = (struct log_file){.fd = fd,
                              .key = key,
                              .size = size_of(fd),
                              .use.work = PPN_WORK_REPLICATION,
                              .mark.kind = WRITE_LOG_HEARTBEAT};
    int error = file->size < PREWRITTEN_BYTES ? grow(file, 0, PREWRITTEN_BYTES) : 0;
    if (!error)
        error = put(fd, 0, (struct ppn_hash_key){0}, fields, ppn_slice(zeros, 0));
    return error || fdatasync(fd) == 0 ? error : errno;
}

/* The last page of a segment is kept for the mark. */
static bool segment_is_full(const struct log_file *file)
{
    return file->used + padded(WRITE_LOG_RECORD_MAX) + PAGE > SEGMENT;
}

size_t log_file_free_bytes(const struct log_file *file)
{
    uint64_t used = segment_is_full(file) ? 0 : file->used;
    return ppn_min(LOG_FILE_BATCH_MAX, SEGMENT - used - PAGE - HEADER);
}

static bool is_free(const struct log_file *file, uint32_t segment)
{
    return segment != file->current && file->segments[segment].end <= file->mark.trimmed;
}

static void forget_records(struct log_file *file, uint32_t segment)
{
    file->records -= file->segments[segment].records;
    file->segments[segment].records = 0;
}

/* Continues in the lowest free segment, if there is one below `limit`. */
static bool recycle(struct log_file *file, uint32_t limit)
{
    uint32_t segment = 0;
    while (segment < limit && !is_free(file, segment))
        segment++;
    if (segment == limit)
        return false;
    forget_records(file, segment);
    file->current = segment;
    file->used = 0;
    return true;
}

/* Frees at most one segment, so that the next flush does not wait long. */
static int shrink(struct log_file *file)
{
    uint32_t last = (uint32_t)((file->size - FIRST_SEGMENT_AT - 1) / SEGMENT);
    if (last < SEGMENTS_KEPT)
        return 0;
    if (last == file->current)
        (void)recycle(file, last);
    if (!is_free(file, last))
        return 0;
    forget_records(file, last);
    file->size = file_offset_of(last);
    return ftruncate(file->fd, (off_t)file->size) == 0 ? 0 : errno;
}

static int store(struct log_file *file, struct ppn_slice records, uint32_t count, uint64_t end)
{
    PPN_ASSERT(records.size <= log_file_free_bytes(file));
    if ((segment_is_full(file) && !recycle(file, LOG_FILE_SEGMENTS_MAX)) ||
        file->records + count > LOG_FILE_RECORDS_MAX)
        return EFBIG;
    uint64_t file_offset = file_offset_of(file->current) + file->used,
             behind = file_offset + padded(records.size);
    /* Zeros ahead of large batches would halve their speed, and gain little. */
    uint64_t ahead = behind + (records.size < WRITE_LOG_DATA_MAX ? PREWRITTEN_BYTES : PAGE);
    int error = 0;
    if (behind + PAGE > file->size)
        error = grow(file, behind, ppn_min(ahead, file_offset_of(file->current + 1)));
    if (!error)
        error = put_batch(file, file_offset, records, end);
    if (error || fdatasync(file->fd) != 0)
        return error ? error : errno;
    file->used += (uint32_t)(behind - file_offset);
    file->records += count;
    file->segments[file->current].records += count;
    file->segments[file->current].end = end;
    return 0;
}

int log_file_append(struct log_file *file, struct ppn_slice records, uint32_t count,
                    const struct write_log_record *last)
{
    uint64_t end = write_log_record_end(last);
    int error = end == file->mark.position ? shrink(file) : store(file, records, count, end);
    if (error)
        return error;
    file->mark.position = end;
    file->mark.unix_ms = last->unix_ms;
    file->mark.trimmed = last->trimmed;
    return 0;
}

int log_file_mark(struct log_file *file, bool apart)
{
    uint8_t bytes[WRITE_LOG_HEADER];
    write_log_record_encode(&file->mark, bytes);
    return put_batch(file, apart ? PAGE : file_offset_of(file->current) + file->used,
                     ppn_slice(bytes, sizeof(bytes)), file->mark.position);
}

/* ---- reading ---- */

static bool get(struct log_file_index *index, uint64_t file_offset, uint8_t *bytes, size_t size)
{
    bool refused = os_sparse_read(index->fd, file_offset, bytes, size) != 0;
    index->unreadable |= refused;
    return !refused;
}

static bool get_header(struct log_file_index *index, uint64_t file_offset,
                       uint64_t fields[static FIELDS])
{
    uint8_t header[HEADER];
    if (!get(index, file_offset, header, sizeof(header)))
        return false;
    for (size_t i = 0; i < FIELDS; i++)
        fields[i] = ppn_read_u64(header + (8 * i));
    return fields[0] == MAGIC && ppn_read_u64(header + CHECKSUM_AT) ==
                                     ppn_hash64(index->key, ppn_slice(header, CHECKSUM_AT));
}

static int by_sequence(const void *a, const void *b)
{
    const struct log_file_batch *first = a, *second = b;
    return (first->sequence > second->sequence) - (first->sequence < second->sequence);
}

int log_file_index(struct log_file_index *index, int fd)
{
    uint64_t fields[FIELDS], size = size_of(fd);
    *index = (struct log_file_index){.fd = fd};
    if (!get_header(index, 0, fields))
        return 0;
    index->unreadable = fields[FILE_VERSION] != LOG_FILE_VERSION;
    if (index->unreadable)
        return 0;
    index->log = fields[FILE_LOG];
    index->key = (struct ppn_hash_key){fields[FILE_KEY_LOW], fields[FILE_KEY_HIGH]};
    index->batches = calloc((size / PAGE) + 1, sizeof(*index->batches));
    if (!index->batches)
        return ENOMEM;
    for (uint64_t file_offset = PAGE; file_offset < size;) {
        bool found =
            get_header(index, file_offset, fields) && fields[BATCH_BYTES] <= LOG_FILE_BATCH_MAX;
        if (found)
            index->batches[index->count++] = (struct log_file_batch){
                fields[BATCH_SEQUENCE], fields[BATCH_END], fields[BATCH_CHECKSUM],
                (uint32_t)file_offset + HEADER, (uint32_t)fields[BATCH_BYTES]};
        file_offset += found ? padded(fields[BATCH_BYTES]) : PAGE;
    }
    qsort(index->batches, index->count, sizeof(*index->batches), by_sequence);
    return 0;
}

void log_file_each(struct log_file_index *index, uint64_t from, log_file_fn *take, void *context)
{
    static uint8_t body[LOG_FILE_BATCH_MAX];
    struct write_log_record record;
    for (size_t i = 0; i < index->count; i++) {
        const struct log_file_batch *batch = &index->batches[i];
        if (batch->end < from || !get(index, batch->file_offset, body, batch->bytes) ||
            ppn_hash64(index->key, ppn_slice(body, batch->bytes)) != batch->checksum)
            continue;
        for (size_t at = 0;
             at + WRITE_LOG_HEADER <= batch->bytes && write_log_record_decode(body + at, &record) &&
             at + write_log_record_size(&record) <= batch->bytes;
             at += write_log_record_size(&record))
            take(context, &record, body + at + WRITE_LOG_HEADER,
                 batch->file_offset + at + WRITE_LOG_HEADER);
    }
}
