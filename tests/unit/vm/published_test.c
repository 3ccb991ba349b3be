// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <string.h>

#include "lib/base/limits.h"
#include "vm/core/vm_internal.h"
#include "vm/net/vm_nic.h"
#include "vm/net/vm_nic_rules.h"

/* The rules of published ports. tests/system/network/publish tries them. */

static char text[VM_NIC_TEXT_MAX];
static struct vm_address guests[PPN_VMS_MAX];

static const struct vm_pool pool = {
    .mesh = "ppn0",
    .range4 = {[10] = 0xff, 0xff, 198, 18},
    .range4_bits = 15,
    .network6 = {0xfd, 0x5b, 0, 1, 0, 2},
    .own = {.ipv4 = {[10] = 0xff, 0xff, 198, 18, 7, 0}, .ipv6 = {0xfd, 0x5b, 0, 1, 0, 2, 0, 7}},
};

static struct vm_published web(void)
{
    return (struct vm_published){.ipv4 = {[10] = 0xff, 0xff, 198, 18, 9, 2},
                                 .ipv6 = {0xfd, 0x5b, 0, 1, 0, 2, 0, 9, [15] = 2},
                                 .port = 8080,
                                 .vm_port = 80};
}

static bool has(const char *words)
{
    return strstr(text, words) != NULL;
}

static void write(const struct vm_published *published, uint32_t count)
{
    struct vm_rules rules = {
        .guests = guests, .pool = &pool, .published = published, .published_count = count};
    cr_assert_gt(vm_nic_rules(&rules, text, sizeof(text)), 0);
}

Test(published, nothing_is_no_rule)
{
    write(NULL, 0);
    cr_expect_not(has("ports4") || has("published"));
}

Test(published, a_port_here_leads_to_the_vm_alone)
{
    struct vm_published published = web();
    write(&published, 1);
    cr_expect(has("tcp . 8080 : 198.18.9.2 . 80\n"));
    cr_expect(has("tcp . 8080 : fd5b:1:2:9::2 . 80\n"));
    cr_expect(has("    198.18.9.2 . tcp . 80\n") || has("{\n198.18.9.2 . tcp . 80\n"));
    cr_expect(has("snat ip to 198.18.7.1\n"));
    cr_expect(has("snat ip6 to fd5a:1:2:7::1\n"), "the machine, not its guests");
    cr_expect(has("iifname { \"ppnvm*\", \"ppn0\" } accept\n"), "not for guests and members");
    cr_expect(has("th dport < 1024 socket wildcard { 0, 1 } accept\n    fib daddr type local dnat"),
              "SSH of this machine stays");
    const char *drop =
        strstr(text, "    oifname \"ppn0\" iifname != { \"ppnvm*\", \"ppn0\" } drop\n");
    cr_assert_not_null(drop);
    cr_expect_lt(strstr(text, "@open4 accept"), drop);
}

Test(published, clients_of_a_vm_on_the_lan_seem_to_be_its_machine)
{
    struct vm_published published = web();
    guests[0] = (struct vm_address){.ipv4 = {[10] = 0xff, 0xff, 198, 18, 7, 2},
                                    .ipv6 = {0xfd, 0x5b, [15] = 2}};
    write(&published, 1);
    cr_expect_not(has("198.18.7.2 masquerade"));
    guests[0].lan_mac[0] = 2;
    write(&published, 1);
    cr_expect(has("ct status dnat oifname \"ppnvm*\" ip daddr 198.18.7.2 masquerade\n"));
}

Test(published, a_machine_that_answers_is_let_in_to_that_port)
{
    struct vm_published published = web();
    published.from = (struct vm_block){.ipv4 = {[10] = 0xff, 0xff, 198, 18, 3, 0},
                                       .ipv6 = {0xfd, 0x5b, 0, 1, 0, 2, 0, 3}};
    write(&published, 1);
    cr_expect(has("198.18.3.1 . 198.18.9.2 . tcp . 80\n"));
    cr_expect(has("fd5a:1:2:3::1 . fd5b:1:2:9::2 . tcp . 80\n"));
    cr_expect_not(has("8080"), "this machine does not answer");
    memset(published.from.ipv4, 0, sizeof(published.from.ipv4));
    write(&published, 1);
    cr_expect(has("fd5a:1:2:3::1 . fd5b:1:2:9::2 . tcp . 80\n"));
    cr_expect_not(has("\n::1 . "), "it has no IPv4 address: nft would refuse all rules");
}

