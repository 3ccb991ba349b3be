// SPDX-License-Identifier: ISC
/* Receives a stream into a qcow2 file. The *fresh* part of the disk, where the reader has only the
 * base image, is collected one cluster at a time, so that its checksums need no second read. */

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/number.h"
#include "lib/image/image_qcow2_decode.h"
#include "lib/model/disk.h"
#include "lib/os/os_file.h"
#include "vm/disk/vm_chain.h"
#include "vm/increment/vm_checksums.h"
#include "vm/stream/vm_stream_job.h"

enum {
    CLUSTER = VM_STREAM_CLUSTER,
    SUBCLUSTER = VM_STREAM_ALIGNMENT,
    BLOCK = 1 << VM_STREAM_BLOCK_BITS,
    IN_BLOCK = BLOCK / SUBCLUSTER,
    FULL_BLOCK = (1 << IN_BLOCK) - 1
};

struct receiver {
    const struct vm_stream_order *order;
    struct vm_stream_file file;
    uint64_t disk_bytes;
    uint64_t position; /* where the next connection would continue */

    uint64_t fresh; /* where the fresh part starts, or UINT64_MAX */
    bool appends;   /* that part goes into the tail, and not into `file` */
    struct vm_stream_appender appender;
    struct vm_chain *base; /* NULL if there is none, or it cannot be opened */
    FILE *list;

    struct vm_stream_cluster cluster; /* the one that is being collected */
    uint8_t data[CLUSTER], below[BLOCK];
};

static enum ppn_error file_error(int number, struct ppn_failure *failure)
{
    return number == 0 ? PPN_OK : ppn_fail(failure, os_errno(number), "%s", strerror(number));
}

/* Without this check each attempt would send data until the disk is full. */
static enum ppn_error check_space(struct os_space_use use, uint64_t bytes,
                                  struct ppn_failure *failure)
{
    uint64_t lacking_mib =
        ppn_disk_shortage_mib(use.work, os_space_for(VM_STREAM_FD_FILE, use), bytes);
    if (lacking_mib == 0)
        return PPN_OK;
    return ppn_fail(failure, PPN_ERROR_NO_SPACE,
                    "the disk is too full for the VM's changes; free %" PRIu64 " MiB there",
                    lacking_mib);
}

/* ---- checksums ---- */

/* A base image that has decayed since the first slice must not get into a new checksum, which would
 * hide the damage. */
static bool read_below(struct receiver *receiver, uint64_t offset)
{
    struct vm_checksum expected;

    memset(receiver->below, 0, BLOCK);
    if (!receiver->order->has_base)
        return true;
    if (!receiver->base || !vm_chain_read(receiver->base, 0, offset, receiver->below,
                                          ppn_min(BLOCK, receiver->disk_bytes - offset)))
        return false;
    if (!receiver->appends)
        return true;

    struct vm_checksum found = vm_checksum_of(ppn_slice(receiver->below, BLOCK));
    return os_sparse_read(VM_STREAM_FD_TABLE, vm_checksums_offset(offset / BLOCK), expected.bytes,
                          sizeof(expected.bytes)) == 0 &&
           vm_checksum_matches(&found, &expected);
}

/* Fills in the parts of the block that the stream had no data for. */
static struct vm_checksum sum_block(struct receiver *receiver, uint64_t offset, uint32_t allocated,
                                    uint32_t zeroed)
{
    uint8_t *block = receiver->data + (offset % CLUSTER);
    if (zeroed == FULL_BLOCK)
        return (struct vm_checksum){};
    if ((allocated | zeroed) != FULL_BLOCK && !read_below(receiver, offset))
        return vm_checksum_unreadable();

    for (size_t i = 0; i < IN_BLOCK; i++) {
        if (zeroed >> i & 1)
            memset(block + (i * SUBCLUSTER), 0, SUBCLUSTER);
        else if (!(allocated >> i & 1))
            memcpy(block + (i * SUBCLUSTER), receiver->below + (i * SUBCLUSTER), SUBCLUSTER);
    }
    return vm_checksum_of(ppn_slice(block, BLOCK));
}

