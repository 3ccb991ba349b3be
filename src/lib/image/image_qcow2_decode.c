// SPDX-License-Identifier: ISC
#include "lib/image/image_qcow2_decode.h"

#include <string.h>

#include "lib/base/assert.h"
#include "lib/image/image_qcow2_layout.h"

/* Reads a big-endian number. Bytes beyond the slice count as zeros. */
static uint64_t number_at(struct ppn_slice bytes, uint64_t at, size_t size)
{
    uint64_t value = 0;

    for (uint64_t i = at; i < at + size; i++)
        value = value << 8 | (i < bytes.size ? bytes.data[i] : 0);
    return value;
}

static uint32_t u16_at(struct ppn_slice bytes, size_t at)
{
    return (uint32_t)number_at(bytes, at, sizeof(uint16_t));
}

static uint32_t u32_at(struct ppn_slice bytes, size_t at)
{
    return (uint32_t)number_at(bytes, at, sizeof(uint32_t));
}

static uint64_t u64_at(struct ppn_slice bytes, size_t at)
{
    return number_at(bytes, at, sizeof(uint64_t));
}

static uint64_t padded(uint64_t bytes)
{
    return (bytes + 7) / 8 * 8;
}

static uint64_t low_bits(uint64_t value, uint32_t bits)
{
    return value & ((UINT64_C(1) << bits) - 1);
}

/* ---- the header ---- */

static struct qcow2_features decode_features(uint64_t bits)
{
    return (struct qcow2_features){.dirty = (bits & QCOW2_DIRTY) != 0,
                                   .corrupt = (bits & QCOW2_CORRUPT) != 0,
                                   .data_file = (bits & QCOW2_DATA_FILE) != 0,
                                   .compression = (bits & QCOW2_COMPRESSION) != 0,
                                   .extended_l2 = (bits & QCOW2_EXTENDED_L2) != 0,
                                   .unknown = (bits & ~(uint64_t)QCOW2_KNOWN_FEATURES) != 0};
}

static enum qcow2_compression decode_compression(uint64_t type)
{
    if (type == QCOW2_TYPE_DEFLATE)
        return QCOW2_DEFLATE;
    return type == QCOW2_TYPE_ZSTD ? QCOW2_ZSTD : QCOW2_UNKNOWN_COMPRESSION;
}

static void decode_version_3(struct ppn_slice bytes, struct qcow2_header *header)
{
    uint64_t features = u64_at(bytes, QCOW2_FEATURES_AT);
    uint32_t order = u32_at(bytes, QCOW2_REFCOUNT_ORDER_AT);

    header->features = decode_features(features);
    header->has_autoclear = u64_at(bytes, QCOW2_AUTOCLEAR_AT) != 0;
    header->has_bitmaps = header->may_have_bitmaps;
    header->refcount_bits = order <= QCOW2_REFCOUNT_ORDER_MAX ? 1U << order : 0;
    header->header_bytes = u32_at(bytes, QCOW2_HEADER_SIZE_AT);
    header->has_compression_type = header->header_bytes > QCOW2_COMPRESSION_AT;
    header->compression = decode_compression(number_at(bytes, QCOW2_COMPRESSION_AT, 1));
}

struct qcow2_header qcow2_decode_header(struct ppn_slice bytes)
{
    struct qcow2_header header = {
        .has_magic = bytes.size >= strlen(QCOW2_MAGIC) &&
                     memcmp(bytes.data, QCOW2_MAGIC, strlen(QCOW2_MAGIC)) == 0,
        .version = u32_at(bytes, QCOW2_VERSION_AT),
        .backing_name_offset = u64_at(bytes, QCOW2_BACKING_AT),
        .backing_name_bytes = u32_at(bytes, QCOW2_BACKING_SIZE_AT),
        .cluster_bits = u32_at(bytes, QCOW2_CLUSTER_BITS_AT),
        .disk_bytes = u64_at(bytes, QCOW2_SIZE_AT),
        .encrypted = u32_at(bytes, QCOW2_ENCRYPTION_AT) != 0,
        .l1 = {u64_at(bytes, QCOW2_L1_AT), u32_at(bytes, QCOW2_L1_COUNT_AT)},
        .refcounts.offset = u64_at(bytes, QCOW2_REFCOUNTS_AT),
        .snapshots = {u64_at(bytes, QCOW2_SNAPSHOTS_AT), u32_at(bytes, QCOW2_SNAPSHOT_COUNT_AT)},
        .may_have_bitmaps = (u64_at(bytes, QCOW2_AUTOCLEAR_AT) & QCOW2_AUTOCLEAR_BITMAPS) != 0,
        .refcount_bits = 1U << QCOW2_DEFAULT_REFCOUNT_ORDER,
        .header_bytes = QCOW2_V2_HEADER};

