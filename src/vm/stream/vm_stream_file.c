// SPDX-License-Identifier: ISC
/* See docs/interop/qcow2.txt of QEMU. The first cluster is the header and the second the L1 table.
 * Data and L2 tables follow as they come, and the refcounts, which are all 1, come last. Nothing is
 * ever overwritten with zeros, so os_sparse_write may skip those. */

#include "vm/stream/vm_stream_file.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "lib/image/image_qcow2_encode.h"
#include "lib/os/os_delete.h"

enum {
    CLUSTER_BITS = 17,
    CLUSTER = VM_STREAM_CLUSTER,
    SUBCLUSTER = CLUSTER / QCOW2_SUBCLUSTERS,
    L1_ENTRY = QCOW2_ENTRY_BYTES,
    L2_ENTRY = QCOW2_EXTENDED_ENTRY_BYTES,
    L2_SPAN = CLUSTER / L2_ENTRY * CLUSTER,
    REFCOUNTS_IN_BLOCK = CLUSTER / 2,
    FIRST_FREE_CLUSTER = 2
};

_Static_assert(CLUSTER == 1 << CLUSTER_BITS && SUBCLUSTER + 0 == VM_STREAM_ALIGNMENT, "sizes");
_Static_assert(VM_STREAM_DISK_MAX / L2_SPAN * L1_ENTRY <= CLUSTER, "the L1 table is one cluster");

static void put(uint8_t *at, uint64_t value)
{
    struct ppn_writer writer = ppn_writer(at, sizeof(value));
    ppn_write_u64(&writer, value);
}

/* Returns the file offset that a table's entry names. An empty entry gets a new cluster. */
static uint64_t file_offset_of(struct vm_stream_file *file, uint8_t *entry)
{
    if (ppn_read_u64(entry) == 0)
        put(entry, qcow2_encode_entry(file->progress.clusters++ * CLUSTER));
    return qcow2_decode_pointer(ppn_read_u64(entry)).strict_offset;
}

static int write_cluster(struct vm_stream_file *file, uint64_t file_offset, const uint8_t *bytes)
{
    return os_sparse_write(&file->out, file_offset, ppn_slice(bytes, CLUSTER));
}

static uint64_t l2_offset(struct vm_stream_file *file)
{
    return file_offset_of(file, file->l1 + ((file->loaded - 1) * L1_ENTRY));
}

static int write_l2(struct vm_stream_file *file)
{
    return file->loaded > 0 ? write_cluster(file, l2_offset(file), file->l2) : 0;
}

static int load_l2(struct vm_stream_file *file, uint64_t offset)
{
    if (file->loaded == (offset / L2_SPAN) + 1)
        return 0;
    int error = write_l2(file);
    file->loaded = (offset / L2_SPAN) + 1;
    return error ? error : os_sparse_read(file->out.fd, l2_offset(file), file->l2, CLUSTER);
}

int vm_stream_file_open(struct vm_stream_file *file, int fd,
                        const struct vm_stream_progress *progress)
{
    file->out = (struct os_sparse){.fd = fd};
    file->progress = *progress;
    file->loaded = 0;
    if (progress->clusters == 0)
        file->progress.clusters = FIRST_FREE_CLUSTER;
    return os_sparse_read(fd, CLUSTER, file->l1, CLUSTER);
}

int vm_stream_file_rewind(int fd, const struct vm_stream_progress *progress)
{
    struct os_sparse out = {.fd = fd};
    uint64_t end = progress->clusters * CLUSTER;
    uint64_t l1_kept = progress->position / L2_SPAN * L1_ENTRY;
    uint64_t l2_kept = progress->position % L2_SPAN / CLUSTER * L2_ENTRY;
    uint8_t entry[L1_ENTRY] = {0};

    /* Only the L2 table that contains the position can have both earlier and later entries. */
    int error = l1_kept < CLUSTER ? os_sparse_read(fd, CLUSTER + l1_kept, entry, L1_ENTRY) : 0;
    uint64_t table = qcow2_decode_pointer(ppn_read_u64(entry)).strict_offset;
    if (!error && table != 0 && table < end) {
        error = os_sparse_clear(&out, table + l2_kept, CLUSTER - l2_kept);
        l1_kept += L1_ENTRY;
    }

    if (!error && l1_kept < CLUSTER)
        error = os_sparse_clear(&out, CLUSTER + l1_kept, CLUSTER - l1_kept);
    return error ? error : os_sparse_finish(&out, end);
}

