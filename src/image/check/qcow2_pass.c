// SPDX-License-Identifier: ISC
#include "image/check/qcow2_pass.h"

#include "base/slice.h"

enum {
    SECTOR_ENTRIES = 512 / QCOW2_ENTRY_BYTES,
    SNAPSHOT_HEADER = 40,
    SNAPSHOT_EXTRA_MAX = 1024,
    BITMAP_HEADER = 24,
    BITMAP_ALL_ONES = 1, /* an entry of a bitmap's table that needs no cluster */
    LEAKS_READ_MAX = 256 /* in the search for a lost table, which QEMU allocates before its data */
};

/* ---- references ---- */

/* Only L2 tables and data may be shared, between the current state and snapshots. */
static bool claim(struct qcow2_pass *pass, uint64_t offset, enum qcow2_use use, uint32_t references)
{
    struct qcow2_cluster *cluster = qcow2_cluster_at(pass, offset);
    if (!cluster)
        return false;

    if (cluster->use != USE_NONE && (cluster->use != use || (use != USE_L2 && use != USE_DATA))) {
        cluster->contested = true;
        return false;
    }

    references += cluster->references;
    if (references > QCOW2_REFERENCES_MAX)
        references = QCOW2_REFERENCES_MAX;
    cluster->references = references & QCOW2_REFERENCES_MAX;
    cluster->use = use & 7U;
    return true;
}

static bool claim_range(struct qcow2_pass *pass, uint64_t offset, uint64_t bytes)
{
    if (bytes > pass->cluster_count * pass->cluster_bytes)
        return false;

    for (uint64_t done = 0; done < bytes; done += pass->cluster_bytes)
        if (!claim(pass, offset + done, USE_METADATA, 1))
            return false;
    return true;
}

static bool claim_table(struct qcow2_pass *pass, struct qcow2_table table)
{
    return claim_range(pass, table.offset, table.count * QCOW2_ENTRY_BYTES);
}

static void claim_refcount_block(struct qcow2_pass *pass, struct qcow2_entry entry)
{
    if (entry.value != 0 && !claim(pass, entry.value, USE_REFCOUNTS, 1))
        qcow2_report(pass, QCOW2_BAD_REFCOUNTS, entry.at);
}

static void claim_l2(struct qcow2_pass *pass, struct qcow2_entry entry)
{
    if (entry.value != 0 && !claim(pass, qcow2_target(entry.value), USE_L2, 1))
        qcow2_report(pass, QCOW2_BAD_L1, entry.at);
}

/* Data has one reference for each L1 table that leads to it. */
static void claim_data(struct qcow2_pass *pass, struct qcow2_entry entry)
{
    uint32_t references = pass->clusters[entry.at >> pass->cluster_bits].references;
    uint64_t offset = qcow2_data_offset(pass, entry.value);

    if (!qcow2_l2_entry_valid(pass, entry) ||
        (offset != 0 && !claim(pass, offset, USE_DATA, references)))
        qcow2_report(pass, QCOW2_BAD_L2, entry.at);
    else if (offset != 0 && entry.index > (pass->disk_bytes - 1) >> pass->cluster_bits)
        qcow2_report(pass, QCOW2_BAD_HEADER, QCOW2_SIZE_AT);
}

static void visit_l2(struct qcow2_pass *pass, struct qcow2_entry entry)
{
    struct qcow2_cluster *table = qcow2_cluster_at(pass, qcow2_target(entry.value));
    if (!table || table->use != USE_L2 || table->visited)
        return;

    table->visited = true;
    qcow2_walk_l2(pass, entry, claim_data);
}

/* ---- snapshots and bitmaps ---- */

/* The entries of both lists start with the offset and the length of a table. */
static struct qcow2_table table_of(const uint8_t *header)
{
    return (struct qcow2_table){ppn_read_u64(header), ppn_read_u32(header + 8)};
}

static uint64_t read_u16(const uint8_t *bytes)
{
    return (uint64_t)bytes[0] << 8 | bytes[1];
}

static uint64_t padded(uint64_t bytes)
{
    return (bytes + 7) / 8 * 8;
}

static bool claim_snapshots(struct qcow2_pass *pass)
{
    uint64_t start = pass->snapshots.offset, size = 0;
    uint8_t header[SNAPSHOT_HEADER];

    for (uint64_t i = 0; i < pass->snapshots.count; i++) {
        if (!qcow2_cluster_at(pass, start) ||
            !qcow2_read(pass, start + size, header, sizeof(header)))
            return false;

        uint32_t extra = ppn_read_u32(header + 36);
        if (extra > SNAPSHOT_EXTRA_MAX)
            return false;
        size += padded(sizeof(header) + extra + read_u16(header + 12) + read_u16(header + 14));

        pass->in_snapshot = true;
        if (claim_table(pass, table_of(header)))
            qcow2_walk(pass, table_of(header), claim_l2);
        else
            pass->snapshot_damaged = true;
        pass->in_snapshot = false;
    }
    return claim_range(pass, start, size);
}

/* The tables that the current state has not visited belong only to snapshots. */
static void visit_snapshots(struct qcow2_pass *pass)
{
    pass->in_snapshot = true;
    for (uint64_t number = 1; number < pass->cluster_count; number++)
        visit_l2(pass, (struct qcow2_entry){.value = number << pass->cluster_bits});
    pass->in_snapshot = false;
}

static void claim_bitmap_data(struct qcow2_pass *pass, struct qcow2_entry entry)
{
    if (entry.value > BITMAP_ALL_ONES && !claim(pass, entry.value, USE_METADATA, 1))
        qcow2_report(pass, QCOW2_BAD_BITMAPS, entry.at);
}