static int list_checksums(struct receiver *receiver)
{
    const struct vm_stream_cluster *cluster = &receiver->cluster;

    for (uint32_t first = 0; first < QCOW2_SUBCLUSTERS; first += IN_BLOCK) {
        uint32_t allocated = cluster->allocated >> first & FULL_BLOCK;
        uint32_t zeroed = cluster->zeroed >> first & FULL_BLOCK;
        uint64_t offset = cluster->offset + ((uint64_t)first * SUBCLUSTER);
        uint8_t bytes[VM_CHECKSUMS_ENTRY];
        if ((allocated | zeroed) == 0)
            continue;

        struct vm_checksums_entry entry = {offset / BLOCK,
                                           sum_block(receiver, offset, allocated, zeroed)};
        vm_checksums_entry_encode(&entry, bytes);
        if (fwrite(bytes, sizeof(bytes), 1, receiver->list) != 1)
            return errno;
    }
    return 0;
}

/* ---- the fresh part ---- */

static int add_runs(struct receiver *receiver, enum vm_extent_kind kind, uint32_t bits)
{
    int error = 0;

    for (uint32_t i = 0, count; !error && i < QCOW2_SUBCLUSTERS; i += count + 1) {
        size_t at = (size_t)i * SUBCLUSTER;
        count = vm_stream_run_length(bits, i);
        struct vm_extent run = {kind, receiver->cluster.offset + at, (size_t)count * SUBCLUSTER,
                                receiver->data + at};
        error = vm_stream_file_add(&receiver->file, &run);
    }
    return error;
}

static int store_cluster(struct receiver *receiver)
{
    struct vm_stream_cluster *cluster = &receiver->cluster;
    if ((cluster->allocated | cluster->zeroed) == 0)
        return 0;

    int error = list_checksums(receiver);
    if (!error && receiver->appends)
        error = vm_stream_append_add(&receiver->appender, cluster, receiver->data);
    if (!error && !receiver->appends)
        error = add_runs(receiver, VM_EXTENT_DATA, cluster->allocated);
    if (!error && !receiver->appends)
        error = add_runs(receiver, VM_EXTENT_ZERO, cluster->zeroed);

    cluster->allocated = cluster->zeroed = 0;
    return error;
}

/* Collects a part of an extent that lies within one cluster. `data` is NULL for zeros. */
static int collect(struct receiver *receiver, uint64_t offset, size_t size, const uint8_t *data)
{
    struct vm_stream_cluster *cluster = &receiver->cluster;
    size_t at = offset % CLUSTER, count = (size + SUBCLUSTER - 1) / SUBCLUSTER;
    uint32_t bits = (uint32_t)(((UINT64_C(1) << count) - 1) << (at / SUBCLUSTER));

    int error = offset - at != cluster->offset ? store_cluster(receiver) : 0;
    receiver->position = cluster->offset = offset - at;
    if (!data) {
        cluster->zeroed |= bits;
        return error;
    }

    cluster->allocated |= bits;
    memcpy(receiver->data + at, data, size);
    memset(receiver->data + at + size, 0, (count * SUBCLUSTER) - size); /* at the end of the disk */
    return error;
}

static int add_extent(struct receiver *receiver, const struct vm_extent *extent)
{
    struct vm_extent known = *extent;
    known.bytes = ppn_min(extent->bytes, ppn_minus(receiver->fresh, extent->offset));

    int error = known.bytes > 0 ? vm_stream_file_add(&receiver->file, &known) : 0;
    receiver->position = known.offset + known.bytes;
    for (uint64_t done = known.bytes, size; !error && done < extent->bytes; done += size) {
        size = ppn_min(CLUSTER - ((extent->offset + done) % CLUSTER), extent->bytes - done);
        error = collect(receiver, extent->offset + done, size,
                        extent->kind == VM_EXTENT_DATA ? extent->data + done : nullptr);
    }
    return error;
}

