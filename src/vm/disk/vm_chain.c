// SPDX-License-Identifier: ISC
#include "vm/disk/vm_chain.h"

#include <stdlib.h>
#include <string.h>
#define ZLIB_CONST
#include <zlib.h>
#include <zstd.h>

#include "lib/base/assert.h"
#include "lib/base/number.h"
#include "lib/image/image_qcow2_decode.h"

enum { BITS_MIN_EXTENDED = 14, DEFLATE_BITS = 12 };
enum { L1_COUNT_MAX = 4 * 1024 * 1024, PAGE_BYTES = 4096 };
enum { SNAPSHOT_NAME_MAX = 256, SNAPSHOTS_MAX = 65536 };

/* A cache of the part of an L1 or L2 table that was read last. */
struct page {
    uint64_t offset;
    size_t size; /* 0 if the cache is empty */
    uint8_t bytes[PAGE_BYTES];
};

struct layer {
    struct vm_chain_file file;
    struct qcow2_header header;     /* zeros for a raw file */
    uint64_t disk_bytes, l1_offset; /* of the current state, or of the selected snapshot */
    struct page l1, l2;
};

struct vm_chain {
    uint32_t count;
    struct layer layers[VM_CHAIN_LAYERS_MAX];
    const struct layer *unpacked_layer; /* NULL if `unpacked` is empty */
    uint64_t unpacked_entry;
    uint8_t *unpacked, *packed; /* sized for one and two of the largest clusters, respectively */
};

/* A range of one layer that is stored in the same way throughout. */
struct run {
    enum { BELOW, ZEROS, DATA, COMPRESSED, DAMAGED } kind;
    uint64_t size;
    uint64_t where; /* the offset in the file for DATA, and the L2 entry for COMPRESSED */
};

static uint64_t low_bits(uint64_t value, uint32_t bits)
{
    return value & ((UINT64_C(1) << bits) - 1);
}

static uint64_t rest_of(uint64_t offset, uint32_t bits)
{
    return (UINT64_C(1) << bits) - low_bits(offset, bits);
}

static bool read_file(const struct layer *layer, uint64_t offset, uint8_t *bytes, size_t size)
{
    const struct image_reader *file = &layer->file.reader;
    return offset < file->size_bytes && size <= file->size_bytes - offset &&
           file->read(file->context, offset, bytes, size);
}

/* The bytes of the disk that one L2 table maps. */
static uint64_t l2_span(const struct layer *layer)
{
    return layer->header.l2_entries * layer->header.cluster_bytes;
}

static bool is_supported(const struct qcow2_header *header)
{
    struct qcow2_features features = header->features;

    return header->has_magic && (header->version == 2 || header->version == 3) &&
           !features.corrupt && !features.data_file && !features.unknown && !header->encrypted &&
           (!features.compression || header->compression == QCOW2_ZSTD) &&
           header->cluster_bytes != 0 &&
           (!features.extended_l2 || header->cluster_bits >= BITS_MIN_EXTENDED);
}

/* Selects the current state or a snapshot, if its L1 table is plausible and covers the disk. */
static bool use_state(struct layer *layer, struct qcow2_table l1, uint64_t disk_bytes)
{
    if (low_bits(l1.offset, layer->header.cluster_bits) != 0 ||
        l1.offset > layer->file.reader.size_bytes || l1.count > L1_COUNT_MAX ||
        disk_bytes > ppn_min(IMAGE_VIRTUAL_MAX, l1.count * l2_span(layer)))
        return false;

    layer->l1_offset = l1.offset;
    layer->disk_bytes = disk_bytes;
    return true;
}

static bool open_qcow2(struct layer *layer)
{
    uint8_t bytes[QCOW2_HEADER_BYTES];
    if (!read_file(layer, 0, bytes, sizeof(bytes)))
        return false;

    layer->header = qcow2_decode_header(ppn_slice(bytes, sizeof(bytes)));
    return is_supported(&layer->header) &&
           use_state(layer, layer->header.l1, layer->header.disk_bytes);
}

