// SPDX-License-Identifier: ISC
/* Removes the invalid entries that `qemu-img check -r all` would leave in place. */

#include "lib/image/check/qcow2_pass.h"
#include "lib/image/image_qcow2_encode.h"

/* One damaged 4 KiB sector of an L2 table has this many entries. A cluster with more invalid ones,
 * or with several and no valid one, is probably something else, and must not be edited. */
enum { SECTOR_ENTRIES = QCOW2_SECTOR_BYTES / QCOW2_ENTRY_BYTES };

static void store(const struct qcow2_pass *pass, uint64_t offset, uint64_t value)
{
    pass->file->write(pass->file->context, offset, value);
}

static void count_lost(struct qcow2_pass *pass, uint64_t index, uint64_t span)
{
    if (index > pass->header.disk_bytes / span)
        return;

    uint64_t rest = pass->header.disk_bytes - index * span;
    pass->lost_bytes += rest < span ? rest : span;
}

static bool is_lost_table(struct qcow2_pass *pass, uint64_t offset)
{
    struct qcow2_census census = qcow2_census(pass, offset);
    return census.invalid == 0 && census.valid > 0;
}

/* When a bit flips in an entry, the cluster that it pointed to loses a reference. Returns the
 * original entry if exactly one flip leads to such a cluster, and otherwise 0. */
static uint64_t undo_flip(struct qcow2_pass *pass, uint64_t value, enum qcow2_use use)
{
    uint64_t original = 0;

    for (uint64_t bit = 1; bit != 0; bit <<= 1) {
        uint64_t offset = qcow2_target(value ^ bit);
        if (offset == qcow2_target(value)) /* this bit is a flag, not part of the offset */
            continue;

        const struct qcow2_cluster *cluster = qcow2_cluster_at(pass, offset);
        if (!cluster || !cluster->overcounted ||
            (cluster->use != USE_LEAKED && cluster->use != use) ||
            (use == USE_L2 && !is_lost_table(pass, offset)))
            continue;

        if (original != 0)
            return 0;
        original = value ^ bit;
    }
    return original;
}

static bool leads_to_table(struct qcow2_pass *pass, uint64_t value)
{
    const struct qcow2_cluster *cluster = qcow2_cluster_at(pass, qcow2_target(value));
    if (!cluster || cluster->use == USE_METADATA)
        return false;

    struct qcow2_census census = qcow2_census(pass, qcow2_target(value));
    return census.invalid <= census.valid ||
           census.invalid <= (census.valid > 0 ? SECTOR_ENTRIES : 1);
}

/* Erases the unreadable sectors of an L2 table, so that only their entries are lost. A table that a
 * snapshot shares is left alone, because nothing would report the gap in that snapshot. */
static void erase_bad_sectors(struct qcow2_pass *pass, struct qcow2_entry l1)
{
    const struct qcow2_file *file = pass->file;
    uint64_t start = qcow2_target(l1.raw.value),
             sectors = pass->header.cluster_bytes / QCOW2_SECTOR_BYTES;
    const struct qcow2_cluster *table = qcow2_cluster_at(pass, start);
    if (!table || table->use != USE_L2 || table->contested || table->references != 1 ||
        qcow2_read(pass, start, pass->inner, pass->header.cluster_bytes))
        return;

    for (uint64_t i = 0; i < sectors; i++) {
        uint64_t offset = start + i * QCOW2_SECTOR_BYTES;
        if (!qcow2_read(pass, offset, pass->inner, QCOW2_SECTOR_BYTES) &&
            file->erase(file->context, offset))
            count_lost(pass, l1.index * sectors + i,
                       pass->header.l2_entries / sectors * pass->header.cluster_bytes);
    }
}

static void salvage_l1_entry(struct qcow2_pass *pass, struct qcow2_entry entry)
{
    erase_bad_sectors(pass, entry);
    if (entry.raw.value == 0 || leads_to_table(pass, entry.raw.value))
        return;

    uint64_t original = undo_flip(pass, entry.raw.value, USE_L2);
    store(pass, entry.at, original);
    if (original == 0)
        count_lost(pass, entry.index, pass->header.l2_entries * pass->header.cluster_bytes);
}

/* Dropping a refcount block loses nothing, because qemu-img computes the counts again. */
static void salvage_refcount_entry(struct qcow2_pass *pass, struct qcow2_entry entry)
{
    const struct qcow2_cluster *block = qcow2_cluster_at(pass, entry.raw.value);

    if (entry.raw.value != 0 &&
        (!block || block->contested ||
         !qcow2_read(pass, entry.raw.value, pass->inner, pass->header.cluster_bytes)))
        store(pass, entry.at, 0);
}

static void salvage_l2_entry(struct qcow2_pass *pass, struct qcow2_entry entry)
{
    struct qcow2_mapping mapping = qcow2_decode_mapping(&pass->header, entry.raw);
    const struct qcow2_cluster *data = qcow2_cluster_at(pass, qcow2_data_offset(pass, mapping));
    if (qcow2_mapping_valid(pass, mapping) && (!data || data->use == USE_DATA))
        return;

    /* A subcluster that is marked as both allocated and zeroed keeps its data. */
    mapping.zeroed &= ~mapping.allocated;
    entry.raw.subclusters = qcow2_encode_subclusters(mapping.allocated, mapping.zeroed);
    if (!qcow2_mapping_valid(pass, mapping) || !data || data->contested)
        entry.raw.value = undo_flip(pass, entry.raw.value, USE_DATA);
    if (entry.raw.value == 0) {
        entry.raw.subclusters = 0;
        count_lost(pass, entry.index, pass->header.cluster_bytes);
    }

    store(pass, entry.at, entry.raw.value);
    if (pass->header.features.extended_l2)
        store(pass, entry.at + QCOW2_ENTRY_BYTES, entry.raw.subclusters);
}

