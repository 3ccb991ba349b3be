// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>

#include "lib/base/random.h"
#include "lib/model/disk_layout.h"
#include "lib/model/vm_fields.h"

#define GIB (UINT64_C(1) << 30)

Test(disk_layout, stored_images_keep_their_offsets_and_size)
{
    struct ppn_demand demand = {.disk_bytes = 20 * GIB, .data_disks = {100 * GIB, GIB + 1}};

    cr_assert_eq(ppn_disks_place(&demand, NULL), PPN_OK);
    cr_expect_eq(demand.data_disk_offsets[0], 128 * GIB);
    cr_expect_eq(demand.data_disk_offsets[1], 528 * GIB);
    cr_expect_eq(ppn_disks_span_bytes(&demand), 530 * GIB + 633344);
    cr_expect_eq(ppn_disks_total_bytes(&demand), 121 * GIB + 1);
}

Test(disk_layout, gaps_give_way_to_large_disks)
{
    struct ppn_demand full = {.disk_bytes = 1000 * GIB, .data_disks = {1000 * GIB, 1840 * GIB}};

    cr_expect_eq(ppn_disks_place(&full, NULL), PPN_OK);
    full.data_disks[2] = GIB;
    cr_expect_eq(ppn_disks_place(&full, NULL), PPN_ERROR_INVALID);
}

static void expect_sound(const struct ppn_vm_config *config)
{
    struct ppn_disk_layout layout = ppn_disks_layout(&config->demand);
    uint64_t end = 0, span = ppn_disks_span_bytes(&config->demand);

    for (uint32_t i = 0; i < layout.count; i++) {
        cr_assert_geq(layout.disks[i].offset, end);
        end = layout.disks[i].offset + layout.disks[i].bytes;
    }
    cr_assert_leq(end, span);
    cr_assert_eq(ppn_disks_span_is_marked(span), layout.count > 1);
    cr_assert_leq(ppn_vm_image_bytes(config), 4096 * GIB);
}

Test(disk_layout, no_change_moves_shrinks_or_overlaps_a_disk)
{
    struct ppn_random dice;
    uint32_t applied = 0;

    for (uint64_t seed = 0; seed < 200; seed++) {
        struct ppn_vm_config config = {.demand = {.disk_bytes = GIB, .encrypted = true}};
        ppn_random_init(&dice, seed);

        for (int round = 0; round < 40; round++) {
            struct ppn_demand before = config.demand;
            uint64_t disk = ppn_random_below(&dice, PPN_DISKS_MAX);
            struct ppn_vm_change change = {ppn_vm_field_bit(disk ? "data_disks" : "disk_bytes"),
                                           config};
            *(disk ? &change.to.demand.data_disks[disk - 1] : &change.to.demand.disk_bytes) =
                ppn_random_below(&dice, GIB << ppn_random_below(&dice, 12));

            applied += ppn_vm_config_change(&config, &change, NULL) == PPN_OK;
            cr_assert(ppn_disks_contain(&config.demand, &before));
            expect_sound(&config);
        }
    }
    cr_expect_gt(applied, 1000);
}
