// SPDX-License-Identifier: ISC
/* Linking adds the missing L2 tables and refcount blocks behind the tail. As in QEMU, a cluster's
 * reference count is durable before anything points to the cluster. */

#include "vm/stream/vm_stream_append.h"

#include <errno.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/number.h"
#include "lib/image/image_qcow2_encode.h"

enum {
    CLUSTER = VM_STREAM_CLUSTER,
    L2_ENTRY = QCOW2_EXTENDED_ENTRY_BYTES,
    L2_SPAN = CLUSTER / L2_ENTRY * CLUSTER,
    REFCOUNT_BYTES = 2,
    REFCOUNTS_IN_BLOCK = CLUSTER / REFCOUNT_BYTES
};

static uint64_t clusters_for(uint64_t bytes)
{
    return (bytes + CLUSTER - 1) / CLUSTER;
}

uint64_t vm_stream_append_start(const struct vm_stream_tail *tail)
{
    return clusters_for(tail->filled_bytes) * CLUSTER;
}

uint32_t vm_stream_run_length(uint32_t bits, uint32_t first)
{
    uint32_t end = first;

    while (end < QCOW2_SUBCLUSTERS && (bits >> end & 1) != 0)
        end++;
    return end - first;
}

static bool read_header(int fd, uint64_t disk_bytes, struct qcow2_header *header)
{
    uint8_t bytes[QCOW2_HEADER_BYTES];
    if (os_sparse_read(fd, 0, bytes, sizeof(bytes)) != 0)
        return false;

    *header = qcow2_decode_header(ppn_slice(bytes, sizeof(bytes)));
    struct qcow2_features features = header->features;
    return header->has_magic && header->version == 3 && header->cluster_bytes == CLUSTER &&
           features.extended_l2 && !features.dirty && !features.corrupt && !features.data_file &&
           !features.unknown && !header->encrypted && !header->has_autoclear &&
           header->refcount_bits == 8 * REFCOUNT_BYTES && header->snapshots.count == 0 &&
           header->disk_bytes == disk_bytes && header->l1.count * L2_SPAN >= disk_bytes;
}

bool vm_stream_append_fits(int fd, uint64_t disk_bytes)
{
    struct qcow2_header header;
    return read_header(fd, disk_bytes, &header);
}

static int write_at(int fd, uint64_t offset, const void *bytes, size_t size)
{
    errno = ENOSPC; /* a short write sets no errno */
    return pwrite(fd, bytes, size, (off_t)offset) == (ssize_t)size ? 0 : errno;
}

/* ---- the tail ---- */

int vm_stream_append_open(struct vm_stream_appender *appender, int fd, int map_fd)
{
    struct stat file, map;
    if (fstat(fd, &file) != 0 || fstat(map_fd, &map) != 0)
        return errno;

    *appender = (struct vm_stream_appender){.out.fd = fd,
                                            .map_fd = map_fd,
                                            .end = clusters_for((uint64_t)file.st_size) * CLUSTER,
                                            .map_bytes = (uint64_t)map.st_size};
    return 0;
}

int vm_stream_append_add(struct vm_stream_appender *appender,
                         const struct vm_stream_cluster *cluster, const uint8_t *data)
{
    int error = write_at(appender->map_fd, appender->map_bytes, cluster, sizeof(*cluster));
    appender->map_bytes += sizeof(*cluster);

    for (uint32_t i = 0, count; !error && i < QCOW2_SUBCLUSTERS; i += count + 1) {
        size_t at = (size_t)i * VM_STREAM_ALIGNMENT;
        count = vm_stream_run_length(cluster->allocated, i);
        error = os_sparse_write(&appender->out, appender->end + at,
                                ppn_slice(data + at, (size_t)count * VM_STREAM_ALIGNMENT));
    }
    appender->end += cluster->allocated != 0 ? CLUSTER : 0;
    return error;
}