enum ppn_error vm_chain_open(const struct vm_chain_file *files, uint32_t count,
                             struct vm_chain **out, struct ppn_failure *failure)
{
    PPN_ASSERT(count >= 1 && count <= VM_CHAIN_LAYERS_MAX);
    uint32_t bits = QCOW2_CLUSTER_BITS_MIN;
    struct vm_chain *chain = calloc(1, sizeof(*chain));
    if (!chain)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    chain->count = count;
    for (uint32_t i = 0; i < count; i++) {
        struct layer *layer = &chain->layers[i];
        layer->file = files[i];
        layer->disk_bytes = files[i].reader.size_bytes;
        if ((files[i].format == IMAGE_QCOW2 && !open_qcow2(layer)) ||
            layer->disk_bytes > IMAGE_VIRTUAL_MAX) {
            free(chain);
            return ppn_fail(failure, PPN_ERROR_INVALID,
                            "the disk's layer %u of %u has no usable header", i + 1, count);
        }
        bits = layer->header.cluster_bits > bits ? layer->header.cluster_bits : bits;
    }
    size_t cluster_bytes = (size_t)1 << bits;
    struct vm_chain *grown = realloc(chain, sizeof(*chain) + (3 * cluster_bytes));
    if (!grown) {
        free(chain);
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    }
    grown->unpacked = (uint8_t *)(grown + 1);
    grown->packed = grown->unpacked + cluster_bytes;
    *out = grown;
    return PPN_OK;
}

bool vm_chain_use_snapshot(struct vm_chain *chain, const char *name)
{
    struct layer *layer = &chain->layers[0];
    uint8_t header[QCOW2_V2_HEADER], entry[QCOW2_SNAPSHOT_BYTES], found[SNAPSHOT_NAME_MAX];
    size_t size = strlen(name);

    /* The header is read again, because QEMU moves the snapshot table whenever it changes. */
    if (size > sizeof(found) || !read_file(layer, 0, header, sizeof(header)))
        return false;
    struct qcow2_table table = qcow2_decode_header(ppn_slice(header, sizeof(header))).snapshots;

    uint64_t at = table.offset;
    for (uint64_t left = ppn_min(table.count, SNAPSHOTS_MAX);
         left > 0 && read_file(layer, at, entry, sizeof(entry)); left--) {
        struct qcow2_snapshot snapshot = qcow2_decode_snapshot(ppn_slice(entry, sizeof(entry)), at);
        if (snapshot.name_bytes == size && read_file(layer, snapshot.name_offset, found, size) &&
            memcmp(found, name, size) == 0)
            return snapshot.has_disk_bytes && use_state(layer, snapshot.l1, snapshot.disk_bytes);
        at = snapshot.next_offset;
    }
    return false;
}

uint64_t vm_chain_disk_bytes(const struct vm_chain *chain)
{
    return chain->layers[0].disk_bytes;
}

/* An entry is aligned to its size, so it never crosses a page. Returns false if it is unreadable. */
static bool read_entry(const struct layer *layer, struct page *page, uint64_t offset, size_t size,
                       struct qcow2_raw_entry *entry)
{
    uint64_t start = offset - (offset % PAGE_BYTES), file_bytes = layer->file.reader.size_bytes;
    if (offset >= file_bytes || size > file_bytes - offset)
        return false;

    if (page->size == 0 || page->offset != start) {
        page->offset = start;
        page->size = ppn_min(PAGE_BYTES, file_bytes - start);
        if (!read_file(layer, start, page->bytes, page->size)) {
            page->size = 0;
            return false;
        }
    }

    *entry = qcow2_load_entry(ppn_slice(page->bytes + (offset - start), size));
    return true;
}

static bool has_bit(uint32_t bits, uint64_t index)
{
    return (bits >> index & 1) != 0;
}

/* Counts the subclusters after this one that are in the same state, and so can be read with it. */
static uint64_t alike_after(const struct qcow2_mapping *mapping, uint64_t part)
{
    uint64_t next = part + 1;

    while (next < QCOW2_SUBCLUSTERS &&
           has_bit(mapping->allocated, next) == has_bit(mapping->allocated, part) &&
           has_bit(mapping->zeroed, next) == has_bit(mapping->zeroed, part))
        next++;
    return next - part - 1;
}