static void salvage_l2(struct qcow2_pass *pass, struct qcow2_entry entry)
{
    const struct qcow2_cluster *table = qcow2_cluster_at(pass, qcow2_target(entry.raw.value));

    if (table && table->use == USE_L2)
        qcow2_walk_l2(pass, entry, salvage_l2_entry);
}

/* Clears the corrupt flag, and drops the bitmaps because they do not record what a salvage changes.
 * QEMU writes the bitmaps extension last, so replacing it with an end marker removes nothing
 * else. */
static void salvage_header(const struct qcow2_pass *pass)
{
    struct qcow2_features features = pass->header.features;
    features.corrupt = false;

    if (pass->header.has_autoclear)
        store(pass, qcow2_field_offset(QCOW2_FIELD_AUTOCLEAR), 0);
    if (pass->bitmaps_extension_at != 0)
        store(pass, pass->bitmaps_extension_at, 0);
    if (pass->header.features.corrupt)
        store(pass, qcow2_field_offset(QCOW2_FIELD_FEATURES), qcow2_encode_features(features));
}

/* Returns the finding that prevents a salvage, if there is one. Without the header, the L1 table or
 * the refcount table, a salvage would only discard data. */
static struct qcow2_finding obstacle(const struct qcow2_pass *pass)
{
    for (uint32_t i = 0; i < pass->found.count; i++) {
        struct qcow2_finding finding = pass->found.all[i];
        bool top = finding.offset == pass->header.l1.offset ||
                   finding.offset == pass->header.refcounts.offset;
        if (finding.verdict == QCOW2_BAD_HEADER || (finding.verdict == QCOW2_UNREADABLE && top))
            return finding;
    }
    return pass->fatal;
}

static bool is_metadata(struct qcow2_cluster cluster)
{
    return cluster.use == USE_METADATA || cluster.use == USE_REFCOUNTS || cluster.use == USE_L2;
}

static bool is_leaked(struct qcow2_cluster cluster)
{
    return cluster.use == USE_LEAKED;
}

static uint64_t bytes_of(const struct qcow2_pass *pass, bool (*matches)(struct qcow2_cluster))
{
    uint64_t count = 0;

    for (uint64_t number = 0; number < pass->cluster_count; number++)
        count += matches(pass->clusters[number]);
    return count << pass->header.cluster_bits;
}

/* Saves the matching clusters. There must also be space for `later_bytes`, so that a shortage is
 * normally found before the first write. */
static bool keep(const struct qcow2_pass *pass, bool (*matches)(struct qcow2_cluster),
                 uint64_t later_bytes)
{
    const struct qcow2_file *file = pass->file;
    if (!file->has_space(file->context, bytes_of(pass, matches) + later_bytes))
        return false;

    for (uint64_t number = 0; number < pass->cluster_count; number++)
        if (matches(pass->clusters[number]))
            file->keep(file->context, number << pass->header.cluster_bits,
                       pass->header.cluster_bytes);
    return true;
}

static struct qcow2_finding keep_leaks(const struct qcow2_file *file, uint64_t *lost_bytes)
{
    struct qcow2_pass pass = {.file = file};
    if (!qcow2_pass_run(&pass))
        return pass.fatal;

    /* A blank L1 table has no entry to clear, so only the leaks show how much is lost. */
    for (uint32_t i = 0; i < pass.found.count; i++)
        if (pass.found.all[i].verdict == QCOW2_LOST_TABLE && *lost_bytes == 0)
            *lost_bytes = bytes_of(&pass, is_leaked);

    return (struct qcow2_finding){keep(&pass, is_leaked, 0) ? QCOW2_SOUND : QCOW2_NO_SPACE, 0};
}

struct qcow2_finding qcow2_salvage(const struct qcow2_file *file, uint64_t *lost_bytes)
{
    enum { L1, REFCOUNTS, L2, STAGES };
    *lost_bytes = 0;

    /* Each stage needs a new pass, because the previous stage has changed how the clusters are
     * used. */
    for (int stage = L1; stage < STAGES; stage++) {
        struct qcow2_pass pass = {.file = file};
        if (!qcow2_pass_run(&pass) || obstacle(&pass).verdict != QCOW2_SOUND)
            return obstacle(&pass);
        if (stage == L1 && !keep(&pass, is_metadata, bytes_of(&pass, is_leaked)))
            return (struct qcow2_finding){QCOW2_NO_SPACE, 0};

        salvage_header(&pass);
        if (stage == REFCOUNTS)
            qcow2_walk(&pass, pass.header.refcounts, salvage_refcount_entry);
        else
            qcow2_walk(&pass, pass.header.l1, stage == L1 ? salvage_l1_entry : salvage_l2);
        *lost_bytes += pass.lost_bytes;
    }
    return keep_leaks(file, lost_bytes);
}