Test(published, a_program_of_this_machine_may_connect_and_no_port_answers)
{
    struct vm_published published = web();
    struct vm_pool rented = pool;
    struct vm_rules rules = {
        .guests = guests, .pool = &rented, .published = &published, .published_count = 1};
    published.proxied = rented.rented = true;
    cr_assert_gt(vm_nic_rules(&rules, text, sizeof(text)), 0);
    cr_expect_not(has("8080"));
    cr_expect(has("198.18.9.2 . tcp . 80\n"));
    const char *drop = strstr(text, "meta skuid != 0 drop\n");
    const char *pass = strstr(text, "    ip daddr . meta l4proto . th dport @open4 accept\n");
    cr_assert(drop != NULL && pass != NULL && pass < drop);
}

Test(published, an_address_of_the_lan_is_for_the_lan)
{
    struct vm_published published[2] = {web(), web()};
    for (uint32_t i = 0; i < 2; i++) {
        memcpy(published[i].address, (uint8_t[16]){[10] = 0xff, 0xff, 192, 168, 7, 240}, 16);
        published[i].address_bits = 22;
    }
    published[1].port = 443;
    write(published, 2);
    cr_expect(has("192.168.7.240 . tcp . 8080 : 198.18.9.2 . 80"));
    cr_expect(has("{\n192.168.7.240 . 192.168.4.0/22\n    }"), "once");
    cr_expect_not(has("\ntcp . 8080"), "at no other address");
}

Test(published, a_vm_keeps_eight_ports_once_each)
{
    struct vm_record record = {.status.state = PPN_VM_STOPPED};
    struct ppn_publication publication = {.vm_port = 80};
    for (uint16_t port = 1; port <= PPN_PUBLICATIONS_OF_VM_MAX; port++) {
        publication.port = port;
        cr_assert_eq(vm_publish(&record, &publication), PPN_OK);
    }
    publication.vm_port = 81;
    cr_expect_eq(vm_publish(&record, &publication), PPN_OK, "the same again, changed");
    cr_expect_eq(record.config.publications[7].vm_port, 81);
    publication.address[15] = 7;
    cr_expect_eq(vm_publish(&record, &publication), PPN_OK, "the router has another network");
    publication.udp = true;
    cr_expect_eq(vm_publish(&record, &publication), PPN_ERROR_FULL);
    cr_expect_eq(vm_unpublish(&record, &publication), PPN_ERROR_NOT_FOUND);
    publication.udp = false;
    cr_expect_eq(vm_unpublish(&record, &publication), PPN_OK);
    cr_expect_eq(record.config.publication_count, 7);
    record.status.state = PPN_VM_TRASHED;
    cr_expect_eq(vm_publish(&record, &publication), PPN_ERROR_CONFLICT);
}

Test(published, the_most_and_longest_fit)
{
    static struct vm_published all[VM_PUBLISHED_MAX];
    for (uint32_t i = 0; i < VM_PUBLISHED_MAX; i++) {
        all[i] = (struct vm_published){.port = UINT16_MAX, .vm_port = UINT16_MAX, .udp = true};
        memset(all[i].ipv6, 0xfd, 16);
        memcpy(all[i].ipv4, (uint8_t[16]){[10] = 0xff, 0xff, 198, 118, 118, 254}, 16);
        memcpy(all[i].address, all[i].ipv4, 16);
        all[i].address[15] = (uint8_t)(100 + i);
        all[i].address_bits = 24;
    }
    write(NULL, 0);
    size_t without = strlen(text);
    write(all, VM_PUBLISHED_MAX);
    cr_expect_lt(strlen(text) - without, VM_PUBLISHED_TEXT);
}