int vm_stream_file_has(struct vm_stream_file *file, uint64_t offset, bool *has)
{
    bool has_table = ppn_read_u64(file->l1 + (offset / L2_SPAN * L1_ENTRY)) != 0;
    int error = has_table ? load_l2(file, offset) : 0;

    *has = has_table && ppn_read_u64(file->l2 + (offset % L2_SPAN / CLUSTER * L2_ENTRY)) != 0;
    return error;
}

/* Adds a part of an extent that lies within one cluster. `data` is NULL for zeros. */
static int add_part(struct vm_stream_file *file, uint64_t offset, size_t size, const uint8_t *data)
{
    int error = load_l2(file, offset);
    uint8_t *entry = file->l2 + (offset % L2_SPAN / CLUSTER * L2_ENTRY);
    uint64_t count = (size + SUBCLUSTER - 1) / SUBCLUSTER;
    uint32_t bits = (uint32_t)(((UINT64_C(1) << count) - 1) << (offset % CLUSTER / SUBCLUSTER));
    put(entry + QCOW2_ENTRY_BYTES, qcow2_load_entry(ppn_slice(entry, L2_ENTRY)).subclusters |
                                       qcow2_encode_subclusters(data ? bits : 0, data ? 0 : bits));
    if (error || !data)
        return error;
    return os_sparse_write(&file->out, file_offset_of(file, entry) + (offset % CLUSTER),
                           ppn_slice(data, size));
}

int vm_stream_file_add(struct vm_stream_file *file, const struct vm_extent *extent)
{
    int error = 0;
    for (uint64_t done = 0, size; !error && done < extent->bytes; done += size) {
        size = CLUSTER - ((extent->offset + done) % CLUSTER);
        if (size > extent->bytes - done)
            size = extent->bytes - done;
        error = add_part(file, extent->offset + done, size,
                         extent->kind == VM_EXTENT_DATA ? extent->data + done : NULL);
    }
    file->progress.position = extent->offset + extent->bytes;
    return error;
}

int vm_stream_file_suspend(struct vm_stream_file *file)
{
    int error = write_l2(file);
    return error ? error : write_cluster(file, CLUSTER, file->l1);
}

/* Writes the refcount table at the cluster `first`, and its blocks behind it. */
static int write_refcounts(struct vm_stream_file *file, uint64_t first)
{
    /* both tables are written, so their buffers can be reused */
    uint8_t *table = file->l1, *block = file->l2;
    uint64_t blocks = (first / (REFCOUNTS_IN_BLOCK - 1)) + 1;
    int error = 0;
    file->progress.clusters = first + 1 + blocks;
    memset(table, 0, CLUSTER);
    for (uint64_t i = 0; !error && i < blocks; i++) {
        qcow2_encode_refcounts(block, CLUSTER, i, file->progress.clusters);
        put(table + (i * L1_ENTRY), (first + 1 + i) * CLUSTER);
        error = write_cluster(file, (first + 1 + i) * CLUSTER, block);
    }
    return error ? error : write_cluster(file, first * CLUSTER, table);
}

static int write_header(struct vm_stream_file *file, uint64_t refcounts_at)
{
    uint8_t bytes[QCOW2_V3_HEADER];
    uint64_t disk_bytes = file->progress.disk_bytes;
    struct qcow2_new_file header = {.cluster_bits = CLUSTER_BITS,
                                    .l1_count = (uint32_t)((disk_bytes + L2_SPAN - 1) / L2_SPAN),
                                    .disk_bytes = disk_bytes,
                                    .refcounts_offset = refcounts_at,
                                    .features.extended_l2 = true};
    qcow2_encode_header(&header, bytes);
    return os_sparse_write(&file->out, 0, ppn_slice(bytes, sizeof(bytes)));
}

int vm_stream_file_complete(struct vm_stream_file *file)
{
    uint64_t refcounts = file->progress.clusters;
    int error = vm_stream_file_suspend(file);
    if (!error)
        error = write_refcounts(file, refcounts);
    if (!error)
        error = write_header(file, refcounts * CLUSTER);
    return error ? error : os_truncate_gently(file->out.fd, file->progress.clusters * CLUSTER);
}

int vm_stream_file_finish(struct vm_stream_file *file)
{
    int error = vm_stream_file_complete(file);
    return error || fsync(file->out.fd) == 0 ? error : errno;
}
