// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <string.h>

#include "lib/base/name.h"
#include "lib/base/random.h"
#include "vm/net/vm_dhcp.h"
#include "vm/net/vm_packet.h"

/* The packets of the DHCP server. tests/system/guest/dhcp and tests/system/guest/dhcp-clients run real clients. */

enum { MESSAGE = 28, OPTIONS = MESSAGE + 240 };
enum { DISCOVER = 1, OFFER, REQUEST, DECLINE, ACK, NAK, RELEASE, INFORM };

static struct vm_address guest = {
    .ipv4 = {[10] = 0xff, 0xff, 10, 2, 7, 5}, .ipv4_range = 15, .ipv6 = {0xfd, [15] = 5}};
static const uint8_t own[4] = {10, 2, 7, 5}, gateway[4] = {10, 2, 0, 1}, other[4] = {10, 2, 7, 6};
static uint8_t packet[1024];
static size_t size;
static struct vm_dhcp_reply reply;

static void add(uint8_t code, const void *value, uint8_t length)
{
    packet[size++] = code;
    packet[size++] = length;
    memcpy(packet + size, value, length);
    size += length;
    vm_packet_put_u16(packet + 24, (uint16_t)(size - 20));
}

static void begin(uint8_t type)
{
    memset(packet, 0, sizeof(packet));
    packet[0] = 0x45;
    packet[9] = 17;
    packet[23] = 67;
    memcpy(packet + MESSAGE, (const uint8_t[]){1, 1, 6, 0, 'x', 'i', 'd', '1'}, 8);
    vm_address_mac(&guest, packet + MESSAGE + 28);
    memcpy(packet + OPTIONS - 4, (const uint8_t[]){99, 130, 83, 99}, 4);
    size = OPTIONS;
    add(53, &type, 1);
}

static bool answered(void)
{
    return vm_dhcp_answer(&guest, "box", ppn_slice(packet, size), &reply);
}

/* The value of an option in the reply; NULL: it has none. */
static const uint8_t *option(uint8_t code)
{
    for (size_t at = OPTIONS; reply.packet[at] != 255; at += 2U + reply.packet[at + 1])
        if (reply.packet[at] == code)
            return reply.packet + at + 2;
    return NULL;
}

Test(dhcp, offers_the_settings_of_the_seed_for_ever)
{
    begin(DISCOVER);
    add(50, other, 4);
    cr_assert(answered());
    cr_expect(!reply.leased && !reply.broadcast);
    cr_expect_eq(*option(53), OFFER);
    cr_expect_arr_eq(reply.packet + MESSAGE + 4, "xid1", 4);
    cr_expect_arr_eq(reply.packet + MESSAGE + 16, own, 4);
    cr_expect_arr_eq(option(1), "\xff\xfe\0\0", 4);
    cr_expect_arr_eq(option(3), gateway, 4);
    cr_expect_arr_eq(option(6), gateway, 4);
    cr_expect_arr_eq(option(12), "box", 3);
    cr_expect_eq(vm_packet_u16(option(26)), 1420);
    cr_expect_eq(ppn_read_u32(option(51)), UINT32_MAX);
    cr_expect_eq(vm_packet_checksum(0, ppn_slice(reply.packet, 20)), 0);
}

Test(dhcp, confirms_only_the_guests_own_address)
{
    begin(REQUEST);
    add(50, own, 4);
    packet[MESSAGE + 10] = 0x80;
    cr_assert(answered());
    cr_expect(reply.leased && reply.broadcast && *option(53) == ACK);

    begin(REQUEST); /* a renewal */
    memcpy(packet + MESSAGE + 12, own, 4);
    cr_assert(answered());
    cr_expect(reply.leased && !reply.broadcast);

    begin(REQUEST);
    add(50, other, 4);
    cr_assert(answered());
    cr_expect(!reply.leased && reply.broadcast && *option(53) == NAK && !option(1));
    cr_expect_eq(ppn_read_u32(reply.packet + MESSAGE + 16), 0);
}

Test(dhcp, informs_without_a_lease)
{
    begin(INFORM);
    memcpy(packet + MESSAGE + 12, own, 4);
    cr_assert(answered());
    cr_expect(!reply.leased && *option(53) == ACK && !option(51) && option(6));
}

Test(dhcp, a_guest_on_the_lan_gets_no_router)
{
    guest.lan_mac[0] = 2;
    begin(DISCOVER);
    cr_assert(answered());
    cr_expect(!option(3) && option(6));
}

Test(dhcp, is_silent_to_all_else)
{
    begin(DISCOVER);
    packet[MESSAGE + 33]++; /* the next VM's MAC address */
    cr_expect(!answered());
    begin(REQUEST);
    add(54, other, 4);
    cr_expect(!answered());
    begin(RELEASE);
    cr_expect(!answered());
    begin(DECLINE);
    cr_expect(!answered());
    begin(DISCOVER);
    for (size_t complete = size; size-- > 0;)
        cr_expect(!answered(), "cut to %zu of %zu bytes", size, complete);
    memset(guest.ipv4, 0, sizeof(guest.ipv4));
    begin(DISCOVER);
    cr_expect(!answered());
}

Test(dhcp, the_longest_name_and_client_id_fit)
{
    char name[PPN_NAME_MAX + 1] = {0};
    uint8_t id[VM_DHCP_CLIENT_ID_MAX] = {255, 1, 2};
    memset(name, 'a', PPN_NAME_MAX);
    begin(DISCOVER);
    add(61, id, sizeof(id));
    cr_assert(vm_dhcp_answer(&guest, name, ppn_slice(packet, size), &reply));
    cr_expect_arr_eq(option(61), id, sizeof(id));
}

Test(dhcp, no_damage_to_a_request_gets_another_address)
{
    struct ppn_random random;
    ppn_random_init(&random, 1);
    uint32_t answers = 0;
    for (int round = 0; round < 20000; round++) {
        begin(round % 2 == 0 ? DISCOVER : REQUEST);
        add(50, round % 4 < 2 ? own : other, 4);
        for (int i = 0; i < 4; i++)
            packet[ppn_random_below(&random, size)] = (uint8_t)ppn_random_below(&random, 256);
        if (!answered())
            continue;
        answers++;
        uint32_t given = ppn_read_u32(reply.packet + MESSAGE + 16);
        cr_assert(given == ppn_read_u32(own) || (given == 0 && !reply.leased));
    }
    cr_expect_gt(answers, 1000);
}
