// SPDX-License-Identifier: ISC
/* Turns a log into an increment. It sweeps over the disk once, and a heap gives the latest of the
 * writes that cover each offset. So each block is written once, however often the guest wrote
 * it. */

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/number.h"
#include "vm/disk/vm_chain.h"
#include "vm/stream/vm_stream_file.h"
#include "vm/write_log/core/write_log_scan.h"
#include "vm/write_log/store/log_file.h"
#include "vm/write_log/store/log_store.h"

enum { BLOCK = VM_STREAM_ALIGNMENT };

struct write {
    uint64_t offset, end;
    uint32_t number;      /* in the order of the log */
    uint32_t file_offset; /* where its data is in the file; 0 if it writes zeros */
};

struct replay {
    struct write_log_scan scan;
    uint64_t position; /* the writes up to here are listed */
    uint32_t count, heaped;
    struct write writes[LOG_FILE_RECORDS_MAX];
    const struct write *heap[LOG_FILE_RECORDS_MAX];
    struct vm_chain *chain;
    struct vm_stream_file increment;
    struct vm_extent partial; /* the block that is being put together; its `bytes` may be 0 */
    uint8_t block[BLOCK], data[WRITE_LOG_DATA_MAX];
};

static void scan_record(void *context, const struct write_log_record *record, const uint8_t *data,
                        [[maybe_unused]] uint64_t file_offset)
{
    write_log_scan_add(context, record, data);
}

static void list_record(void *context, const struct write_log_record *record, const uint8_t *,
                        uint64_t file_offset)
{
    struct replay *replay = context;
    uint64_t end = write_log_record_end(record);
    if (record->position > replay->position || end <= replay->position || end > replay->scan.end ||
        replay->count == LOG_FILE_RECORDS_MAX)
        return;
    replay->position = end;
    if (record->kind != WRITE_LOG_WRITE && record->kind != WRITE_LOG_ZERO)
        return;
    replay->writes[replay->count] = (struct write){
        record->offset, ppn_min(record->offset + record->bytes, replay->scan.disk_bytes),
        replay->count, record->kind == WRITE_LOG_WRITE ? (uint32_t)file_offset : 0};
    replay->count++;
}

static int by_offset(const void *a, const void *b)
{
    const struct write *first = a, *second = b;
    return (first->offset > second->offset) - (first->offset < second->offset);
}

static void push(struct replay *replay, const struct write *write)
{
    uint32_t at = replay->heaped++;
    for (; at > 0 && replay->heap[(at - 1) / 2]->number < write->number; at = (at - 1) / 2)
        replay->heap[at] = replay->heap[(at - 1) / 2];
    replay->heap[at] = write;
}

static void pop(struct replay *replay)
{
    const struct write **heap = replay->heap, *last = heap[--replay->heaped];
    uint32_t at = 0;
    for (uint32_t child = 1; child < replay->heaped; at = child, child = (2 * at) + 1) {
        child += child + 1 < replay->heaped && heap[child + 1]->number > heap[child]->number;
        if (heap[child]->number < last->number)
            break;
        heap[at] = heap[child];
    }
    heap[at] = last;
}

static int read_data(const struct write *write, uint64_t offset, uint8_t *bytes, size_t size)
{
    if (write->file_offset > 0)
        return os_sparse_read(LOG_STORE_FD_LOG, write->file_offset + offset - write->offset, bytes,
                              size);
    memset(bytes, 0, size);
    return 0;
}

/* An increment has only whole blocks, so the rest of this one comes from the replica. */
static int add_to_block(struct replay *replay, const struct write *write, uint64_t offset,
                        size_t size)
{
    uint64_t start = offset / BLOCK * BLOCK;
    if (replay->partial.bytes == 0 || replay->partial.offset != start) {
        int error = vm_stream_file_add(&replay->increment, &replay->partial);
        if (error || !vm_chain_read(replay->chain, 0, start, replay->block, BLOCK))
            return error ? error : EIO;
        replay->partial = (struct vm_extent){
            VM_EXTENT_DATA, start, ppn_min(BLOCK, replay->scan.disk_bytes - start), replay->block};
    }
    return read_data(write, offset, replay->block + (offset - start), size);
}

