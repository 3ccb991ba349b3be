// SPDX-License-Identifier: ISC
/* Reads and validates the header and its extensions. The limits are those of QEMU. */

#include "lib/image/check/qcow2_pass.h"

enum { BACKING_NAME_MAX = 1023, LIST_MAX = 65536 /* for the lists of snapshots and bitmaps */ };

/* The feature and the type must agree, and only zstd is an alternative to deflate. */
static bool compression_valid(const struct qcow2_header *header)
{
    enum qcow2_compression type =
        header->has_compression_type ? header->compression : QCOW2_DEFLATE;
    return type == (header->features.compression ? QCOW2_ZSTD : QCOW2_DEFLATE);
}

static bool format_valid(const struct qcow2_header *header)
{
    if (!header->has_magic || header->cluster_bytes == 0)
        return false;
    if (header->version != 2 && (header->version != 3 || header->header_bytes < QCOW2_V3_HEADER ||
                                 header->header_bytes > header->cluster_bytes))
        return false;

    uint64_t name_at = header->backing_name_offset;
    uint32_t name_size = name_at ? header->backing_name_bytes : 0;
    if (name_size > BACKING_NAME_MAX || name_at > header->cluster_bytes ||
        name_at + name_size > header->cluster_bytes)
        return false;

    return !header->features.unknown && !header->features.data_file && compression_valid(header) &&
           !header->encrypted && header->refcount_bits != 0;
}

static bool geometry_valid(const struct qcow2_header *header)
{
    uint64_t l2_span = header->l2_entries * header->cluster_bytes;

    return header->disk_bytes > 0 && (header->disk_bytes - 1) / l2_span < header->l1.count &&
           header->refcounts.count > 0 && header->snapshots.count <= LIST_MAX &&
           header->snapshots.offset <= INT64_MAX &&
           header->snapshots.offset % header->cluster_bytes == 0;
}

static void use_bitmaps(struct qcow2_pass *pass, const struct qcow2_extension *extension)
{
    uint64_t count = extension->directory.count;
    if (count == 0 || count > LIST_MAX || extension->has_reserved_bits) {
        qcow2_report(pass, QCOW2_BAD_BITMAPS, pass->bitmaps_extension_at);
        return;
    }

    pass->bitmaps_bytes = extension->directory_bytes;
    pass->bitmaps = extension->directory;
}

static bool read_extensions(struct qcow2_pass *pass)
{
    const struct qcow2_header *header = &pass->header;
    uint64_t end =
        header->backing_name_offset ? header->backing_name_offset : header->cluster_bytes;
    uint8_t bytes[QCOW2_EXTENSION_BYTES];

    for (uint64_t at = header->header_bytes; at < end;) {
        if (!qcow2_read(pass, at, bytes, sizeof(bytes)))
            return false;

        struct qcow2_extension extension =
            qcow2_decode_extension(ppn_slice(bytes, sizeof(bytes)), at);
        if (extension.end_offset > end || extension.has_wrong_length)
            return false;
        if (extension.type == QCOW2_EXTENSION_END)
            break;

        if (extension.type == QCOW2_EXTENSION_BITMAPS) {
            pass->bitmaps_extension_at = at;
            if (header->has_bitmaps)
                use_bitmaps(pass, &extension);
        }
        at = extension.next_offset;
    }
    return true;
}

bool qcow2_pass_header(struct qcow2_pass *pass)
{
    uint8_t bytes[QCOW2_HEADER_BYTES];
    if (!pass->file->read(pass->file->context, 0, bytes, sizeof(bytes)))
        return qcow2_give_up(pass, QCOW2_UNREADABLE, 0);

    pass->header = qcow2_decode_header(ppn_slice(bytes, sizeof(bytes)));
    if (!format_valid(&pass->header) || !geometry_valid(&pass->header) || !read_extensions(pass))
        return qcow2_give_up(pass, QCOW2_BAD_HEADER, 0);

    if (pass->header.features.corrupt)
        qcow2_report(pass, QCOW2_MARKED_CORRUPT, qcow2_field_offset(QCOW2_FIELD_FEATURES));
    return true;
}