static struct run run_of_entry(const struct layer *layer, struct qcow2_raw_entry entry,
                               uint64_t offset)
{
    struct qcow2_mapping mapping = qcow2_decode_mapping(&layer->header, entry);
    uint32_t cluster_bits = layer->header.cluster_bits;
    struct run run = {.size = rest_of(offset, cluster_bits),
                      .where = mapping.offset + low_bits(offset, cluster_bits)};
    if (mapping.compressed)
        return (struct run){COMPRESSED, run.size, entry.value};

    bool zeros = mapping.zero, data = mapping.offset != 0 && !zeros;
    if (layer->header.features.extended_l2) {
        uint32_t bits = cluster_bits - QCOW2_SUBCLUSTER_BITS;
        uint64_t part = low_bits(offset >> bits, QCOW2_SUBCLUSTER_BITS);
        data = has_bit(mapping.allocated, part);
        zeros = has_bit(mapping.zeroed, part);
        if (entry.subclusters != 0)
            run.size = rest_of(offset, bits) + (alike_after(&mapping, part) << bits);
    }

    if (data && (zeros || mapping.offset == 0 || low_bits(mapping.offset, cluster_bits) != 0))
        run.kind = DAMAGED;
    else if (data)
        run.kind = DATA;
    else
        run.kind = zeros ? ZEROS : BELOW;
    return run;
}

static struct run run_of_qcow2(struct layer *layer, uint64_t offset)
{
    const struct qcow2_header *header = &layer->header;
    uint64_t span = l2_span(layer), inside = offset % span;
    uint64_t l1_at = layer->l1_offset + (offset / span * QCOW2_ENTRY_BYTES);
    struct qcow2_raw_entry entry = {0};

    bool readable = read_entry(layer, &layer->l1, l1_at, QCOW2_ENTRY_BYTES, &entry);
    uint64_t table = qcow2_decode_pointer(entry.value).offset;
    if (!readable || low_bits(table, header->cluster_bits) != 0)
        return (struct run){DAMAGED, span - inside, 0};
    if (table == 0)
        return (struct run){BELOW, span - inside, 0};

    uint64_t l2_at = table + ((inside >> header->cluster_bits) * header->l2_entry_bytes);
    if (!read_entry(layer, &layer->l2, l2_at, header->l2_entry_bytes, &entry))
        return (struct run){DAMAGED, rest_of(offset, header->cluster_bits), 0};
    return run_of_entry(layer, entry, offset);
}

static struct run run_at(struct layer *layer, uint64_t offset)
{
    if (offset >= layer->disk_bytes)
        return (struct run){ZEROS, UINT64_MAX, 0};
    struct run run = {DATA, UINT64_MAX, offset};
    if (layer->file.format == IMAGE_QCOW2)
        run = run_of_qcow2(layer, offset);
    run.size = ppn_min(run.size, layer->disk_bytes - offset);
    return run;
}

uint64_t vm_chain_next(struct vm_chain *chain, uint32_t number, uint64_t offset, bool zeros)
{
    struct layer *layer = &chain->layers[number];
    if (layer->file.format == IMAGE_RAW && layer->file.next_data && !zeros)
        return layer->file.next_data(layer->file.reader.context, offset);
    while (offset < layer->disk_bytes) {
        struct run run = run_at(layer, offset);
        if (run.kind != BELOW && (run.kind != ZEROS || zeros))
            return offset;
        offset += run.size;
    }
    return UINT64_MAX;
}

struct vm_chain_cover vm_chain_cover(struct vm_chain *chain, uint64_t offset, size_t size)
{
    struct vm_chain_cover cover = {.all = true};
    for (uint64_t done = 0; done < size;) {
        struct run run = run_at(&chain->layers[0], offset + done);
        cover.all &= run.kind != BELOW;
        cover.data |= run.kind != BELOW && run.kind != ZEROS;
        done += ppn_min(run.size, size - done);
    }
    return cover;
}

uint64_t vm_chain_locate(struct vm_chain *chain, uint64_t offset, size_t size)
{
    struct run run = run_at(&chain->layers[0], offset);
    return run.kind == DATA && run.size >= size ? run.where : 0;
}

bool vm_chain_shares(struct vm_chain *a, struct vm_chain *b, uint64_t offset, size_t size)
{
    struct run one = run_at(&a->layers[0], offset), other = run_at(&b->layers[0], offset);
    return one.kind == other.kind && one.kind != DAMAGED && ppn_min(one.size, other.size) >= size &&
           (one.kind == BELOW || one.kind == ZEROS || one.where == other.where);
}