/* Adds whole blocks or a part of one, from *offset to at most `end`, and moves *offset on. */
static int add(struct replay *replay, const struct write *write, uint64_t *offset, uint64_t end)
{
    struct vm_extent complete = {write->file_offset > 0 ? VM_EXTENT_DATA : VM_EXTENT_ZERO, *offset,
                                 (end - *offset) / BLOCK * BLOCK, replay->data};
    if (complete.offset % BLOCK > 0 || complete.bytes == 0) {
        *offset = ppn_min(end, (complete.offset / BLOCK * BLOCK) + BLOCK);
        return add_to_block(replay, write, complete.offset, *offset - complete.offset);
    }
    *offset += complete.bytes;
    int error = write->file_offset > 0
                    ? read_data(write, complete.offset, replay->data, complete.bytes)
                    : 0;
    return error ? error : vm_stream_file_add(&replay->increment, &complete);
}

static int sweep(struct replay *replay)
{
    const struct write *next = replay->writes, *none = next + replay->count;
    int error = 0;
    qsort(replay->writes, replay->count, sizeof(*next), by_offset);
    for (uint64_t offset = 0; !error && offset < UINT64_MAX;) {
        uint64_t next_offset = next < none ? next->offset : UINT64_MAX;
        if (next_offset == offset)
            push(replay, next++);
        else if (replay->heaped == 0)
            offset = next_offset;
        else if (replay->heap[0]->end <= offset)
            pop(replay);
        else
            error =
                add(replay, replay->heap[0], &offset, ppn_min(replay->heap[0]->end, next_offset));
    }
    return error ? error : vm_stream_file_add(&replay->increment, &replay->partial);
}

static int write_increment(struct replay *replay, const struct log_store_request *request)
{
    struct vm_stream_progress empty = {.disk_bytes = request->disk_bytes};
    if (request->disk_bytes > VM_STREAM_DISK_MAX ||
        vm_chain_open_fds(LOG_STORE_FD_FIRST_LAYER, request->formats, request->layer_count,
                          &replay->chain, NULL))
        return EIO;
    int error = vm_stream_file_open(&replay->increment, LOG_STORE_FD_OUTPUT, &empty);
    replay->increment.out.use.work = PPN_WORK_FAILOVER;
    if (!error)
        error = sweep(replay);
    return error ? error : vm_stream_file_finish(&replay->increment);
}

int log_store_read(const struct log_store_request *request, struct log_store_answer *answer)
{
    static struct replay replay;
    static struct log_file_index index;
    struct write_log_scan *scan = &replay.scan;
    /* What a killed receiver left unsynced must not vanish after it was counted. */
    (void)fdatasync(LOG_STORE_FD_LOG);
    int error = log_file_index(&index, LOG_STORE_FD_LOG);
    if (error)
        return error;
    *scan = (struct write_log_scan){.log = index.log, .disk_bytes = request->disk_bytes};
    memcpy(scan->point, request->point, sizeof(scan->point));
    log_file_each(&index, 0, scan_record, scan);
    answer->log = scan->found && !scan->damaged && !index.unreadable ? scan->log : 0;
    answer->unix_ms = scan->unix_ms;
    answer->obsolete = !scan->found && !index.unreadable;
    if (request->job == LOG_STORE_SCAN || !scan->found)
        return 0;

    replay.position = scan->from;
    log_file_each(&index, scan->from, list_record, &replay);
    if (replay.position != scan->end)
        return EIO;
    answer->writes = replay.count;
    write_log_scan_point(scan, answer->point);
    return replay.count > 0 ? write_increment(&replay, request) : 0;
}
