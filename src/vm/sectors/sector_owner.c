// SPDX-License-Identifier: ISC
#include "vm/sectors/sector_owner.h"

#include <string.h>

#include "lib/base/number.h"
#include "lib/image/image_qcow2_decode.h"

enum { REFCOUNT_BYTES = 2, SNAPSHOTS_MAX = 1024 };

struct walk {
    const struct image_reader *file;
    struct sector *sectors;
    uint32_t count;
    bool failed;
    struct qcow2_header header;

    enum sector_owner owner; /* the owner of the tables that are being walked */
    char tag[SECTOR_TAG];

    uint64_t cached_offset;
    uint8_t cache[SECTOR_BYTES];
};

/* Reads through a cache of one sector. After a failure, all bytes are zeros. */
static struct ppn_slice read_bytes(struct walk *walk, uint64_t offset, void *buffer, size_t size)
{
    uint8_t *bytes = buffer;

    for (size_t i = 0; i < size && !walk->failed; i++, offset++) {
        uint64_t start = offset - (offset % SECTOR_BYTES);
        walk->failed = offset >= walk->file->size_bytes ||
                       (start != walk->cached_offset &&
                        !walk->file->read(walk->file->context, start, walk->cache, SECTOR_BYTES));
        walk->cached_offset = start;
        bytes[i] = walk->cache[offset - start];
    }

    if (walk->failed)
        memset(bytes, 0, size);
    return ppn_slice(bytes, size);
}

static struct qcow2_raw_entry read_entry(struct walk *walk, uint64_t offset, size_t size)
{
    uint8_t bytes[QCOW2_EXTENDED_ENTRY_BYTES];
    return qcow2_load_entry(read_bytes(walk, offset, bytes, size));
}

/* Returns the cluster that an entry or a table's offset points to, or 0. */
static uint64_t cluster_of(struct walk *walk, uint64_t value)
{
    struct qcow2_mapping mapping =
        qcow2_decode_mapping(&walk->header, (struct qcow2_raw_entry){.value = value});

    /* Compressed clusters are skipped, so their sectors count as metadata and are left alone. */
    if (mapping.compressed)
        return 0;
    walk->failed |= mapping.offset % walk->header.cluster_bytes != 0;
    return walk->failed ? 0 : mapping.offset;
}

static uint64_t cluster_at(struct walk *walk, uint64_t entry_offset)
{
    return cluster_of(walk, read_entry(walk, entry_offset, QCOW2_ENTRY_BYTES).value);
}

static bool is_free(struct walk *walk, uint64_t file_offset)
{
    uint64_t cluster = file_offset / walk->header.cluster_bytes;
    uint64_t per_block = walk->header.cluster_bytes / REFCOUNT_BYTES;
    if (cluster / per_block >= walk->header.refcounts.count)
        return true;

    uint64_t table = cluster_of(walk, walk->header.refcounts.offset);
    uint64_t block = cluster_at(walk, table + (cluster / per_block * QCOW2_ENTRY_BYTES));
    if (block == 0)
        return true;

    uint8_t bytes[REFCOUNT_BYTES];
    uint64_t at = block + (cluster % per_block * sizeof(bytes));
    return qcow2_decode_refcount(&walk->header, read_bytes(walk, at, bytes, sizeof(bytes)), 0) == 0;
}

/* Whether the guest reads the sector at this offset in a cluster, rather than zeros or the base image. */
static bool has_data(struct walk *walk, uint64_t l2_entry, uint64_t inside)
{
    struct qcow2_mapping mapping = qcow2_decode_mapping(
        &walk->header, read_entry(walk, l2_entry, walk->header.l2_entry_bytes));
    if (!walk->header.features.extended_l2)
        return !mapping.zero;

    uint64_t part = walk->header.cluster_bytes / QCOW2_SUBCLUSTERS;
    for (uint64_t i = inside / part; i * part < inside + SECTOR_BYTES; i++)
        if (mapping.allocated >> i & 1)
            return true;
    return false;
}

