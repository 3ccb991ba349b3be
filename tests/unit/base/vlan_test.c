// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <string.h>

#include "lib/base/random.h"
#include "lib/model/vlan.h"
#include "lib/model/vm_fields.h"

Test(vlans, every_set_survives_as_a_label)
{
    struct ppn_random dice;
    ppn_random_init(&dice, 1);

    for (int round = 0; round < 200; round++) {
        struct ppn_vlans vlans = {0};
        char text[PPN_VLANS_TEXT];
        for (uint64_t left = ppn_random_below(&dice, UINT64_C(2) * PPN_VLANS_MAX); left > 0; left--)
            (void)ppn_vlans_add(&vlans, ppn_random_below(&dice, PPN_VLAN_ID_MAX + 2));

        ppn_vlans_text(&vlans, text);
        struct ppn_vlans back = ppn_vlans_parse(text);
        cr_assert(ppn_label_value_valid(text) && back.count == vlans.count, "%s", text);
        cr_assert_arr_eq(back.ids, vlans.ids, sizeof(vlans.ids), "%s", text);
    }
}

Test(vlans, a_label_with_another_meaning_declares_none)
{
    static const char *const wrong[] = {
        "",    "yes",   "0",     "4095", "20+",
        "+20", "20-30", "65556", "20+x", "1+2+3+4+5+6+7+8+9+10+11+12+13"};

    for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++)
        cr_expect_eq(ppn_vlans_parse(wrong[i]).count, 0, "%s", wrong[i]);
    cr_expect_eq(ppn_vlans_parse("4094+1+1").count, 2);
    cr_expect_eq(ppn_vlans_parse("4094+1+1").ids[0], 1);
}

Test(vlans, a_machine_needs_the_label_and_a_cable)
{
    struct ppn_profile profile = {
        .link = PPN_LINK_CABLE, .label_count = 1, .labels = {{PPN_VLANS_LABEL, "20+30"}}};
    cr_expect(ppn_profile_carries_vlan(&profile, 30) && !ppn_profile_carries_vlan(&profile, 3));

    profile.link = PPN_LINK_WIFI;
    cr_expect_not(ppn_profile_carries_vlan(&profile, 30));
}

Test(vlans, a_vlan_implies_the_lan_interface_and_ends_with_it)
{
    struct ppn_vm_config config = {.demand.isolation_min = PPN_ISOLATION_KVM};
    struct ppn_vm_change change = {.fields = ppn_vm_field_bit("vlan"), .to.demand.vlan = 20};
    cr_assert_eq(ppn_vm_config_change(&config, &change, NULL), PPN_OK);
    cr_expect(config.demand.lan && config.demand.private_only);
    cr_expect(ppn_demand_restricts_network(&config.demand));

    change.fields |= ppn_vm_field_bit("lan");
    cr_expect_eq(ppn_vm_config_change(&config, &change, NULL), PPN_ERROR_INVALID);

    change.fields = ppn_vm_field_bit("lan");
    cr_assert_eq(ppn_vm_config_change(&config, &change, NULL), PPN_OK);
    cr_expect(!config.demand.lan && config.demand.vlan == 0);
}

static enum ppn_error change_field(struct ppn_vm_config *config, const char *key,
                                   struct ppn_demand to)
{
    struct ppn_vm_change change = {.fields = ppn_vm_field_bit(key), .to.demand = to};
    return ppn_vm_config_change(config, &change, nullptr);
}

Test(vlans, only_a_request_lets_a_new_interface_pass_tags)
{
    const struct ppn_demand lan = {.lan = true}, all = {.vlan_tags = PPN_VLAN_TAGS_PASS}, none = {};
    struct ppn_vm_config config = {.demand = {.isolation_min = PPN_ISOLATION_KVM}};
    cr_assert_eq(change_field(&config, "vlan_tags", all), PPN_OK);
    cr_expect(ppn_demand_passes_tags(&config.demand));

    cr_assert_eq(change_field(&config, "lan", none), PPN_OK);
    cr_assert_eq(change_field(&config, "lan", lan), PPN_OK);
    cr_expect_eq(config.demand.vlan_tags, PPN_VLAN_TAGS_DROP);

    cr_assert_eq(change_field(&config, "vlan", (struct ppn_demand){.vlan = 20}), PPN_OK);
    cr_expect_eq(change_field(&config, "vlan_tags", all), PPN_ERROR_INVALID);
}

Test(vlans, an_older_interface_passes_tags_until_its_vlan_is_set)
{
    struct ppn_vm_config config = {.demand = {.isolation_min = PPN_ISOLATION_KVM, .lan = true}};
    cr_assert_eq(change_field(&config, "lan", (struct ppn_demand){.lan = true}), PPN_OK);
    cr_assert_eq(change_field(&config, "priority", (struct ppn_demand){.priority = 1}), PPN_OK);
    cr_expect(ppn_demand_passes_tags(&config.demand));

    cr_assert_eq(change_field(&config, "vlan", (struct ppn_demand){}), PPN_OK);
    cr_expect_not(ppn_demand_passes_tags(&config.demand));
}
