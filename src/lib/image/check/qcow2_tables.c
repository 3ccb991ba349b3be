// SPDX-License-Identifier: ISC
/* Reads tables, validates their entries, and collects the findings. */

#include "lib/base/slice.h"
#include "lib/image/check/qcow2_pass.h"

static bool contains(const struct qcow2_findings *findings, struct qcow2_finding finding)
{
    for (uint32_t i = 0; i < findings->count; i++)
        if (findings->all[i].verdict == finding.verdict &&
            findings->all[i].offset == finding.offset)
            return true;
    return false;
}

static uint64_t filter_bit(const struct qcow2_filter *filter, struct qcow2_finding finding)
{
    const uint64_t golden_ratio = UINT64_C(0x9e3779b97f4a7c15);
    uint64_t hash = (finding.offset + finding.verdict + (filter->salt << 48)) * golden_ratio;

    return ((hash ^ hash >> 32) * golden_ratio >> 32) % (8 * sizeof(filter->bits));
}

static bool filter_has(const struct qcow2_filter *filter, struct qcow2_finding finding)
{
    uint64_t bit = filter_bit(filter, finding);
    return (filter->bits[bit / 8] & 1U << bit % 8) != 0;
}

static void filter_add(struct qcow2_filter *filter, struct qcow2_finding finding)
{
    uint64_t bit = filter_bit(filter, finding);
    filter->bits[bit / 8] |= (uint8_t)(1U << bit % 8);
}

void qcow2_report(struct qcow2_pass *pass, enum qcow2_verdict verdict, uint64_t offset)
{
    struct qcow2_finding finding = {verdict, offset};

    pass->snapshot_damaged |= pass->in_snapshot;
    if (pass->in_snapshot || (pass->suspects && !contains(pass->suspects, finding)) ||
        (pass->earlier && !filter_has(pass->earlier, finding)))
        return;

    if (pass->seen)
        filter_add(pass->seen, finding);
    if (pass->found.count < QCOW2_FINDINGS_MAX && !contains(&pass->found, finding))
        pass->found.all[pass->found.count++] = finding;
}

bool qcow2_give_up(struct qcow2_pass *pass, enum qcow2_verdict verdict, uint64_t offset)
{
    qcow2_report(pass, verdict, offset);
    pass->fatal = (struct qcow2_finding){verdict, offset};
    return false;
}

static bool read_quietly(const struct qcow2_pass *pass, uint64_t offset, uint8_t *bytes,
                         uint64_t size)
{
    for (uint64_t done = 0; done < size; done += QCOW2_READ_MAX) {
        size_t part = size - done < QCOW2_READ_MAX ? (size_t)(size - done) : QCOW2_READ_MAX;
        if (!pass->file->read(pass->file->context, offset + done, bytes + done, part))
            return false;
    }
    return true;
}

bool qcow2_read(struct qcow2_pass *pass, uint64_t offset, uint8_t *bytes, uint64_t size)
{
    bool readable = read_quietly(pass, offset, bytes, size);
    if (!readable)
        qcow2_report(pass, QCOW2_UNREADABLE, offset);
    return readable;
}

struct qcow2_cluster *qcow2_cluster_at(const struct qcow2_pass *pass, uint64_t offset)
{
    uint64_t number = offset >> pass->header.cluster_bits;
    if (number == 0 || number >= pass->cluster_count ||
        number << pass->header.cluster_bits != offset)
        return NULL;
    return &pass->clusters[number];
}

void qcow2_walk(struct qcow2_pass *pass, struct qcow2_table table, qcow2_visit_fn *visit)
{
    uint64_t per_cluster = pass->header.cluster_bytes / QCOW2_ENTRY_BYTES;

    for (uint64_t first = 0; first < table.count; first += per_cluster) {
        uint64_t count = table.count - first < per_cluster ? table.count - first : per_cluster;
        uint64_t at = table.offset + first * QCOW2_ENTRY_BYTES;
        if (!qcow2_read(pass, at, pass->outer, count * QCOW2_ENTRY_BYTES))
            continue;

        for (uint64_t i = 0; i < count; i++) {
            struct ppn_slice bytes =
                ppn_slice(pass->outer + i * QCOW2_ENTRY_BYTES, QCOW2_ENTRY_BYTES);
            visit(pass, (struct qcow2_entry){at + i * QCOW2_ENTRY_BYTES, first + i,
                                             qcow2_load_entry(bytes)});
        }
    }
}

static struct qcow2_raw_entry l2_entry(const struct qcow2_pass *pass, uint64_t index)
{
    size_t size = pass->header.l2_entry_bytes;
    return qcow2_load_entry(ppn_slice(pass->inner + index * size, size));
}

void qcow2_walk_l2(struct qcow2_pass *pass, struct qcow2_entry l1, qcow2_visit_fn *visit)
{
    uint64_t offset = qcow2_target(l1.raw.value), count = pass->header.l2_entries;
    if (!qcow2_read(pass, offset, pass->inner, pass->header.cluster_bytes))
        return;

    for (uint64_t i = 0; i < count; i++) {
        struct qcow2_entry entry = {offset + i * pass->header.l2_entry_bytes, l1.index * count + i,
                                    l2_entry(pass, i)};
        if (entry.raw.value != 0 || entry.raw.subclusters != 0)
            visit(pass, entry);
    }
}

uint64_t qcow2_data_offset(const struct qcow2_pass *pass, struct qcow2_mapping mapping)
{
    return mapping.compressed ? mapping.offset & ~(pass->header.cluster_bytes - 1)
                              : mapping.strict_offset;
}

bool qcow2_mapping_valid(const struct qcow2_pass *pass, struct qcow2_mapping mapping)
{
    uint64_t offset = qcow2_data_offset(pass, mapping);

    if (mapping.compressed)
        return !mapping.copied && mapping.allocated == 0 && mapping.zeroed == 0 &&
               qcow2_cluster_at(pass, offset);
    if (offset == 0)
        return !mapping.copied && mapping.allocated == 0;
    return (mapping.allocated & mapping.zeroed) == 0 && qcow2_cluster_at(pass, offset);
}

struct qcow2_census qcow2_census(struct qcow2_pass *pass, uint64_t offset)
{
    struct qcow2_census census = {0};
    if (!read_quietly(pass, offset, pass->inner, pass->header.cluster_bytes))
        return (struct qcow2_census){.invalid = UINT32_MAX};

    for (uint64_t i = 0; i < pass->header.l2_entries; i++) {
        struct qcow2_raw_entry entry = l2_entry(pass, i);
        struct qcow2_mapping mapping = qcow2_decode_mapping(&pass->header, entry);
        if (!qcow2_mapping_valid(pass, mapping)) {
            census.invalid++;
            continue;
        }

        const struct qcow2_cluster *data = qcow2_cluster_at(pass, qcow2_data_offset(pass, mapping));
        census.valid += entry.value != 0;
        if (data && mapping.copied) {
            census.exclusive++;
            census.leaked += data->use == USE_LEAKED;
        }
    }
    return census;
}