static int open_fresh(struct receiver *receiver)
{
    const struct vm_stream_order *order = receiver->order;
    struct ppn_failure ignored; /* the blocks that need the image then count as unreadable */

    receiver->appends = order->tail.file_offset > 0;
    receiver->fresh = vm_stream_append_start(&order->tail);
    if (!order->sums ||
        (receiver->appends && !vm_stream_append_fits(VM_STREAM_FD_DISK, receiver->disk_bytes))) {
        receiver->appends = false;
        receiver->fresh = UINT64_MAX;
        return 0;
    }

    receiver->list = fdopen(VM_STREAM_FD_LIST, "a");
    if (!receiver->list)
        return errno;
    if (order->has_base)
        (void)!vm_chain_open_fds(VM_STREAM_FD_BASE, &order->base_format, 1, &receiver->base,
                                 &ignored);

    int error = receiver->appends ? vm_stream_append_open(&receiver->appender, VM_STREAM_FD_DISK,
                                                          VM_STREAM_FD_MAP)
                                  : 0;
    receiver->appender.out.use = order->use;
    return error;
}

/* ---- the stream ---- */

/* An unfinished cluster is dropped, and sent again over the next connection. */
static int close_files(struct receiver *receiver, bool is_complete)
{
    int error = is_complete ? store_cluster(receiver) : 0;

    if (!error && receiver->list && fflush(receiver->list) != 0)
        error = errno;
    if (!error && receiver->appends)
        error = vm_stream_append_close(&receiver->appender);
    if (error)
        return error;
    return is_complete ? vm_stream_file_complete(&receiver->file)
                       : vm_stream_file_suspend(&receiver->file);
}

static enum ppn_error copy_extents(struct vm_stream *stream, struct receiver *receiver,
                                   struct vm_stream_result *result, struct ppn_failure *failure)
{
    struct vm_extent extent;
    enum ppn_error error;

    while ((error = vm_stream_read(stream, &extent, failure)) == PPN_OK) {
        if (extent.kind == VM_EXTENT_END) {
            result->filled_bytes = extent.offset < receiver->disk_bytes ? extent.offset : 0;
            return file_error(close_files(receiver, true), failure);
        }
        result->data_bytes += extent.kind == VM_EXTENT_DATA ? extent.bytes : 0;
        if (file_error(add_extent(receiver, &extent), failure))
            return failure->code;
    }
    if (error == PPN_ERROR_CLOSED && file_error(close_files(receiver, false), failure))
        return failure->code;
    return error;
}

enum ppn_error vm_stream_import(struct vm_stream *stream, const struct vm_stream_order *order,
                                struct vm_stream_result *result, struct ppn_failure *failure)
{
    static struct receiver receiver;
    struct vm_stream_header header;
    struct vm_stream_progress progress = result->progress = order->progress;

    if (vm_stream_request(stream, progress.position, &header, failure))
        return failure->code;
    if (header.disk_bytes > order->disk_bytes_max ||
        (progress.clusters > 0 && header.disk_bytes != progress.disk_bytes))
        return ppn_fail(failure, PPN_ERROR_TOO_BIG,
                        "the VM's disk does not have the announced size");

    receiver.order = order;
    receiver.position = progress.position;
    receiver.disk_bytes = progress.disk_bytes = header.disk_bytes;
    result->total_bytes = header.total_bytes;
    if (check_space(order->use, header.data_bytes, failure) ||
        file_error(vm_stream_file_open(&receiver.file, VM_STREAM_FD_FILE, &progress), failure) ||
        file_error(open_fresh(&receiver), failure))
        return failure->code;

    receiver.file.out.use = order->use;
    enum ppn_error error = copy_extents(stream, &receiver, result, failure);
    result->progress = receiver.file.progress;
    result->progress.position = receiver.position;
    result->appended = receiver.appender.map_bytes > 0;
    return error;
}
