// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>

#include "lib/base/limits.h"
#include "lib/model/mac.h"
#include "vm/net/vm_address.h"

/* Which addresses a VM gets. */

static struct vm_address guest(uint8_t block, uint8_t number)
{
    return (struct vm_address){.ipv4 = {[10] = 0xff, 0xff, 198, 18, block, number},
                               .ipv4_range = 15,
                               .ipv6 = {0xfd, 0x5b, [11] = block, [15] = number}};
}

static struct vm_block block(uint8_t number)
{
    struct vm_address first = guest(number, 0);
    struct vm_block block;
    memcpy(block.ipv4, first.ipv4, sizeof(block.ipv4));
    memcpy(block.ipv6, first.ipv6, sizeof(block.ipv6));
    return block;
}

Test(address, the_lowest_free_number)
{
    struct vm_address taken[VM_NUMBER_LAST], got = {0}, wanted;
    struct vm_block seven = block(7);
    cr_assert(vm_address_choose(&seven, 15, false, NULL, 0, &got));
    wanted = guest(7, 2);
    cr_expect_eq(memcmp(&got, &wanted, sizeof(got)), 0);
    taken[0] = guest(7, 3);
    taken[1] = guest(7, 2);
    taken[2] = guest(8, 4); /* came from another machine */
    taken[3] = (struct vm_address){0};
    cr_assert(vm_address_choose(&seven, 15, false, taken, 4, &got));
    wanted = guest(7, 4);
    cr_expect_eq(memcmp(&got, &wanted, sizeof(got)), 0);
    for (uint32_t i = 0; i < VM_NUMBER_LAST - 1; i++)
        taken[i] = guest(7, (uint8_t)(i + VM_NUMBER_FIRST));
    cr_expect_not(vm_address_choose(&seven, 15, true, taken, VM_NUMBER_LAST - 1, &got),
                  "the others are for devices");
    cr_expect(vm_address_choose(&seven, 15, true, taken, VM_NUMBER_LAST - 2, &got));
    cr_expect_not(vm_address_choose(&seven, 15, false, taken, 126, &got), "1 is no guest's");
    cr_expect(vm_address_choose(&seven, 15, false, taken, 125, &got));
    cr_assert(vm_address_choose(&seven, 15, true, taken, 126, &got));
    cr_expect_eq(got.ipv4[15], VM_NUMBER_GROUPED);
}

Test(address, without_a_block_of_ipv4)
{
    struct vm_address first, second;
    struct vm_block six = block(7);
    uint8_t mac[6], other[6];
    memset(six.ipv4, 0, sizeof(six.ipv4));
    cr_assert(vm_address_choose(&six, 15, false, NULL, 0, &first));
    cr_assert(vm_address_choose(&six, 15, false, &first, 1, &second));
    cr_expect_eq(first.ipv4[15], 0);
    cr_expect_eq(second.ipv6[15], 3);
    vm_address_mac(&first, mac);
    vm_address_mac(&second, other);
    cr_expect_neq(memcmp(mac, other, sizeof(mac)), 0);
}

Test(address, gateway_and_card)
{
    static const uint8_t wanted[16] = {[10] = 0xff, 0xff, 198, 18, 0, 1};
    static const uint8_t card[6] = {0x52, 0x54, 0, 18, 7, 2};
    struct vm_address address = guest(7, 2);
    uint8_t gateway[16], mac[6];
    vm_address_gateway(&address, gateway);
    cr_expect_arr_eq(gateway, wanted, 16);
    vm_address_mac(&address, mac);
    cr_expect_arr_eq(mac, card, 6);
}

Test(address, the_card_on_the_lan_is_the_same_for_life)
{
    static const uint8_t wanted[6] = {2, 5, 6, 7, 8, 9};
    struct ppn_request_id id = {.bytes = {1, [11] = 5, 6, 7, 8, 9}};
    struct vm_holder all[] = {{.address = guest(7, 2)}, {.address = guest(7, 2)}};
    cr_expect_not(vm_address_on_lan(&all[1].address));
    ppn_vm_lan_mac(&id, &(struct ppn_demand){.lan = true}, all[1].address.lan_mac);
    vm_addresses_separate(all, 2);
    cr_expect(all[1].moved && vm_address_on_lan(&all[1].address));
    cr_expect_arr_eq(all[1].address.lan_mac, wanted, 6);
}

Test(address, belongs_to_one_vm)
{
    struct vm_holder all[] = {
        {.address = guest(7, 2)},
        {.address = guest(7, 2)}, /* a backup of the first one */
        {.address = guest(7, 3)},
        {.address = guest(7, 4)},
        {.address = guest(7, 4), .fixed = true},
        {.address = guest(9, 2)},
        {.fixed = false}, /* without a network */
        {.fixed = true},
        {.address = guest(7, 130)},
        {.address = guest(7, 130)}, /* of a group */
    };
    static const uint8_t numbers[] = {2, 5, 3, 6, 4, 2, 0, 0, 130, 128};
    vm_addresses_separate(all, 10);
    for (uint32_t i = 0; i < 10; i++) {
        cr_expect_eq(all[i].address.ipv4[15], numbers[i], "%u", i);
        cr_expect_eq(all[i].address.ipv6[15], numbers[i], "%u", i);
        cr_expect_eq(all[i].moved, i == 1 || i == 3 || i == 9, "%u", i);
    }
}