    /* An unknown version is decoded like version 3, so that it cannot hide a dangerous feature. */
    if (header.version != 2)
        decode_version_3(bytes, &header);

    if (header.cluster_bits >= QCOW2_CLUSTER_BITS_MIN &&
        header.cluster_bits <= QCOW2_CLUSTER_BITS_MAX)
        header.cluster_bytes = UINT64_C(1) << header.cluster_bits;
    header.l2_entry_bytes =
        header.features.extended_l2 ? QCOW2_EXTENDED_ENTRY_BYTES : QCOW2_ENTRY_BYTES;
    header.l2_entries = header.cluster_bytes / header.l2_entry_bytes;
    header.refcounts.count =
        u32_at(bytes, QCOW2_REFCOUNT_CLUSTERS_AT) * header.cluster_bytes / QCOW2_ENTRY_BYTES;
    return header;
}

uint64_t qcow2_field_offset(enum qcow2_field field)
{
    static const uint64_t offsets[] = {[QCOW2_FIELD_DISK_BYTES] = QCOW2_SIZE_AT,
                                       [QCOW2_FIELD_L1] = QCOW2_L1_AT,
                                       [QCOW2_FIELD_FEATURES] = QCOW2_FEATURES_AT,
                                       [QCOW2_FIELD_AUTOCLEAR] = QCOW2_AUTOCLEAR_AT};

    PPN_ASSERT(field < sizeof(offsets) / sizeof(offsets[0]));
    return offsets[field];
}

struct qcow2_extension qcow2_decode_extension(struct ppn_slice bytes, uint64_t offset)
{
    uint32_t type = u32_at(bytes, 0);
    uint64_t size = QCOW2_EXTENSION_MIN + (uint64_t)u32_at(bytes, QCOW2_EXTENSION_LENGTH_AT);
    struct qcow2_extension extension = {.type = QCOW2_EXTENSION_OTHER,
                                        .end_offset = offset + size,
                                        .next_offset = offset + padded(size)};

    if (type == QCOW2_TYPE_END) {
        extension.type = QCOW2_EXTENSION_END;
    } else if (type == QCOW2_TYPE_DATA_FILE) {
        extension.type = QCOW2_EXTENSION_DATA_FILE;
    } else if (type == QCOW2_TYPE_BITMAPS) {
        extension.type = QCOW2_EXTENSION_BITMAPS;
        extension.has_wrong_length = size != QCOW2_EXTENSION_BYTES;
        extension.has_reserved_bits = u32_at(bytes, QCOW2_BITMAPS_RESERVED_AT) != 0;
        extension.directory.offset = u64_at(bytes, QCOW2_BITMAPS_DIRECTORY_AT);
        extension.directory.count = u32_at(bytes, QCOW2_BITMAPS_COUNT_AT);
        extension.directory_bytes = u64_at(bytes, QCOW2_BITMAPS_DIRECTORY_SIZE_AT);
    }
    return extension;
}

/* ---- tables ---- */

struct qcow2_raw_entry qcow2_load_entry(struct ppn_slice bytes)
{
    bool extended = bytes.size == QCOW2_EXTENDED_ENTRY_BYTES;
    PPN_ASSERT(extended || bytes.size == QCOW2_ENTRY_BYTES);

    return (struct qcow2_raw_entry){ppn_read_u64(bytes.data),
                                    extended ? ppn_read_u64(bytes.data + QCOW2_ENTRY_BYTES) : 0};
}

struct qcow2_pointer qcow2_decode_pointer(uint64_t value)
{
    return (struct qcow2_pointer){.offset = value & QCOW2_ENTRY_OFFSET,
                                  .strict_offset = value & ~QCOW2_ENTRY_COPIED,
                                  .copied = (value & QCOW2_ENTRY_COPIED) != 0};
}

/* The entry has a byte offset, and above it the number of further sectors that the data occupies.
 * The larger the clusters are, the more bits that number takes from the offset. */
static void decode_compressed(uint32_t cluster_bits, uint64_t value, struct qcow2_mapping *mapping)
{
    uint32_t count_bits = cluster_bits - 8, offset_bits = QCOW2_COMPRESSED_BITS - count_bits;
    uint64_t sectors = low_bits(value >> offset_bits, count_bits) + 1;

    mapping->offset = mapping->strict_offset = low_bits(value, offset_bits);
    mapping->compressed_bytes =
        (sectors * QCOW2_COMPRESSED_SECTOR) - (mapping->offset % QCOW2_COMPRESSED_SECTOR);
}