bool vm_chain_unwritten(struct vm_chain *snapshot, struct vm_chain *later, uint64_t offset,
                        size_t size)
{
    bool has_data = false, has_blank = false;
    if (offset + size > ppn_min(vm_chain_disk_bytes(snapshot), vm_chain_disk_bytes(later)))
        return false;

    for (uint64_t done = 0; done < size;) {
        struct run old = run_at(&snapshot->layers[0], offset + done);
        struct run new = run_at(&later->layers[0], offset + done);
        bool data = old.kind == DATA || old.kind == COMPRESSED;
        if (old.kind != new.kind || old.kind == DAMAGED || (data && old.where != new.where))
            return false;

        has_data |= data;
        has_blank |= old.kind == ZEROS || (old.kind == BELOW && snapshot->count == 1);
        done += ppn_min(old.size, new.size);
    }

    /* A blank part may have been written and then discarded, unless its cluster is still shared.
     * Parts that show the base image are certainly unwritten, because a discard never uncovers
     * it. */
    return !has_blank || (has_data && size <= (size_t)1 << snapshot->layers[0].header.cluster_bits);
}

/* The compressed length is known only in sectors, so other bytes may follow the stream. */
static bool inflate_cluster(struct ppn_slice packed, uint8_t *bytes, size_t size)
{
    z_stream stream = {.next_in = packed.data, .avail_in = (uInt)packed.size};
    stream.next_out = bytes;
    stream.avail_out = (uInt)size;
    if (inflateInit2(&stream, -DEFLATE_BITS) != Z_OK)
        return false;
    int status = inflate(&stream, Z_FINISH);
    (void)inflateEnd(&stream);
    return (status == Z_STREAM_END || status == Z_BUF_ERROR) && stream.avail_out == 0;
}

/* zstd reports errors as very large sizes, so the two comparisons also catch those. */
static bool unzstd(struct ppn_slice packed, uint8_t *bytes, size_t size)
{
    size_t frame = ZSTD_findFrameCompressedSize(packed.data, packed.size);
    return frame <= packed.size && ZSTD_decompress(bytes, size, packed.data, frame) == size;
}

static bool unpack(struct vm_chain *chain, const struct layer *layer, uint64_t entry)
{
    if (chain->unpacked_layer == layer && chain->unpacked_entry == entry)
        return true;

    struct qcow2_mapping mapping =
        qcow2_decode_mapping(&layer->header, (struct qcow2_raw_entry){.value = entry});
    uint64_t offset = mapping.offset;
    uint64_t size = ppn_min(mapping.compressed_bytes, layer->file.reader.size_bytes - offset);
    bool (*method)(struct ppn_slice, uint8_t *, size_t) =
        layer->header.features.compression ? unzstd : inflate_cluster;

    chain->unpacked_layer = NULL;
    if (!read_file(layer, offset, chain->packed, size) ||
        !method(ppn_slice(chain->packed, size), chain->unpacked,
                (size_t)1 << layer->header.cluster_bits))
        return false;
    chain->unpacked_layer = layer;
    chain->unpacked_entry = entry;
    return true;
}

/* Reads from the first layer that has this offset. Returns the number of bytes, or 0 on failure. */
static size_t read_some(struct vm_chain *chain, uint32_t number, uint64_t offset, uint8_t *bytes,
                        size_t size)
{
    for (; number < chain->count; number++) {
        struct layer *layer = &chain->layers[number];
        struct run run = run_at(layer, offset);
        size = ppn_min(size, run.size);
        if (run.kind == BELOW)
            continue;
        if (run.kind == ZEROS)
            break;
        if (run.kind == DATA)
            return read_file(layer, run.where, bytes, size) ? size : 0;
        if (run.kind == DAMAGED || !unpack(chain, layer, run.where))
            return 0;
        memcpy(bytes, chain->unpacked + low_bits(offset, layer->header.cluster_bits), size);
        return size;
    }
    memset(bytes, 0, size);
    return size;
}

bool vm_chain_read(struct vm_chain *chain, uint32_t first_layer, uint64_t offset, uint8_t *bytes,
                   size_t size)
{
    for (size_t done = 0; done < size;) {
        size_t got = read_some(chain, first_layer, offset + done, bytes + done, size - done);
        if (got == 0)
            return false;
        done += got;
    }
    return true;
}

bool vm_chain_overlay(struct vm_chain *chain, uint64_t offset, uint8_t *bytes, size_t size)
{
    for (size_t done = 0; done < size;) {
        struct run run = run_at(&chain->layers[0], offset + done);
        size_t part = ppn_min(run.size, size - done);

        if (run.kind != BELOW && !vm_chain_read(chain, 0, offset + done, bytes + done, part))
            return false;
        done += part;
    }
    return true;
}
