// SPDX-License-Identifier: ISC
#include "lib/model/disk_layout.h"

#include <inttypes.h>

#include "lib/base/number.h"

#define GIB (UINT64_C(1) << 30)

/* A disk can grow to CAPACITY_FACTOR times its size, or to CAPACITY_MIN, before it reaches the next one. */
#define CAPACITY_MIN (128 * GIB)
enum { SECTOR = 512, CAPACITY_FACTOR = 4 };

/* An image with data disks ends this far beyond a GiB boundary, so that it can be recognised
 * without its config. The number of sectors is odd, which never happens for a size given in KiB or
 * larger units. */
enum { MARK_BYTES = 1237 * SECTOR };

static uint64_t round_up(uint64_t bytes, uint64_t unit)
{
    return (bytes + unit - 1) / unit * unit;
}

static uint64_t end_of(struct ppn_disk_range disk)
{
    return disk.offset + disk.bytes;
}

struct ppn_disk_layout ppn_disks_layout(const struct ppn_demand *demand)
{
    struct ppn_disk_layout layout = {1, {{0, round_up(demand->disk_bytes, SECTOR)}}};

    for (uint32_t i = 0; i < PPN_DATA_DISKS_MAX && demand->data_disks[i] != 0; i++)
        layout.disks[layout.count++] = (struct ppn_disk_range){
            demand->data_disk_offsets[i], round_up(demand->data_disks[i], SECTOR)};
    return layout;
}

/* The status is not authenticated, so it is allowed only to hide disks or parts of them. */
struct ppn_disk_layout ppn_disks_layout_now(const struct ppn_vm_config *config,
                                            const struct ppn_vm_status *status)
{
    struct ppn_disk_layout layout = ppn_disks_layout(&config->demand);
    uint32_t count = 0;

    for (; count < layout.count && status->outdated_disks[count] != 0; count++)
        layout.disks[count].bytes =
            ppn_min(layout.disks[count].bytes, round_up(status->outdated_disks[count], SECTOR));
    if (count > 0)
        layout.count = count;
    return layout;
}

bool ppn_disks_equal(const struct ppn_demand *a, const struct ppn_demand *b)
{
    return ppn_disks_contain(a, b) && ppn_disks_contain(b, a);
}

bool ppn_disks_contain(const struct ppn_demand *now, const struct ppn_demand *then)
{
    struct ppn_disk_layout outer = ppn_disks_layout(now), inner = ppn_disks_layout(then);

    for (uint32_t i = 0; i < inner.count; i++)
        if (inner.disks[i].offset != outer.disks[i].offset ||
            inner.disks[i].bytes > outer.disks[i].bytes)
            return false;
    return true;
}

int ppn_disks_locate(const struct ppn_demand *demand, uint64_t offset, uint64_t *within)
{
    struct ppn_disk_layout layout = ppn_disks_layout(demand);
    uint32_t number = layout.count - 1;

    *within = offset;
    if (number == 0 || demand->encrypted)
        return -1;

    while (number > 0 && layout.disks[number].offset > offset)
        number--;
    *within -= layout.disks[number].offset;
    return (int)number;
}

uint64_t ppn_disks_total_bytes(const struct ppn_demand *demand)
{
    uint64_t total = demand->disk_bytes;

    for (uint32_t i = 0; i < PPN_DATA_DISKS_MAX; i++)
        total += demand->data_disks[i];
    return total;
}

uint64_t ppn_disks_span_bytes(const struct ppn_demand *demand)
{
    struct ppn_disk_layout layout = ppn_disks_layout(demand);
    uint64_t end = end_of(layout.disks[layout.count - 1]);

    return layout.count == 1 ? end : round_up(end, GIB) + MARK_BYTES;
}

bool ppn_disks_span_is_marked(uint64_t span_bytes)
{
    return span_bytes > 2 * GIB && span_bytes % GIB == MARK_BYTES;
}

/* In an image that is nearly full, the disks from `number` on share what is left equally. */
static uint64_t offset_after(const struct ppn_disk_layout *layout, uint32_t number)
{
    struct ppn_disk_range disk = layout->disks[number];
    uint64_t bytes = round_up(disk.bytes, GIB), packed_end = disk.offset;
    uint64_t capacity =
        CAPACITY_FACTOR * bytes > CAPACITY_MIN ? CAPACITY_FACTOR * bytes : CAPACITY_MIN;

    for (uint32_t i = number; i < layout->count; i++)
        packed_end += round_up(layout->disks[i].bytes, GIB);

    uint64_t spare = PPN_DISKS_SPAN_MAX - ppn_min(packed_end, PPN_DISKS_SPAN_MAX);
    return disk.offset + ppn_min(capacity, bytes + spare / (layout->count - number) / GIB * GIB);
}

enum ppn_error ppn_disks_place(struct ppn_demand *demand, struct ppn_failure *failure)
{
    struct ppn_disk_layout layout = ppn_disks_layout(demand);

    for (uint32_t i = 1; i < layout.count; i++)
        if (layout.disks[i].offset == 0)
            demand->data_disk_offsets[i - 1] = layout.disks[i].offset =
                offset_after(&layout, i - 1);
    return ppn_disks_check(demand, failure);
}

static enum ppn_error outgrown(uint32_t number, uint64_t capacity, struct ppn_failure *failure)
{
    if (number == 0)
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "the system disk cannot be larger than %" PRIu64
                        " GiB; for more space, grow the last data disk or add one",
                        capacity / GIB);
    return ppn_fail(failure, PPN_ERROR_INVALID,
                    "data disk %" PRIu32 " cannot be larger than %" PRIu64
                    " GiB; for more space, grow the last data disk or add one",
                    number, capacity / GIB);
}

enum ppn_error ppn_disks_check(const struct ppn_demand *demand, struct ppn_failure *failure)
{
    struct ppn_disk_layout layout = ppn_disks_layout(demand);

    for (uint32_t i = 1; i < PPN_DISKS_MAX; i++) {
        struct ppn_disk_range before = layout.disks[i - 1];
        uint64_t offset = demand->data_disk_offsets[i - 1];

        if (i < layout.count ? offset <= before.offset || offset % GIB != 0 : offset != 0)
            return ppn_fail(failure, PPN_ERROR_INVALID,
                            "the offset of data disk %" PRIu32 " is invalid", i);
        if (i < layout.count && end_of(before) > offset)
            return outgrown(i - 1, offset - before.offset, failure);
    }

    uint64_t end = end_of(layout.disks[layout.count - 1]);
    if (layout.count > 1 && end > PPN_DISKS_SPAN_MAX)
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "the disks are %" PRIu64 " GiB too large for one VM; choose smaller sizes",
                        round_up(end - PPN_DISKS_SPAN_MAX, GIB) / GIB);
    return PPN_OK;
}

enum ppn_error ppn_disks_check_growth(const struct ppn_demand *from, const struct ppn_demand *to,
                                      struct ppn_failure *failure)
{
    for (uint32_t i = 0; i < PPN_DATA_DISKS_MAX; i++)
        if (to->data_disks[i] < from->data_disks[i])
            return ppn_fail(failure, PPN_ERROR_INVALID,
                            "data disk %" PRIu32 " has %" PRIu64
                            " MiB, and cannot shrink or be removed; give it at least that size",
                            i + 1, from->data_disks[i] >> 20);
    return PPN_OK;
}
