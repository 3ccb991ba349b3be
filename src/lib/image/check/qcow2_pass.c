// SPDX-License-Identifier: ISC
#include "lib/image/check/qcow2_pass.h"

enum {
    SECTOR_ENTRIES = 512 / QCOW2_ENTRY_BYTES,
    SNAPSHOT_EXTRA_MAX = 1024,
    LEAKS_READ_MAX = 256 /* enough to find a lost table, because it precedes its data */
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
    if (bytes > pass->cluster_count * pass->header.cluster_bytes)
        return false;

    for (uint64_t done = 0; done < bytes; done += pass->header.cluster_bytes)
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
    if (entry.raw.value != 0 && !claim(pass, entry.raw.value, USE_REFCOUNTS, 1))
        qcow2_report(pass, QCOW2_BAD_REFCOUNTS, entry.at);
}

static void claim_l2(struct qcow2_pass *pass, struct qcow2_entry entry)
{
    if (entry.raw.value != 0 && !claim(pass, qcow2_target(entry.raw.value), USE_L2, 1))
        qcow2_report(pass, QCOW2_BAD_L1, entry.at);
}

/* Data has one reference for each L1 table that leads to it. */
static void claim_data(struct qcow2_pass *pass, struct qcow2_entry entry)
{
    uint32_t references = pass->clusters[entry.at >> pass->header.cluster_bits].references;
    struct qcow2_mapping mapping = qcow2_decode_mapping(&pass->header, entry.raw);
    uint64_t offset = qcow2_data_offset(pass, mapping);

    if (!qcow2_mapping_valid(pass, mapping) ||
        (offset != 0 && !claim(pass, offset, USE_DATA, references)))
        qcow2_report(pass, QCOW2_BAD_L2, entry.at);
    else if (offset != 0 &&
             entry.index > (pass->header.disk_bytes - 1) >> pass->header.cluster_bits)
        qcow2_report(pass, QCOW2_BAD_HEADER, qcow2_field_offset(QCOW2_FIELD_DISK_BYTES));
}

static void visit_l2(struct qcow2_pass *pass, struct qcow2_entry entry)
{
    struct qcow2_cluster *table = qcow2_cluster_at(pass, qcow2_target(entry.raw.value));
    if (!table || table->use != USE_L2 || table->visited)
        return;

    table->visited = true;
    qcow2_walk_l2(pass, entry, claim_data);
}

/* ---- snapshots and bitmaps ---- */

static bool claim_snapshots(struct qcow2_pass *pass)
{
    uint64_t start = pass->header.snapshots.offset, at = start;
    uint8_t bytes[QCOW2_SNAPSHOT_MIN];

    for (uint64_t i = 0; i < pass->header.snapshots.count; i++) {
        if (!qcow2_cluster_at(pass, start) || !qcow2_read(pass, at, bytes, sizeof(bytes)))
            return false;

        struct qcow2_snapshot snapshot = qcow2_decode_snapshot(ppn_slice(bytes, sizeof(bytes)), at);
        if (snapshot.extra_bytes > SNAPSHOT_EXTRA_MAX)
            return false;
        at = snapshot.next_offset;

        pass->in_snapshot = true;
        if (claim_table(pass, snapshot.l1))
            qcow2_walk(pass, snapshot.l1, claim_l2);
        else
            pass->snapshot_damaged = true;
        pass->in_snapshot = false;
    }
    return claim_range(pass, start, at - start);
}

/* The tables that the current state has not visited belong only to snapshots. */
static void visit_snapshots(struct qcow2_pass *pass)
{
    pass->in_snapshot = true;
    for (uint64_t number = 1; number < pass->cluster_count; number++)
        visit_l2(pass, (struct qcow2_entry){.raw.value = number << pass->header.cluster_bits});
    pass->in_snapshot = false;
}

static void claim_bitmap_data(struct qcow2_pass *pass, struct qcow2_entry entry)
{
    uint64_t offset = qcow2_decode_bitmap_cluster(entry.raw.value).strict_offset;

    if (offset != 0 && !claim(pass, offset, USE_METADATA, 1))
        qcow2_report(pass, QCOW2_BAD_BITMAPS, entry.at);
}

static bool claim_bitmaps(struct qcow2_pass *pass)
{
    uint64_t at = pass->bitmaps.offset, end = at + pass->bitmaps_bytes;
    uint8_t bytes[QCOW2_BITMAP_BYTES];
    if (!claim_range(pass, at, pass->bitmaps_bytes))
        return false;

    for (uint64_t i = 0; i < pass->bitmaps.count; i++) {
        if (at >= end || !qcow2_read(pass, at, bytes, sizeof(bytes)))
            return false;

        struct qcow2_bitmap bitmap = qcow2_decode_bitmap(ppn_slice(bytes, sizeof(bytes)), at);
        if (!claim_table(pass, bitmap.table))
            return false;

        qcow2_walk(pass, bitmap.table, claim_bitmap_data);
        at = bitmap.next_offset;
    }
    return at == end;
}