int vm_stream_append_close(struct vm_stream_appender *appender)
{
    return os_sparse_finish(&appender->out, appender->end);
}

/* ---- linking ---- */

struct linker {
    int fd, map_fd;
    int error; /* after the first error, nothing more is read or written */
    const struct vm_stream_tail *tail;
    struct qcow2_header header;
    /* These count clusters of the file: the tail, and behind it the new L2 tables and refcount blocks. */
    uint64_t first, tables, blocks, end;
};

static void require(struct linker *linker, bool condition)
{
    if (!linker->error && !condition)
        linker->error = EINVAL;
}

static struct qcow2_raw_entry get(struct linker *linker, uint64_t offset, size_t size)
{
    uint8_t bytes[L2_ENTRY] = {};

    if (!linker->error)
        linker->error = os_sparse_read(linker->fd, offset, bytes, size);
    return qcow2_load_entry(ppn_slice(bytes, size));
}

static void put(struct linker *linker, uint64_t offset, struct qcow2_raw_entry entry, size_t size)
{
    uint8_t bytes[L2_ENTRY];
    struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));

    ppn_write_u64(&writer, entry.value);
    ppn_write_u64(&writer, entry.subclusters);
    if (!linker->error)
        linker->error = write_at(linker->fd, offset, bytes, size);
}

static void sync_file(struct linker *linker)
{
    if (!linker->error && fdatasync(linker->fd) != 0)
        linker->error = errno;
}

static void require_old_cluster(struct linker *linker, uint64_t offset)
{
    require(linker, offset > 0 && offset % CLUSTER == 0 && offset / CLUSTER < linker->first);
}

/* Returns the offset of the table that this entry of the L1 or refcount table names, or 0. */
static uint64_t pointer_at(struct linker *linker, struct qcow2_table table, uint64_t index)
{
    require(linker, index < table.count);
    uint64_t value =
        get(linker, table.offset + (index * QCOW2_ENTRY_BYTES), QCOW2_ENTRY_BYTES).value;
    uint64_t offset = qcow2_decode_pointer(value).strict_offset;

    if (value != 0)
        require_old_cluster(linker, offset);
    return offset;
}

static bool read_map(struct linker *linker, uint64_t index, struct vm_stream_cluster *cluster)
{
    if (linker->error)
        return false;

    ssize_t got =
        pread(linker->map_fd, cluster, sizeof(*cluster), (off_t)(index * sizeof(*cluster)));
    if (got < 0)
        linker->error = errno;
    require(linker, got == 0 || got == sizeof(*cluster));
    return got == sizeof(*cluster);
}

static uint64_t l2_entry_at(uint64_t table, uint64_t disk_offset)
{
    return table + (disk_offset % L2_SPAN / CLUSTER * L2_ENTRY);
}

/* Checks everything before the first write, and places the new tables. */
static void plan(struct linker *linker, uint64_t file_bytes)
{
    uint64_t lowest = vm_stream_append_start(linker->tail), l1_index = UINT64_MAX;
    uint64_t table = 0, new_tables = 0;
    struct vm_stream_cluster cluster;

    linker->tables = linker->first;
    for (uint64_t i = 0; read_map(linker, i, &cluster); i++) {
        require(linker, cluster.offset >= lowest && cluster.offset < linker->tail->disk_bytes &&
                            cluster.offset % CLUSTER == 0 && !(cluster.allocated & cluster.zeroed));
        lowest = cluster.offset + CLUSTER;
        linker->tables += cluster.allocated != 0;

        if (cluster.offset / L2_SPAN != l1_index) {
            l1_index = cluster.offset / L2_SPAN;
            table = pointer_at(linker, linker->header.l1, l1_index);
            new_tables += table == 0;
        }
        if (table != 0) {
            struct qcow2_raw_entry old = get(linker, l2_entry_at(table, cluster.offset), L2_ENTRY);
            require(linker, old.value == 0 && old.subclusters == 0);
        }
    }
    require(linker, file_bytes == linker->tables * CLUSTER);

    /* A new refcount block needs a count too, which may be in yet another block. */
    linker->end = linker->blocks = linker->tables + new_tables;
    for (uint64_t i = linker->first / REFCOUNTS_IN_BLOCK;
         !linker->error && i * REFCOUNTS_IN_BLOCK < linker->end; i++)
        linker->end += pointer_at(linker, linker->header.refcounts, i) == 0;
}

