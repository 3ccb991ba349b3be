// SPDX-License-Identifier: ISC
#include "lib/image/image_qcow2.h"

#include "lib/base/number.h"
#include "lib/base/slice.h"
#include "lib/image/image_format.h"
#include "lib/image/image_qcow2_decode.h"

enum { PIECE_BYTES = 16 * 1024 };

struct walk {
    const struct image_reader *file;
    struct image_qcow2_cluster *last_cluster;
    struct ppn_failure *failure;
    struct qcow2_header header;
    uint64_t budget_bytes;   /* tables do not overlap, so together they fit into the file */
    uint64_t suspect_offset; /* file offset of the last compressed cluster that may be truncated */
};

/* Handles entry number `index`. L2 entries are numbered consecutively across all L2 tables. */
typedef enum ppn_error entry_fn(struct walk *walk, struct qcow2_raw_entry entry, uint64_t index);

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
            error = table->each(walk, qcow2_load_entry(ppn_slice(piece + at, table->entry_bytes)),
                                table->first_index + (done + at) / table->entry_bytes);
    }
    return error;
}

/* The data must reach into its last sector, but the file may end within that sector. */
static enum ppn_error compressed_cluster(struct walk *walk, struct qcow2_mapping mapping,
                                         struct image_qcow2_cluster content)
{
    uint64_t end = mapping.offset + mapping.compressed_bytes;

    if (end > walk->file->size_bytes && mapping.offset >= walk->suspect_offset) {
        walk->suspect_offset = mapping.offset;
        *walk->last_cluster = content;
    }
    return need(walk, ppn_max(mapping.offset, end - IMAGE_SECTOR), 1);
}

static enum ppn_error l2_entry(struct walk *walk, struct qcow2_raw_entry entry, uint64_t index)
{
    const struct qcow2_header *header = &walk->header;
    uint64_t start = index * header->cluster_bytes;
    if (start >= header->disk_bytes)
        return PPN_OK;

    struct qcow2_mapping mapping = qcow2_decode_mapping(header, entry);
    uint64_t size = ppn_min(header->cluster_bytes, header->disk_bytes - start);
    if (mapping.compressed)
        return compressed_cluster(walk, mapping, (struct image_qcow2_cluster){start, size});

    /* The file may end after the last allocated subcluster. */
    if (header->features.extended_l2) {
        uint64_t used = 0;
        for (uint32_t rest = mapping.allocated; rest != 0; rest >>= 1)
            used += header->cluster_bytes / QCOW2_SUBCLUSTERS;
        size = ppn_min(size, used);
    }
    return mapping.offset == 0 || mapping.zero || size == 0 ? PPN_OK
                                                            : need(walk, mapping.offset, size);
}

static enum ppn_error l1_entry(struct walk *walk, struct qcow2_raw_entry entry, uint64_t index)
{
    const struct qcow2_header *header = &walk->header;
    struct table l2 = {qcow2_decode_pointer(entry.value).offset, header->cluster_bytes,
                       header->l2_entry_bytes, index * header->l2_entries, l2_entry};
    bool inside_disk = l2.first_index <= header->disk_bytes >> header->cluster_bits;

    return l2.offset != 0 && inside_disk ? walk_table(walk, &l2) : PPN_OK;
}

static enum ppn_error refcount_entry(struct walk *walk, struct qcow2_raw_entry entry,
                                     [[maybe_unused]] uint64_t index)
{
    uint64_t block = qcow2_decode_pointer(entry.value).offset;
    return block == 0 ? PPN_OK : need(walk, block, walk->header.cluster_bytes);
}

static enum ppn_error walk_top_table(struct walk *walk, struct qcow2_table top, entry_fn *each)
{
    struct table table = {top.offset, top.count * QCOW2_ENTRY_BYTES, QCOW2_ENTRY_BYTES, 0, each};
    return walk_table(walk, &table);
}

enum ppn_error image_qcow2_check(const struct image_reader *file,
                                 struct image_qcow2_cluster *last_cluster,
                                 struct ppn_failure *failure)
{
    uint8_t header[QCOW2_HEADER_WITH_FEATURES];
    struct walk walk = {.file = file,
                        .last_cluster = last_cluster,
                        .failure = failure,
                        .budget_bytes = file->size_bytes};
    *last_cluster = (struct image_qcow2_cluster){0};
    enum ppn_error error = read_piece(&walk, 0, header, sizeof(header));
    if (error)
        return error;

    walk.header = qcow2_decode_header(ppn_slice(header, sizeof(header)));
    error = walk_top_table(&walk, walk.header.refcounts, refcount_entry);
    return error ? error : walk_top_table(&walk, walk.header.l1, l1_entry);
}
