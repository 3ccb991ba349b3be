// SPDX-License-Identifier: ISC
#include "image/image_qcow2.h"

#include "base/number.h"
#include "base/slice.h"
#include "image/image_format.h"
#include "image/image_qcow2_layout.h"

enum { HEADER_BYTES = 80, PIECE_BYTES = 16 * 1024, SUBCLUSTERS = 32 };

struct walk {
    const struct image_reader *file;
    struct image_qcow2_cluster *last_cluster;
    struct ppn_failure *failure;
    uint32_t cluster_bits;
    uint64_t cluster_bytes, disk_bytes;
    size_t l2_entry_bytes;
    uint64_t budget_bytes; /* tables do not overlap, so together they fit into the file */
    uint64_t doubt_offset; /* file offset of the last compressed cluster that may be cut */
};

/* Handles entry number `index`. L2 entries are counted through all their tables. */
typedef enum ppn_error entry_fn(struct walk *walk, const uint8_t *entry, uint64_t index);

static enum ppn_error need(const struct walk *walk, uint64_t offset, uint64_t size)
{
    uint64_t have = walk->file->size_bytes;
    return offset <= have && size <= have - offset ? PPN_OK : image_cut_off(have, walk->failure);
}

static enum ppn_error read_piece(const struct walk *walk, uint64_t offset, uint8_t *bytes,
                                 size_t size)
{
    if (!walk->file->read(walk->file->context, offset, bytes, size))
        return ppn_fail(walk->failure, PPN_ERROR_IO, "the image cannot be read");
    return PPN_OK;
}

struct table {
    uint64_t offset, size_bytes;
    size_t entry_bytes;
    uint64_t first_index;
    entry_fn *each;
};

static enum ppn_error walk_table(struct walk *walk, const struct table *table)
{
    uint8_t piece[PIECE_BYTES];
    enum ppn_error error = need(walk, table->offset, table->size_bytes);
    if (error)
        return error;
    if (table->size_bytes > walk->budget_bytes)
        return ppn_fail(walk->failure, PPN_ERROR_INVALID,
                        "the tables of this qcow2 image are damaged; download or copy it again");
    walk->budget_bytes -= table->size_bytes;
    for (uint64_t done = 0; !error && done < table->size_bytes; done += sizeof(piece)) {
        size_t size = ppn_min(table->size_bytes - done, sizeof(piece));
        error = read_piece(walk, table->offset + done, piece, size);
        for (size_t at = 0; !error && at < size; at += table->entry_bytes)
            error = table->each(walk, piece + at,
                                table->first_index + (done + at) / table->entry_bytes);
    }
    return error;
}

static enum ppn_error compressed_cluster(struct walk *walk, uint64_t entry,
                                         struct image_qcow2_cluster content)
{
    uint32_t count_bits = walk->cluster_bits - 8, offset_bits = 62 - count_bits;
    uint64_t offset = entry & ((UINT64_C(1) << offset_bits) - 1);
    uint64_t more_sectors = (entry >> offset_bits) & ((UINT64_C(1) << count_bits) - 1);
    uint64_t last_sector = (offset / IMAGE_SECTOR + more_sectors) * IMAGE_SECTOR;
    if (last_sector + IMAGE_SECTOR > walk->file->size_bytes && offset >= walk->doubt_offset) {
        walk->doubt_offset = offset;
        *walk->last_cluster = content;
    }
    return need(walk, more_sectors > 0 ? last_sector : offset, 1);
}

static enum ppn_error l2_entry(struct walk *walk, const uint8_t *bytes, uint64_t index)
{
    uint64_t entry = ppn_read_u64(bytes), start = index << walk->cluster_bits;
    if (start >= walk->disk_bytes)
        return PPN_OK;
    uint64_t size = ppn_min(walk->cluster_bytes, walk->disk_bytes - start);
    if ((entry & QCOW2_ENTRY_COMPRESSED) != 0)
        return compressed_cluster(walk, entry, (struct image_qcow2_cluster){start, size});
    if (walk->l2_entry_bytes > sizeof(entry)) {
        uint64_t used = 0;
        for (uint32_t present = ppn_read_u32(bytes + 12); present != 0; present >>= 1)
            used += walk->cluster_bytes / SUBCLUSTERS;
        size = ppn_min(size, used);
    } else if ((entry & QCOW2_ENTRY_ZERO) != 0) {
        size = 0;
    }
    return (entry & QCOW2_ENTRY_OFFSET) == 0 || size == 0
               ? PPN_OK
               : need(walk, entry & QCOW2_ENTRY_OFFSET, size);
}

static enum ppn_error l1_entry(struct walk *walk, const uint8_t *bytes, uint64_t index)
{
    uint64_t entries = walk->cluster_bytes / walk->l2_entry_bytes;
    struct table l2 = {ppn_read_u64(bytes) & QCOW2_ENTRY_OFFSET, walk->cluster_bytes,
                       walk->l2_entry_bytes, index * entries, l2_entry};
    bool inside_disk = l2.first_index <= walk->disk_bytes >> walk->cluster_bits;
    return l2.offset != 0 && inside_disk ? walk_table(walk, &l2) : PPN_OK;
}

static enum ppn_error refcount_entry(struct walk *walk, const uint8_t *bytes, uint64_t index)
{
    (void)index;
    uint64_t block = ppn_read_u64(bytes) & QCOW2_ENTRY_OFFSET;
    return block == 0 ? PPN_OK : need(walk, block, walk->cluster_bytes);
}

enum ppn_error image_qcow2_check(const struct image_reader *file,
                                 struct image_qcow2_cluster *last_cluster,
                                 struct ppn_failure *failure)
{
    uint8_t header[HEADER_BYTES];
    struct walk walk = {.file = file,
                        .last_cluster = last_cluster,
                        .failure = failure,
                        .budget_bytes = file->size_bytes};
    *last_cluster = (struct image_qcow2_cluster){0};
    enum ppn_error error = read_piece(&walk, 0, header, sizeof(header));
    if (error)
        return error;
    bool extended = ppn_read_u32(header + QCOW2_VERSION_AT) >= 3 &&
                    (ppn_read_u64(header + QCOW2_FEATURES_AT) & QCOW2_EXTENDED_L2) != 0;
    walk.cluster_bits = ppn_read_u32(header + QCOW2_CLUSTER_BITS_AT);
    walk.cluster_bytes = UINT64_C(1) << walk.cluster_bits;
    walk.disk_bytes = ppn_read_u64(header + QCOW2_SIZE_AT);
    walk.l2_entry_bytes = extended ? 16 : 8;
    struct table l1 = {ppn_read_u64(header + QCOW2_L1_AT),
                       ppn_read_u32(header + QCOW2_L1_COUNT_AT) * UINT64_C(8), 8, 0, l1_entry};
    struct table refcounts = {ppn_read_u64(header + QCOW2_REFCOUNTS_AT),
                              ppn_read_u32(header + QCOW2_REFCOUNT_CLUSTERS_AT) *
                                  walk.cluster_bytes,
                              8, 0, refcount_entry};
    error = walk_table(&walk, &refcounts);
    return error ? error : walk_table(&walk, &l1);
}