static bool claim_bitmaps(struct qcow2_pass *pass)
{
    uint64_t size = 0;
    uint8_t header[BITMAP_HEADER];
    if (!claim_range(pass, pass->bitmaps.offset, pass->bitmaps_bytes))
        return false;

    for (uint64_t i = 0; i < pass->bitmaps.count; i++) {
        if (size >= pass->bitmaps_bytes ||
            !qcow2_read(pass, pass->bitmaps.offset + size, header, sizeof(header)) ||
            !claim_table(pass, table_of(header)))
            return false;

        qcow2_walk(pass, table_of(header), claim_bitmap_data);
        size += padded(sizeof(header) + read_u16(header + 18) + ppn_read_u32(header + 20));
    }
    return size == pass->bitmaps_bytes;
}

/* ---- reference counts ---- */

static uint64_t stored_refcount(const struct qcow2_pass *pass, uint64_t index)
{
    uint32_t bits = pass->refcount_bits;
    const uint8_t *bytes = pass->inner + index * bits / 8;
    if (bits < 8)
        return (uint64_t)bytes[0] >> (index * bits % 8) & ((1U << bits) - 1);

    uint64_t count = 0;
    for (uint32_t i = 0; i < bits / 8; i++)
        count = count << 8 | bytes[i];
    return count;
}

static void compare_refcounts(struct qcow2_pass *pass, struct qcow2_entry entry)
{
    uint64_t per_block = pass->cluster_bytes * 8 / pass->refcount_bits;
    uint64_t first = entry.index * per_block;
    if (first >= pass->cluster_count)
        return;

    bool stored = qcow2_cluster_at(pass, entry.value) &&
                  qcow2_read(pass, entry.value, pass->inner, pass->cluster_bytes);
    for (uint64_t i = 0; i < per_block && first + i < pass->cluster_count; i++) {
        struct qcow2_cluster *cluster = &pass->clusters[first + i];
        uint64_t count = stored ? stored_refcount(pass, i) : 0;

        cluster->overcounted = count > cluster->references;
        if (count < cluster->references)
            qcow2_report(pass, QCOW2_BAD_REFCOUNTS, (first + i) << pass->cluster_bits);
        else if (count > 0 && cluster->use == USE_NONE)
            cluster->use = USE_LEAKED;
    }
}

/* ---- damage that leaves only leaks ---- */

static void find_blank_sector(struct qcow2_pass *pass, struct qcow2_entry entry)
{
    uint64_t position = entry.index % SECTOR_ENTRIES + 1;

    pass->blank_run = entry.value == 0 ? pass->blank_run + 1 : 0;
    if (position == SECTOR_ENTRIES || entry.index + 1 == pass->l1.count)
        pass->has_blank_sector |= pass->blank_run >= position;
}

/* QEMU links an L2 table before it puts data into it, so a crash leaks no table that has data. */
static void find_lost_table(struct qcow2_pass *pass)
{
    uint32_t reads = 0;
    qcow2_walk(pass, pass->l1, find_blank_sector);
    if (!pass->has_blank_sector || pass->snapshot_damaged)
        return;

    for (uint64_t number = 1; number < pass->cluster_count && reads < LEAKS_READ_MAX; number++) {
        if (pass->clusters[number].use != USE_LEAKED)
            continue;

        struct qcow2_census census = qcow2_census(pass, number << pass->cluster_bits);
        reads++;
        if (census.invalid == 0 && census.leaked > 0 && census.leaked == census.exclusive) {
            qcow2_report(pass, QCOW2_LOST_TABLE, number << pass->cluster_bits);
            return;
        }
    }
}

/* ---- the pass ---- */

static bool allocate(struct qcow2_pass *pass)
{
    const struct qcow2_file *file = pass->file;
    pass->cluster_count =
        (file->size(file->context) + pass->cluster_bytes - 1) >> pass->cluster_bits;
    if (pass->cluster_count > QCOW2_CLUSTERS_MAX)
        return false;

    size_t map_size = pass->cluster_count * sizeof(*pass->clusters);
    pass->clusters = file->memory(file->context, map_size + 2 * pass->cluster_bytes);
    if (!pass->clusters)
        return false;

    pass->outer = (uint8_t *)pass->clusters + map_size;
    pass->inner = pass->outer + pass->cluster_bytes;
    pass->clusters[0] = (struct qcow2_cluster){.use = USE_METADATA, .references = 1};
    return true;
}

bool qcow2_pass_run(struct qcow2_pass *pass)
{
    if (!qcow2_pass_header(pass))
        return false;
    if (!allocate(pass))
        return qcow2_give_up(pass, QCOW2_UNDECIDED, 0);
    if (!claim_table(pass, pass->l1) || !claim_table(pass, pass->refcounts))
        return qcow2_give_up(pass, QCOW2_BAD_HEADER, QCOW2_L1_AT);

    /* All L1 tables come first, so that a shared L2 table is read only once. */
    qcow2_walk(pass, pass->refcounts, claim_refcount_block);
    qcow2_walk(pass, pass->l1, claim_l2);
    if (!claim_snapshots(pass))
        return qcow2_give_up(pass, QCOW2_BAD_SNAPSHOT_LIST, pass->snapshots.offset);

    qcow2_walk(pass, pass->l1, visit_l2);
    if (!claim_bitmaps(pass))
        qcow2_report(pass, QCOW2_BAD_BITMAPS, pass->bitmaps.offset);
    visit_snapshots(pass);

    /* The counts come last, because QEMU raises a count before it writes the reference. */
    if (!(pass->features & QCOW2_DIRTY))
        qcow2_walk(pass, pass->refcounts, compare_refcounts);
    find_lost_table(pass);
    return true;
}