static void visit_cluster(struct walk *walk, uint64_t l2_entry, uint64_t guest_offset)
{
    uint64_t cluster = cluster_at(walk, l2_entry);
    if (cluster == 0 || cluster > walk->sectors[walk->count - 1].file_offset)
        return;

    for (struct sector *sector = walk->sectors;
         sector < walk->sectors + walk->count &&
         sector->file_offset < cluster + walk->header.cluster_bytes;
         sector++) {
        if (sector->file_offset < cluster)
            continue;

        uint64_t inside = sector->file_offset - cluster;
        enum sector_owner owner = has_data(walk, l2_entry, inside) ? walk->owner : SECTOR_UNUSED;
        if (owner > sector->owner) {
            sector->owner = owner;
            sector->guest_offset = guest_offset + inside;
            memcpy(sector->tag, walk->tag, SECTOR_TAG);
        }
    }
}

static void walk_tables(struct walk *walk, struct qcow2_table l1)
{
    uint64_t start = cluster_of(walk, l1.offset), entries = walk->header.l2_entries;
    /* Each L2 table has a cluster of its own, which bounds the work for a crafted file. */
    uint64_t tables_left = walk->file->size_bytes / walk->header.cluster_bytes;

    for (uint64_t i = 0; i < l1.count && !walk->failed; i++) {
        uint64_t l2 = cluster_at(walk, start + (i * QCOW2_ENTRY_BYTES));
        if (l2 == 0)
            continue;

        walk->failed |= tables_left-- == 0;
        for (uint64_t j = 0; j < entries && !walk->failed; j++)
            visit_cluster(walk, l2 + (j * walk->header.l2_entry_bytes),
                          ((i * entries) + j) * walk->header.cluster_bytes);
    }
}

static void walk_snapshots(struct walk *walk, const char *tag)
{
    uint64_t at = walk->header.snapshots.offset, left = walk->header.snapshots.count;
    uint8_t bytes[QCOW2_SNAPSHOT_MIN];

    for (walk->failed |= left > SNAPSHOTS_MAX; left > 0 && !walk->failed; left--) {
        struct qcow2_snapshot snapshot =
            qcow2_decode_snapshot(read_bytes(walk, at, bytes, sizeof(bytes)), at);
        memset(walk->tag, 0, SECTOR_TAG);
        (void)read_bytes(walk, snapshot.name_offset, walk->tag,
                         ppn_min(snapshot.name_bytes, SECTOR_TAG - 1));

        walk->owner = !tag[0] || !strcmp(tag, walk->tag) ? SECTOR_SNAPSHOT : SECTOR_OTHER_SNAPSHOT;
        walk_tables(walk, snapshot.l1);
        at = snapshot.next_offset;
    }
}

static bool read_header(struct walk *walk)
{
    uint8_t bytes[QCOW2_V3_HEADER];
    const struct qcow2_header *header = &walk->header;
    size_t size = ppn_min(sizeof(bytes), walk->file->size_bytes);
    walk->header = qcow2_decode_header(read_bytes(walk, 0, bytes, size));

    /* The refcounts of a file that is marked dirty or corrupt prove nothing. */
    return header->has_magic && header->version == 3 &&
           header->refcount_bits == REFCOUNT_BYTES * 8 && header->cluster_bytes >= SECTOR_BYTES &&
           !header->features.dirty && !header->features.corrupt && !header->features.data_file &&
           !header->features.unknown;
}

bool sector_find_owners(const struct image_reader *file, const char *tag, struct sector *sectors,
                        uint32_t count)
{
    struct walk walk = {.file = file,
                        .sectors = sectors,
                        .count = count,
                        .owner = SECTOR_DISK,
                        .cached_offset = UINT64_MAX};
    if (count == 0)
        return true;
    if (!read_header(&walk))
        return false;

    for (uint32_t i = 0; i < count; i++)
        sectors[i].owner = is_free(&walk, sectors[i].file_offset) ? SECTOR_UNUSED : SECTOR_METADATA;

    walk_tables(&walk, walk.header.l1);
    walk_snapshots(&walk, tag);
    return !walk.failed;
}
