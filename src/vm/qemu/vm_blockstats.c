// SPDX-License-Identifier: ISC
#include "vm/qemu/vm_blockstats.h"

#include "lib/base/json.h"
#include "lib/base/number.h"

static uint64_t sum(const json_t *stats, const char *first, const char *second)
{
    return ppn_json_count(stats, first) + ppn_json_count(stats, second);
}

static void add(struct vm_disk_totals *totals, const json_t *stats)
{
    uint64_t transfers = sum(stats, "rd_operations", "wr_operations");

    totals->known = true;
    totals->read_bytes += ppn_json_count(stats, "rd_bytes");
    totals->written_bytes += ppn_json_count(stats, "wr_bytes");
    totals->failed_reads += ppn_json_count(stats, "failed_rd_operations");
    totals->requests += transfers + ppn_json_count(stats, "flush_operations");
    totals->duration_ns += sum(stats, "rd_total_time_ns", "wr_total_time_ns") +
                           ppn_json_count(stats, "flush_total_time_ns");
    totals->reads += ppn_json_count(stats, "rd_operations");
    totals->read_duration_ns += ppn_json_count(stats, "rd_total_time_ns");
    /* QEMU merges adjacent requests before it applies a limit. */
    totals->operations += ppn_minus(transfers, sum(stats, "rd_merged", "wr_merged"));
}

struct vm_disk_totals vm_blockstats_sum(const json_t *reply, bool (*wanted)(const char *node))
{
    struct vm_disk_totals totals = {};

    for (size_t i = 0; i < json_array_size(reply); i++) {
        const json_t *drive = json_array_get(reply, i), *stats = json_object_get(drive, "stats");
        if (json_is_integer(json_object_get(stats, "rd_bytes")) &&
            (wanted == nullptr || wanted(ppn_json_text(drive, "node-name"))))
            add(&totals, stats);
    }
    return totals;
}