/* ---- reference counts ---- */

static void compare_refcounts(struct qcow2_pass *pass, struct qcow2_entry entry)
{
    uint64_t per_block = pass->header.cluster_bytes * 8 / pass->header.refcount_bits;
    uint64_t first = entry.index * per_block;
    if (first >= pass->cluster_count)
        return;

    struct ppn_slice block = ppn_slice(pass->inner, pass->header.cluster_bytes);
    bool stored = qcow2_cluster_at(pass, entry.raw.value) &&
                  qcow2_read(pass, entry.raw.value, pass->inner, pass->header.cluster_bytes);
    for (uint64_t i = 0; i < per_block && first + i < pass->cluster_count; i++) {
        struct qcow2_cluster *cluster = &pass->clusters[first + i];
        uint64_t count = stored ? qcow2_decode_refcount(&pass->header, block, i) : 0;

        cluster->overcounted = count > cluster->references;
        if (count < cluster->references)
            qcow2_report(pass, QCOW2_BAD_REFCOUNTS, (first + i) << pass->header.cluster_bits);
        else if (count > 0 && cluster->use == USE_NONE)
            cluster->use = USE_LEAKED;
    }
}

/* ---- damage that leaves only leaks ---- */

static void find_blank_sector(struct qcow2_pass *pass, struct qcow2_entry entry)
{
    uint64_t position = entry.index % SECTOR_ENTRIES + 1;

    pass->blank_run = entry.raw.value == 0 ? pass->blank_run + 1 : 0;
    if (position == SECTOR_ENTRIES || entry.index + 1 == pass->header.l1.count)
        pass->has_blank_sector |= pass->blank_run >= position;
}

/* Searches the leaked clusters for an L2 table with data, which proves that the L1 table was
 * damaged. A crash cannot leak such a table, because QEMU links a table before it adds data. */
static void find_lost_table(struct qcow2_pass *pass)
{
    uint32_t reads = 0;
    qcow2_walk(pass, pass->header.l1, find_blank_sector);
    if (!pass->has_blank_sector || pass->snapshot_damaged)
        return;

    for (uint64_t number = 1; number < pass->cluster_count && reads < LEAKS_READ_MAX; number++) {
        if (pass->clusters[number].use != USE_LEAKED)
            continue;

        struct qcow2_census census = qcow2_census(pass, number << pass->header.cluster_bits);
        reads++;
        if (census.invalid == 0 && census.leaked > 0 && census.leaked == census.exclusive) {
            qcow2_report(pass, QCOW2_LOST_TABLE, number << pass->header.cluster_bits);
            return;
        }
    }
}

/* ---- the pass ---- */

static bool allocate(struct qcow2_pass *pass)
{
    const struct qcow2_file *file = pass->file;
    pass->cluster_count =
        (file->size(file->context) + pass->header.cluster_bytes - 1) >> pass->header.cluster_bits;
    if (pass->cluster_count > QCOW2_CLUSTERS_MAX)
        return false;

    size_t map_size = pass->cluster_count * sizeof(*pass->clusters);
    pass->clusters = file->memory(file->context, map_size + 2 * pass->header.cluster_bytes);
    if (!pass->clusters)
        return false;

    pass->outer = (uint8_t *)pass->clusters + map_size;
    pass->inner = pass->outer + pass->header.cluster_bytes;
    pass->clusters[0] = (struct qcow2_cluster){.use = USE_METADATA, .references = 1};
    return true;
}

bool qcow2_pass_run(struct qcow2_pass *pass)
{
    if (!qcow2_pass_header(pass))
        return false;
    if (!allocate(pass))
        return qcow2_give_up(pass, QCOW2_UNDECIDED, 0);
    if (!claim_table(pass, pass->header.l1) || !claim_table(pass, pass->header.refcounts))
        return qcow2_give_up(pass, QCOW2_BAD_HEADER, qcow2_field_offset(QCOW2_FIELD_L1));

    /* All L1 tables come first, so that a shared L2 table is read only once. */
    qcow2_walk(pass, pass->header.refcounts, claim_refcount_block);
    qcow2_walk(pass, pass->header.l1, claim_l2);
    if (!claim_snapshots(pass))
        return qcow2_give_up(pass, QCOW2_BAD_SNAPSHOT_LIST, pass->header.snapshots.offset);

    qcow2_walk(pass, pass->header.l1, visit_l2);
    if (!claim_bitmaps(pass))
        qcow2_report(pass, QCOW2_BAD_BITMAPS, pass->bitmaps.offset);
    visit_snapshots(pass);

    /* The counts come last, because QEMU raises a count before it writes the reference. */
    if (!pass->header.features.dirty)
        qcow2_walk(pass, pass->header.refcounts, compare_refcounts);
    find_lost_table(pass);
    return true;
}