/* The first pass writes the counts, and the second enters the new blocks into the refcount table. */
static void count_references(struct linker *linker, bool enters_blocks)
{
    static uint8_t ones[CLUSTER];
    struct qcow2_table table = linker->header.refcounts;
    uint64_t next_block = linker->blocks;

    qcow2_encode_refcounts(ones, sizeof(ones), 0, REFCOUNTS_IN_BLOCK);
    for (uint64_t from = linker->first, to; !linker->error && from < linker->end; from = to) {
        uint64_t index = from / REFCOUNTS_IN_BLOCK, old = pointer_at(linker, table, index);
        uint64_t block = old != 0 ? old : next_block++ * CLUSTER;
        to = ppn_min((index + 1) * REFCOUNTS_IN_BLOCK, linker->end);

        if (enters_blocks && old == 0)
            put(linker, table.offset + (index * QCOW2_ENTRY_BYTES),
                (struct qcow2_raw_entry){.value = block}, QCOW2_ENTRY_BYTES);
        if (!enters_blocks && !linker->error)
            linker->error =
                write_at(linker->fd, block + (from % REFCOUNTS_IN_BLOCK * REFCOUNT_BYTES), ones,
                         (to - from) * REFCOUNT_BYTES);
    }
    sync_file(linker);
}

/* A new L2 table reads as zeros, so it is valid before its entries are durable. */
static void map_clusters(struct linker *linker)
{
    uint64_t next_data = linker->first, next_table = linker->tables;
    uint64_t l1_index = UINT64_MAX, table = 0;
    struct vm_stream_cluster cluster;

    for (uint64_t i = 0; read_map(linker, i, &cluster); i++) {
        if (cluster.offset / L2_SPAN != l1_index) {
            l1_index = cluster.offset / L2_SPAN;
            table = pointer_at(linker, linker->header.l1, l1_index);
        }
        if (table == 0) {
            table = next_table++ * CLUSTER;
            put(linker, linker->header.l1.offset + (l1_index * QCOW2_ENTRY_BYTES),
                (struct qcow2_raw_entry){.value = qcow2_encode_entry(table)}, QCOW2_ENTRY_BYTES);
        }

        struct qcow2_raw_entry entry = {
            .value = cluster.allocated != 0 ? qcow2_encode_entry(next_data++ * CLUSTER) : 0,
            .subclusters = qcow2_encode_subclusters(cluster.allocated, cluster.zeroed)};
        put(linker, l2_entry_at(table, cluster.offset), entry, L2_ENTRY);
    }
    sync_file(linker);
}

int vm_stream_append_link(int fd, int map_fd, const struct vm_stream_tail *tail)
{
    struct linker linker = {
        .fd = fd, .map_fd = map_fd, .tail = tail, .first = clusters_for(tail->file_offset)};
    struct stat file;
    if (fstat(fd, &file) != 0)
        return errno;

    require(&linker, read_header(fd, tail->disk_bytes, &linker.header));
    require_old_cluster(&linker, linker.header.l1.offset);
    require_old_cluster(&linker, linker.header.refcounts.offset);
    plan(&linker, (uint64_t)file.st_size);
    if (!linker.error && ftruncate(fd, (off_t)(linker.end * CLUSTER)) != 0)
        return errno;

    count_references(&linker, false);
    if (linker.end > linker.blocks)
        count_references(&linker, true);
    map_clusters(&linker);
    return linker.error;
}
