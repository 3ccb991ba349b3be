// SPDX-License-Identifier: ISC
#include "vm/sectors/stored_bitmap.h"

#include <string.h>

#include "lib/base/number.h"
#include "lib/base/slice.h"
#include "lib/image/image_qcow2_decode.h"

enum { BITMAPS_MAX = 65535, NAME_BYTES_MAX = 1023, BLOCK_BITS = 16 };

static bool read_at(const struct image_reader *file, uint64_t offset, void *bytes, size_t size)
{
    return size > 0 && offset < file->size_bytes && size <= file->size_bytes - offset &&
           file->read(file->context, offset, bytes, size);
}

static bool find_directory(const struct image_reader *file, const struct qcow2_header *header,
                           struct qcow2_table *directory)
{
    uint8_t bytes[QCOW2_EXTENSION_BYTES];

    for (uint64_t at = header->header_bytes;
         at < header->cluster_bytes && read_at(file, at, bytes, sizeof(bytes));) {
        struct qcow2_extension extension =
            qcow2_decode_extension(ppn_slice(bytes, sizeof(bytes)), at);
        if (extension.type == QCOW2_EXTENSION_END)
            return false;
        if (extension.type == QCOW2_EXTENSION_BITMAPS) {
            *directory = extension.directory;
            return true;
        }
        at = extension.next_offset;
    }
    return false;
}

static bool find_bitmap(const struct image_reader *file, struct qcow2_table directory,
                        const char *part, struct qcow2_bitmap *bitmap)
{
    uint64_t at = directory.offset, left = ppn_min(directory.count, BITMAPS_MAX);
    uint8_t bytes[QCOW2_BITMAP_BYTES];

    for (; left > 0 && read_at(file, at, bytes, sizeof(bytes)); left--) {
        char name[NAME_BYTES_MAX + 1] = "";

        *bitmap = qcow2_decode_bitmap(ppn_slice(bytes, sizeof(bytes)), at);
        if (bitmap->name_bytes > NAME_BYTES_MAX ||
            !read_at(file, bitmap->name_offset, name, bitmap->name_bytes))
            return false;
        if (strstr(name, part))
            return true;
        at = bitmap->next_offset;
    }
    return false;
}

static bool read_bits(const struct image_reader *file, struct qcow2_table table,
                      uint64_t cluster_bytes, uint8_t *bits, uint64_t size)
{
    uint64_t step = ppn_min(cluster_bytes, IMAGE_READ_MAX);

    for (uint64_t done = 0; done < size; done += step) {
        uint64_t index = done / cluster_bytes, part = ppn_min(step, size - done);
        uint8_t entry[QCOW2_ENTRY_BYTES];
        if (index >= table.count ||
            !read_at(file, table.offset + (index * sizeof(entry)), entry, sizeof(entry)))
            return false;

        struct qcow2_bitmap_cluster cluster = qcow2_decode_bitmap_cluster(ppn_read_u64(entry));
        if (cluster.strict_offset == 0)
            memset(bits + done, cluster.all_ones ? 0xff : 0, part);
        else if (!read_at(file, cluster.strict_offset + (done % cluster_bytes), bits + done, part))
            return false;
    }
    return true;
}

bool stored_bitmap_read(const struct image_reader *file, const char *part, uint8_t *bits,
                        uint32_t blocks)
{
    uint8_t bytes[QCOW2_V3_HEADER];
    if (!read_at(file, 0, bytes, sizeof(bytes)))
        return false;

    struct qcow2_header header = qcow2_decode_header(ppn_slice(bytes, sizeof(bytes)));
    struct qcow2_table directory;
    struct qcow2_bitmap bitmap;
    if (header.version != 3 || !header.has_bitmaps || header.cluster_bytes == 0 ||
        !find_directory(file, &header, &directory) || !find_bitmap(file, directory, part, &bitmap))
        return false;

    /* A bitmap that is in use or disabled may have missed writes. */
    return bitmap.recording && !bitmap.in_use && !bitmap.has_other_flags &&
           bitmap.granularity_bits == BLOCK_BITS &&
           read_bits(file, bitmap.table, header.cluster_bytes, bits, ((uint64_t)blocks + 7) / 8);
}