struct qcow2_mapping qcow2_decode_mapping(const struct qcow2_header *header,
                                          struct qcow2_raw_entry entry)
{
    struct qcow2_mapping mapping = {.allocated = (uint32_t)entry.subclusters,
                                    .zeroed = (uint32_t)(entry.subclusters >> QCOW2_SUBCLUSTERS),
                                    .copied = (entry.value & QCOW2_ENTRY_COPIED) != 0,
                                    .compressed = (entry.value & QCOW2_ENTRY_COMPRESSED) != 0};

    if (mapping.compressed) {
        if (header->cluster_bytes != 0)
            decode_compressed(header->cluster_bits, entry.value, &mapping);
        return mapping;
    }

    /* In an extended entry, the zero flag is a reserved bit. */
    uint64_t zero_flag = header->features.extended_l2 ? 0 : QCOW2_ENTRY_ZERO;
    mapping.zero = (entry.value & zero_flag) != 0;
    mapping.offset = entry.value & QCOW2_ENTRY_OFFSET;
    mapping.strict_offset = entry.value & ~(QCOW2_ENTRY_COPIED | zero_flag);
    return mapping;
}

uint64_t qcow2_decode_refcount(const struct qcow2_header *header, struct ppn_slice block,
                               uint64_t index)
{
    uint32_t bits = header->refcount_bits;
    uint64_t at = index * bits / 8;
    PPN_ASSERT(bits != 0);

    /* Counts that share a byte are stored from its lowest bit upwards. */
    if (bits < 8)
        return low_bits(number_at(block, at, 1) >> (index * bits % 8), bits);
    return number_at(block, at, bits / 8);
}

/* ---- snapshots and bitmaps ---- */

struct qcow2_snapshot qcow2_decode_snapshot(struct ppn_slice bytes, uint64_t offset)
{
    struct qcow2_snapshot snapshot = {
        .l1 = {u64_at(bytes, 0), u32_at(bytes, QCOW2_SNAPSHOT_L1_COUNT_AT)},
        .name_bytes = u16_at(bytes, QCOW2_SNAPSHOT_NAME_SIZE_AT),
        .extra_bytes = u32_at(bytes, QCOW2_SNAPSHOT_EXTRA_SIZE_AT)};

    snapshot.name_offset = offset + QCOW2_SNAPSHOT_MIN + snapshot.extra_bytes +
                           u16_at(bytes, QCOW2_SNAPSHOT_ID_SIZE_AT);
    snapshot.next_offset = padded(snapshot.name_offset + snapshot.name_bytes);

    snapshot.has_disk_bytes = bytes.size >= QCOW2_SNAPSHOT_BYTES &&
                              snapshot.extra_bytes >= QCOW2_SNAPSHOT_BYTES - QCOW2_SNAPSHOT_MIN;
    if (snapshot.has_disk_bytes)
        snapshot.disk_bytes = u64_at(bytes, QCOW2_SNAPSHOT_DISK_SIZE_AT);
    return snapshot;
}

struct qcow2_bitmap qcow2_decode_bitmap(struct ppn_slice bytes, uint64_t offset)
{
    uint32_t flags = u32_at(bytes, QCOW2_BITMAP_FLAGS_AT);
    struct qcow2_bitmap bitmap = {
        .table = {u64_at(bytes, 0), u32_at(bytes, QCOW2_BITMAP_TABLE_COUNT_AT)},
        .name_offset = offset + QCOW2_BITMAP_BYTES + u32_at(bytes, QCOW2_BITMAP_EXTRA_SIZE_AT),
        .name_bytes = u16_at(bytes, QCOW2_BITMAP_NAME_SIZE_AT),
        .granularity_bits = (uint32_t)number_at(bytes, QCOW2_BITMAP_GRANULARITY_AT, 1),
        .in_use = (flags & QCOW2_BITMAP_IN_USE) != 0,
        .recording = (flags & QCOW2_BITMAP_AUTO) != 0,
        .has_other_flags = (flags & ~(uint32_t)(QCOW2_BITMAP_IN_USE | QCOW2_BITMAP_AUTO)) != 0};

    bitmap.next_offset = padded(bitmap.name_offset + bitmap.name_bytes);
    return bitmap;
}

struct qcow2_bitmap_cluster qcow2_decode_bitmap_cluster(uint64_t value)
{
    bool all_ones = value == QCOW2_BITMAP_ALL_ONES;
    return (struct qcow2_bitmap_cluster){all_ones ? 0 : value, all_ones};
}
