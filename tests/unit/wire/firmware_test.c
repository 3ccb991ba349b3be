// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>

#include "pool/wire/facts.h"
#include "pool/wire/peer.h"
#include "pool/wire/vm.h"

static uint8_t bytes[WIRE_SPEC_MAX];

Test(wire_firmware, a_request_tells_bios_from_no_choice)
{
    static const struct ppn_demand demands[] = {
        {.image = "a"},
        {.image = "a", .has_firmware = true, .firmware = PPN_FIRMWARE_BIOS},
        {.image = "a", .has_firmware = true, .firmware = PPN_FIRMWARE_UEFI}};
    static struct ppn_vm_spec spec = {.config.name = "web"}, back;
    for (size_t i = 0; i < sizeof(demands) / sizeof(demands[0]); i++) {
        struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
        spec.config.demand = demands[i];
        cr_assert_eq(wire_spec_encode(&spec, &writer), PPN_OK);
        cr_assert_eq(wire_spec_decode(ppn_written(&writer), &back), PPN_OK);
        cr_expect_eq(back.config.demand.has_firmware, demands[i].has_firmware);
        cr_expect_eq(back.config.demand.firmware, demands[i].firmware);
    }
}

Test(wire_firmware, the_images_of_an_older_node_are_for_bios)
{
    struct wire_image_item item = {.name = "a",
                                   .has_firmware = true,
                                   .firmware = PPN_FIRMWARE_UEFI},
                           back = {0};
    struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
    uint32_t count = 0;
    cr_assert_eq(wire_image_list_encode(&item, 1, &writer), PPN_OK);
    cr_assert_eq(wire_image_list_decode(ppn_written(&writer), &back, 1, &count), PPN_OK);
    cr_expect(back.has_firmware);
    cr_expect_eq(back.firmware, PPN_FIRMWARE_UEFI);

    bytes[3] -= 2; /* the item's array, without the two fields that came after 0.2.0 */
    cr_assert_eq(wire_image_list_decode(ppn_slice(bytes, writer.size - 2), &back, 1, &count),
                 PPN_OK);
    cr_expect(!back.has_firmware);
    cr_expect_eq(back.firmware, PPN_FIRMWARE_BIOS);
}

Test(wire_firmware, a_load_tells_whether_ovmf_is_there)
{
    struct ppn_load load = {.ovmf = true}, back;
    struct ppn_writer writer = ppn_writer(bytes, WIRE_LOAD_MAX);
    cr_assert_eq(wire_load_encode(&load, &writer), PPN_OK);
    cr_assert_eq(wire_load_decode(ppn_written(&writer), &back), PPN_OK);
    cr_expect(back.ovmf && !back.disk_failed);
}
