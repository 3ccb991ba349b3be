// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>

#include "lib/base/json.h"
#include "lib/base/random.h"
#include "services/devices/pcs/rules.h"
#include "services/devices/pcs/sightings.h"

#define ID "01900000-0000-7000-8000-00000000000a"

static json_t *desk(void)
{
    return json_pack("{ss ss ss s[iii] si}", "name", "desk", "address", "192.168.1.50", "mac",
                     "02:00:00:00:00:01", "ports", 3389, 22, 3389, "number", 2);
}

Test(pcs, a_stored_pc_is_read_back_with_sorted_ports)
{
    json_auto_t *value = desk();
    struct pc pc, again;
    char ports[PC_PORTS_TEXT];
    cr_assert(pc_read(ID, value, &pc));
    cr_assert_str_eq(pc_ports_text(&pc, ports), "22,3389");

    json_auto_t *stored = pc_value(&pc);
    cr_assert(pc_read(ID, stored, &again));
    cr_assert_arr_eq(&pc, &again, sizeof(pc));
    cr_assert_not(pc_read("desk", value, &pc));
}

Test(pcs, a_bad_field_makes_the_pc_invalid)
{
    static const char *const patches[] = {"{\"name\":\"pool\"}",
                                          "{\"name\":\"a b\"}",
                                          "{\"address\":\"192.168.1.050\"}",
                                          "{\"address\":\"192.168.1.0/24\"}",
                                          "{\"mac\":\"\"}",
                                          "{\"mac\":\"ff:ff:ff:ff:ff:ff\"}",
                                          "{\"ports\":[0]}",
                                          "{\"ports\":[65536]}",
                                          "{\"ports\":[\"22\"]}",
                                          "{\"ports\":[1,2,3,4,5,6,7,8,9,10,11,12,13,14,15,16,17]}",
                                          "{\"number\":1}",
                                          "{\"number\":191}",
                                          "{\"number\":258}"};
    for (size_t i = 0; i < sizeof(patches) / sizeof(patches[0]); i++) {
        json_auto_t *value = desk();
        cr_assert_eq(json_object_update_new(value, json_loads(patches[i], 0, NULL)), 0);
        cr_expect_not(pc_read(ID, value, &(struct pc){}), "%s", patches[i]);
    }
}

Test(pcs, numbers_become_unique_and_only_duplicates_change)
{
    struct ppn_random dice;
    ppn_random_init(&dice, 1);
    for (int round = 0; round < 500; round++) {
        struct pc_list list = {.count = 1 + (uint32_t)ppn_random_below(&dice, PCS_MAX)};
        bool stored[PC_NUMBER_LAST + 1] = {}, given[PC_NUMBER_LAST + 1] = {};
        for (uint32_t i = 0; i < list.count; i++)
            list.at[i].number = (uint8_t)(PC_NUMBER_FIRST + ppn_random_below(&dice, PCS_MAX));

        const struct pc_list before = list;
        pcs_separate(&list);
        for (uint32_t i = 0; i < list.count; i++) {
            uint8_t old = before.at[i].number, number = list.at[i].number;
            cr_assert(number >= PC_NUMBER_FIRST && number <= PC_NUMBER_LAST && !given[number]);
            cr_assert(stored[old] || number == old);
            stored[old] = given[number] = true;
        }
    }
}

Test(pcs, only_the_recorded_mac_address_shows_the_pcs_lan)
{
    static const struct pc pc = {.mac = {2, 0, 0, 0, 0, 1}};
    static const uint8_t other[PPN_MAC_SIZE] = {2, 0, 0, 0, 0, 2};
    for (enum pc_sighting before = PC_UNSEEN; before <= PC_ONLINE; before++) {
        cr_expect_eq(pc_sighting_after(before, &pc, pc.mac), PC_ONLINE);
        cr_expect_neq(pc_sighting_after(before, &pc, other), PC_ONLINE);
        cr_expect_neq(pc_sighting_after(before, &pc, NULL), PC_ONLINE);
        cr_expect_eq(pc_is_found(pc_sighting_after(before, &pc, other)), pc_is_found(before));
        cr_expect_eq(pc_is_found(pc_sighting_after(before, &pc, NULL)), pc_is_found(before));
    }
}

static char text[PCS_RULES_TEXT + 1];

static bool rules_have(const struct pcs_rules *rules, const char *part)
{
    text[pcs_rules_text(rules, text)] = '\0';
    return strstr(text, part) != NULL;
}

Test(pcs, forwarding_needs_a_grant_a_port_and_an_answer)
{
    struct pcs_rules rules = {
        .mesh = "ppn0", .lan = "eth0", .block = 0xc6120000, .pcs.count = 1, .device_count = 1};
    json_auto_t *value = desk();
    cr_assert(pc_read(ID, value, &rules.pcs.at[0]));

    for (unsigned has = 0; has < 8; has++) {
        rules.online = has & 1;
        rules.devices[0] = (struct pcs_device){0xc61200bf, has >> 1 & 1};
        rules.pcs.at[0].port_count = has >> 2 & 1;
        cr_expect_eq(rules_have(&rules, "dnat ip to"), has == 7);
        cr_expect_eq(rules_have(&rules, "accept"), has == 7);
        cr_expect(rules_have(&rules, "reject with tcp reset"));
    }
}

Test(pcs, the_largest_table_fits)
{
    struct pcs_rules rules = {.mesh = "fifteen-letters",
                              .lan = "fifteen-letters",
                              .block = 0xc0a8fe00,
                              .pcs.count = PCS_MAX,
                              .online = UINT64_MAX,
                              .device_count = VM_PEOPLE_DEVICES_MAX};
    for (uint32_t i = 0; i < PCS_MAX; i++) {
        struct pc *pc = &rules.pcs.at[i];
        *pc = (struct pc){
            .address = 0xc0a8c8c8, .mac = {2}, .number = (uint8_t)(PC_NUMBER_FIRST + i)};
        while (pc->port_count < PC_PORTS_MAX)
            pc->ports[pc->port_count++] = UINT16_MAX;
    }
    for (uint32_t i = 0; i < VM_PEOPLE_DEVICES_MAX; i++)
        rules.devices[i] = (struct pcs_device){0xc0a8fefe, UINT64_MAX};
    cr_assert(rules_have(&rules, "ip daddr 192.168.254.65 "));
}
