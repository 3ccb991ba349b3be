// SPDX-License-Identifier: ISC
/* The input is a qcow2 header, and every eighth byte also starts a structure of each other kind. No
 * decoder may read beyond its slice, a walk must always advance, and encoding must undo decoding. */

#include <string.h>

#include "fuzz.h"
#include "lib/base/number.h"
#include "lib/image/image_qcow2_encode.h"

static void check_geometry(const struct qcow2_header *header)
{
    bool valid = header->cluster_bits >= QCOW2_CLUSTER_BITS_MIN &&
                 header->cluster_bits <= QCOW2_CLUSTER_BITS_MAX;

    PPN_ASSERT(header->cluster_bytes == (valid ? UINT64_C(1) << header->cluster_bits : 0));
    PPN_ASSERT(header->l2_entries * header->l2_entry_bytes == header->cluster_bytes);
    PPN_ASSERT(header->refcount_bits <= 64 &&
               (header->refcount_bits & (header->refcount_bits - 1)) == 0);
    PPN_ASSERT(header->version != 2 || !header->has_autoclear);
    PPN_ASSERT(header->has_autoclear || !header->has_bitmaps);
}

static void check_encoded_header(const struct qcow2_header *header)
{
    struct qcow2_new_file file = {header->disk_bytes, header->refcounts.offset,
                                  header->cluster_bits, (uint32_t)header->l1.count,
                                  header->features};
    uint8_t bytes[QCOW2_V3_HEADER];
    qcow2_encode_header(&file, bytes);

    struct qcow2_header again = qcow2_decode_header(ppn_slice(bytes, sizeof(bytes)));
    PPN_ASSERT(again.has_magic && again.version == 3 && again.refcount_bits == 16);
    PPN_ASSERT(again.disk_bytes == file.disk_bytes && again.cluster_bytes == header->cluster_bytes);
    PPN_ASSERT(again.l1.offset == again.cluster_bytes && again.l1.count == file.l1_count);
    PPN_ASSERT(again.refcounts.offset == file.refcounts_offset);
    PPN_ASSERT(memcmp(&again.features, &file.features, sizeof(file.features)) == 0);
}

static void check_mapping(const struct qcow2_header *header, struct qcow2_raw_entry entry)
{
    struct qcow2_mapping mapping = qcow2_decode_mapping(header, entry);
    struct qcow2_pointer pointer = qcow2_decode_pointer(entry.value);
    PPN_ASSERT(qcow2_encode_subclusters(mapping.allocated, mapping.zeroed) == entry.subclusters);
    PPN_ASSERT(pointer.copied == mapping.copied);
    PPN_ASSERT(pointer.copied == (qcow2_encode_entry(pointer.strict_offset) == entry.value));

    if (mapping.compressed) {
        PPN_ASSERT(!mapping.zero && (mapping.offset + mapping.compressed_bytes) % 512 == 0);
        PPN_ASSERT((mapping.compressed_bytes > 0) == (header->cluster_bytes > 0));
        PPN_ASSERT(mapping.compressed_bytes <= 2 * header->cluster_bytes);
        return;
    }

    bool impossible = mapping.strict_offset % 512 != 0 || mapping.strict_offset >> 56 != 0;
    PPN_ASSERT(impossible == (mapping.strict_offset != mapping.offset));
    PPN_ASSERT(mapping.offset == pointer.offset);
    PPN_ASSERT(mapping.strict_offset + mapping.zero == pointer.strict_offset);
}

static void check_lists(struct ppn_slice bytes, uint64_t at)
{
    struct qcow2_extension extension = qcow2_decode_extension(bytes, at);
    PPN_ASSERT(extension.end_offset >= at + QCOW2_EXTENSION_MIN);
    PPN_ASSERT(extension.next_offset - extension.end_offset < 8 && extension.next_offset % 8 == 0);
    PPN_ASSERT(extension.type == QCOW2_EXTENSION_BITMAPS || extension.directory.count == 0);

    struct qcow2_snapshot snapshot = qcow2_decode_snapshot(bytes, at);
    PPN_ASSERT(snapshot.name_offset >= at + QCOW2_SNAPSHOT_MIN + snapshot.extra_bytes);
    PPN_ASSERT(snapshot.next_offset - (snapshot.name_offset + snapshot.name_bytes) < 8);
    PPN_ASSERT(snapshot.next_offset % 8 == 0);
    PPN_ASSERT(snapshot.has_disk_bytes ? bytes.size >= QCOW2_SNAPSHOT_BYTES
                                       : snapshot.disk_bytes == 0);

    struct qcow2_bitmap bitmap = qcow2_decode_bitmap(bytes, at);
    PPN_ASSERT(bitmap.name_offset >= at + QCOW2_BITMAP_BYTES && bitmap.next_offset % 8 == 0);
    PPN_ASSERT(bitmap.next_offset - (bitmap.name_offset + bitmap.name_bytes) < 8);
}

static void check_entries(const struct qcow2_header *header, struct ppn_slice bytes)
{
    if (bytes.size < header->l2_entry_bytes)
        return;

    struct qcow2_raw_entry entry = qcow2_load_entry(ppn_slice(bytes.data, header->l2_entry_bytes));
    check_mapping(header, entry);

    struct qcow2_bitmap_cluster cluster = qcow2_decode_bitmap_cluster(entry.value);
    PPN_ASSERT(cluster.strict_offset + cluster.all_ones == entry.value);
    PPN_ASSERT(!cluster.all_ones || cluster.strict_offset == 0);
}

/* Whatever their width, the counts in eight bytes together have exactly the bits of those bytes. */
static void check_refcounts(const struct qcow2_header *header, struct ppn_slice bytes)
{
    int ones = 0;

    for (uint64_t i = 0; i < 64 / header->refcount_bits; i++)
        ones += __builtin_popcountll(qcow2_decode_refcount(header, bytes, i));
    PPN_ASSERT(ones == __builtin_popcountll(ppn_read_little(bytes.data, ppn_min(bytes.size, 8))));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct qcow2_header header = qcow2_decode_header(ppn_slice(data, size));
    check_geometry(&header);
    if (header.cluster_bytes != 0 && !header.features.unknown)
        check_encoded_header(&header);

    for (size_t at = 0; at < size; at += 8) {
        struct ppn_slice rest = ppn_slice(data + at, size - at);
        check_lists(rest, at);
        check_entries(&header, rest);
        if (header.refcount_bits != 0)
            check_refcounts(&header, rest);
    }
    return 0;
}
