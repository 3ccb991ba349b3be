// SPDX-License-Identifier: ISC
/* Answering for addresses of the LAN; the linker puts the functions below in the place of the real
 * ones. */
#include "node/reach/lan_address.h"

#include <criterion/criterion.h>
#include <string.h>

#include "node/pool/pool.h"
#include "lib/os/os_arp.h"

static struct os_net_addresses addresses;
static char held_on[OS_INTERFACE_NAME_MAX + 1]; /* the last one */
static uint32_t holds, announcements, ends;

enum ppn_error __wrap_os_net_addresses(struct os_net_addresses *out, struct ppn_failure *failure);
void __wrap_os_net_lan_interface(char name[static OS_INTERFACE_NAME_MAX + 1]);
enum ppn_error __wrap_os_arp_hold(struct os_loop *loop, const char *interface,
                                  const uint8_t address[static 16], struct os_arp **arp,
                                  struct ppn_failure *failure);
void __wrap_os_arp_announce(struct os_arp *arp);
void __wrap_os_arp_close(struct os_arp *arp);

enum ppn_error __wrap_os_net_addresses(struct os_net_addresses *out, struct ppn_failure *failure)
{
    (void)failure;
    *out = addresses;
    return PPN_OK;
}

void __wrap_os_net_lan_interface(char name[static OS_INTERFACE_NAME_MAX + 1])
{
    memcpy(name, addresses.list[0].interface, OS_INTERFACE_NAME_MAX + 1);
}

enum ppn_error __wrap_os_arp_hold(struct os_loop *loop, const char *interface,
                                  const uint8_t address[static 16], struct os_arp **arp,
                                  struct ppn_failure *failure)
{
    (void)loop;
    (void)address;
    (void)arp;
    (void)failure;
    (void)ppn_text_copy(held_on, sizeof(held_on), interface);
    holds++;
    return PPN_OK;
}

void __wrap_os_arp_announce(struct os_arp *arp)
{
    (void)arp;
    announcements++;
}

void __wrap_os_arp_close(struct os_arp *arp)
{
    (void)arp;
    ends++;
}

static void update(struct node_lan_addresses *held)
{
    const struct node_lan lan = {.address = {[10] = 0xff, 0xff, 192, 168, 1, 200}, .bits = 24};
    node_lan_begin(held);
    for (uint32_t port = 0; port < 2; port++)
        cr_expect(node_lan_want(held, &lan));
    node_lan_end(held);
    cr_assert_eq(held->count, 1);
}

Test(lan_address, it_is_told_again_and_follows_the_machine_from_cable_to_wifi)
{
    static struct node_pool pool;
    static struct node_lan_addresses held = {.pool = &pool};
    for (uint8_t i = 0; i < 2; i++)
        addresses.list[i] = (struct os_net_address){
            .address = {[10] = 0xff, 0xff, 192, 168, 1, 5 + i}, .prefix_bits = 24, .up = true};
    strcpy(addresses.list[0].interface, "eth0");
    strcpy(addresses.list[1].interface, "wlan0");
    addresses.count = 2;
    update(&held);
    cr_expect_str_eq(held_on, "eth0");
    cr_expect_eq(announcements, 0);
    update(&held);
    cr_expect_eq(announcements, 1, "another machine may have answered meanwhile");
    addresses.list[0] = addresses.list[1];
    addresses.count = 1;
    update(&held);
    cr_expect_str_eq(held_on, "wlan0");
    cr_expect_eq(holds, 2);
    cr_expect_eq(ends, 1);
}
