// SPDX-License-Identifier: ISC
#include "vm/sectors/sector_owner.h"

#include <string.h>

#include "base/number.h"
#include "image/image_qcow2_layout.h"

enum { SNAPSHOTS_AT = 64, REFCOUNT_ORDER_AT = 96, REFCOUNT_ORDER = 4, REFCOUNT_BYTES = 2 };
enum { SECTOR_BITS = 12, SUBCLUSTERS = 32, SNAPSHOTS_MAX = 1024 };
/* An entry of the snapshot table. Its extra data, its id and its name follow it. */
enum { L1_COUNT_AT = 8, ID_SIZE_AT = 12, NAME_SIZE_AT = 14, EXTRA_SIZE_AT = 36, EXTRA_AT = 40 };

struct walk {
    const struct image_reader *file;
    struct sector *sectors;
    uint32_t count;
    uint64_t cluster_bytes, entry_bytes;
    bool failed;

    enum sector_owner owner; /* of the tables that are being walked */
    char tag[SECTOR_TAG];

    uint64_t cached_offset;
    uint8_t cache[SECTOR_BYTES];
};

/* Reads a big-endian number. After a failure, all numbers are 0. */
static uint64_t number_at(struct walk *walk, uint64_t offset, size_t size)
{
    uint64_t value = 0;

    for (; size > 0 && !walk->failed; size--, offset++) {
        uint64_t start = offset - (offset % SECTOR_BYTES);
        walk->failed = offset >= walk->file->size_bytes ||
                       (start != walk->cached_offset &&
                        !walk->file->read(walk->file->context, start, walk->cache, SECTOR_BYTES));
        walk->cached_offset = start;
        value = value << 8 | walk->cache[offset - start];
    }
    return walk->failed ? 0 : value;
}

static uint64_t cluster_at(struct walk *walk, uint64_t offset)
{
    uint64_t entry = number_at(walk, offset, 8), cluster = entry & QCOW2_ENTRY_OFFSET;

    /* Compressed clusters are skipped, so their sectors count as metadata and are left alone. */
    if (entry & QCOW2_ENTRY_COMPRESSED)
        return 0;
    walk->failed |= cluster % walk->cluster_bytes != 0;
    return walk->failed ? 0 : cluster;
}

static bool is_free(struct walk *walk, uint64_t file_offset)
{
    uint64_t cluster = file_offset / walk->cluster_bytes;
    uint64_t per_block = walk->cluster_bytes / REFCOUNT_BYTES;
    uint64_t blocks = number_at(walk, QCOW2_REFCOUNT_CLUSTERS_AT, 4) * walk->cluster_bytes / 8;
    if (cluster / per_block >= blocks)
        return true;

    uint64_t table = cluster_at(walk, QCOW2_REFCOUNTS_AT);
    uint64_t block = cluster_at(walk, table + (cluster / per_block * 8));
    return block == 0 ||
           number_at(walk, block + (cluster % per_block * REFCOUNT_BYTES), REFCOUNT_BYTES) == 0;
}

/* Whether the sector at `inside` of a cluster is read, rather than zeros or the base image. */
static bool has_data(struct walk *walk, uint64_t l2_entry, uint64_t inside)
{
    if (walk->entry_bytes == 8)
        return !(number_at(walk, l2_entry, 8) & QCOW2_ENTRY_ZERO);

    uint64_t allocated = number_at(walk, l2_entry + 8, 8), part = walk->cluster_bytes / SUBCLUSTERS;
    for (uint64_t i = inside / part; i * part < inside + SECTOR_BYTES; i++)
        if (allocated >> i & 1)
            return true;
    return false;
}

static void visit_cluster(struct walk *walk, uint64_t l2_entry, uint64_t guest_offset)
{
    uint64_t cluster = cluster_at(walk, l2_entry);
    if (cluster == 0 || cluster > walk->sectors[walk->count - 1].file_offset)
        return;

    for (struct sector *sector = walk->sectors; sector < walk->sectors + walk->count &&
                                                sector->file_offset < cluster + walk->cluster_bytes;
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

static void walk_tables(struct walk *walk, uint64_t l1, uint64_t l1_count)
{
    uint64_t entries = walk->cluster_bytes / walk->entry_bytes;
    /* Each L2 table has a cluster of its own, which bounds the work for a crafted file. */
    uint64_t tables_left = walk->file->size_bytes / walk->cluster_bytes;

    for (uint64_t i = 0; i < l1_count && !walk->failed; i++) {
        uint64_t l2 = cluster_at(walk, l1 + (i * 8));
        if (l2 == 0)
            continue;

        walk->failed |= tables_left-- == 0;
        for (uint64_t j = 0; j < entries && !walk->failed; j++)
            visit_cluster(walk, l2 + (j * walk->entry_bytes),
                          ((i * entries) + j) * walk->cluster_bytes);
    }
}

static void walk_snapshots(struct walk *walk, const char *tag)
{
    uint64_t entry = number_at(walk, SNAPSHOTS_AT, 8);
    uint64_t left = number_at(walk, QCOW2_SNAPSHOT_COUNT_AT, 4);

    for (walk->failed |= left > SNAPSHOTS_MAX; left > 0 && !walk->failed; left--) {
        uint64_t name_size = number_at(walk, entry + NAME_SIZE_AT, 2);
        uint64_t name = entry + EXTRA_AT + number_at(walk, entry + EXTRA_SIZE_AT, 4) +
                        number_at(walk, entry + ID_SIZE_AT, 2);
        memset(walk->tag, 0, SECTOR_TAG);
        for (uint64_t i = 0; i < ppn_min(name_size, SECTOR_TAG - 1); i++)
            walk->tag[i] = (char)number_at(walk, name + i, 1);

        walk->owner = !tag[0] || !strcmp(tag, walk->tag) ? SECTOR_SNAPSHOT : SECTOR_OTHER_SNAPSHOT;
        walk_tables(walk, cluster_at(walk, entry), number_at(walk, entry + L1_COUNT_AT, 4));
        entry = (name + name_size + 7) / 8 * 8;
    }
}

static bool read_header(struct walk *walk)
{
    uint64_t bits = number_at(walk, QCOW2_CLUSTER_BITS_AT, 4);
    uint64_t features = number_at(walk, QCOW2_FEATURES_AT, 8);

    /* The refcounts of a file that is marked dirty or corrupt prove nothing. */
    if (memcmp(walk->cache, QCOW2_MAGIC, 4) != 0 || number_at(walk, QCOW2_VERSION_AT, 4) != 3 ||
        number_at(walk, REFCOUNT_ORDER_AT, 4) != REFCOUNT_ORDER || bits < SECTOR_BITS ||
        bits > QCOW2_CLUSTER_BITS_MAX ||
        (features & ~(uint64_t)(QCOW2_COMPRESSION | QCOW2_EXTENDED_L2)) != 0)
        return false;

    walk->cluster_bytes = UINT64_C(1) << bits;
    walk->entry_bytes = features & QCOW2_EXTENDED_L2 ? 16 : 8;
    return true;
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

    walk_tables(&walk, cluster_at(&walk, QCOW2_L1_AT), number_at(&walk, QCOW2_L1_COUNT_AT, 4));
    walk_snapshots(&walk, tag);
    return !walk.failed;
}
