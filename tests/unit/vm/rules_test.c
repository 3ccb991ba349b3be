// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <string.h>

#include "lib/base/limits.h"
#include "vm/net/vm_nic.h"
#include "vm/net/vm_nic_rules.h"

/* The text of the firewall rules of VMs. tests/chaos/firewall and tests/system/network/reach try them. */

static char text[VM_NIC_TEXT_MAX];
static struct vm_address guests[PPN_VMS_MAX];

static const struct vm_block machines[] = {
    {.ipv4 = {[10] = 0xff, 0xff, 198, 18, 7, 0}, .ipv6 = {0xfd, 0x5b, 0, 1, 0, 2, 0, 7}},
    {.ipv6 = {0xfd, 0x5b, 0, 1, 0, 2, 0, 8}},
};

static struct vm_pool pool(void)
{
    return (struct vm_pool){.mesh = "ppn0",
                            .range4 = {[10] = 0xff, 0xff, 198, 18},
                            .range4_bits = 15,
                            .network6 = {0xfd, 0x5b, 0, 1, 0, 2},
                            .own = machines[0],
                            .machine_count = 2,
                            .machines = machines};
}

static bool has(const char *words)
{
    return strstr(text, words) != NULL;
}

Test(rules, of_the_owners_machine)
{
    const struct vm_pool known = pool();
    const struct vm_rules rules = {.guests = guests,
                                   .pool = &known,
                                   .forwards6 = true,
                                   .uplinks = {.count = 2, .names = {"wlan0", "eth0.7"}}};
    guests[3] = (struct vm_address){.ipv4 = {[10] = 0xff, 0xff, 198, 18, 7, 2},
                                    .ipv4_range = 15,
                                    .ipv6 = {0xfd, 0x5b, 0, 1, 0, 2, 0, 7, [15] = 2}};
    cr_assert_gt(vm_nic_rules(&rules, text, sizeof(text)), 0);
    cr_expect(has("\"ppnvm3\" . 52:54:00:12:07:02 . 198.18.7.2\n"));
    cr_expect(has("\"ppnvm3\" . 52:54:00:12:07:02 . fd5b:1:2:7::2,\n"));
    cr_expect(has("\"ppnvm3\" . 52:54:00:12:07:02 . fe80::5054:00ff:fe12:0702\n"));
    /* One element for the machine, fd5a:1:2:7::1, and its guests. */
    cr_expect(has("fd5a:1:2:7::,\nfd5a:1:2:8::\n"));
    cr_expect(
        has("    iifname \"ppn0\" oifname \"ppnvm*\" ip saddr & 0.0.0.255 == 0.0.0.1 ip saddr & "
            "255.255.255.0 @machines4 accept\n"));
    cr_expect(has("ppnvm*\" ip saddr & 255.255.255.0 @machines4 jump group\n"));
    cr_expect(has("    iifname \"ppnvm*\" oifname \"ppnvm*\" jump group\n"
                  "    iifname \"ppnvm*\" oifname \"ppnvm*\" reject with icmpx admin-prohibited\n"
                  "    oifname \"ppnvm*\" drop\n"
                  "    meta nfproto ipv6 iifname != { \"ppnvm*\", \"ppn0\" } drop\n"
                  "    meta nfproto ipv4 iifname { \"wlan0\", \"eth0.7\" } drop\n"
                  "    iifname != \"ppnvm*\" accept\n"));
    cr_expect(has("\"ppnvm3\" . 198.18.0.1\n"));
    cr_expect(has(" @gateways4 udp dport 53 dnat ip to ip daddr : 253\n"));
    cr_expect(has(" @gateways4 tcp dport 80 dnat ip to ip daddr : 252\n"));
    cr_expect(has("    ip6 daddr fd5a:1:2:7::1 udp dport 53 dnat ip6 to [fd5a:1:2:7::1]:253\n"));
    cr_expect(has(" 168.63.129.16, "), "where Azure gives a machine its secrets");
    cr_expect_not(has("ct status dnat"), "guests reach what the host forwards");
    cr_expect_eq(vm_nic_rules(&rules, text, 1000), 0);
}

/* Each address that a guest asks from takes a place in a small table of the whole machine. */
Test(rules, a_guest_fills_no_table_of_neighbours)
{
    const struct vm_rules rules = {.guests = guests};
    guests[3] = (struct vm_address){.ipv4 = {[10] = 0xff, 0xff, 198, 18, 7, 2},
                                    .ipv6 = {0xfd, 0x5b, [15] = 2}};
    cr_assert_gt(vm_nic_rules(&rules, text, sizeof(text)), 0);
    cr_expect(has("nd-neighbor-advert } update @neighbours { iifname limit rate "));
    const char *arp = strstr(text, "\ntable arp ppn_vm {\n  set guests4 {\n");
    cr_assert_not_null(arp);
    cr_expect_not_null(strstr(arp, "\"ppnvm3\" . 52:54:00:12:07:02 . 198.18.7.2\n"));
    cr_expect_not_null(strstr(arp, " iifname . arp saddr ether . arp saddr ip != @guests4 drop\n"));
}

static uint32_t lines(void)
{
    uint32_t count = 0;
    for (const char *at = text; (at = strchr(at, '\n')) != NULL; at++)
        count++;
    return count;
}

/* A VM that starts anywhere in a group makes one element more for each family, and no rule. */
Test(rules, of_groups)
{
    static const struct vm_pair pairs[] = {
        {.guest = {{[10] = 0xff, 0xff, 198, 18, 7, 128}, {0xfd, 0x5b, [7] = 7, [15] = 128}},
         .other = {{[10] = 0xff, 0xff, 198, 18, 8, 130}, {0xfd, 0x5b, [7] = 8, [15] = 130}}},
        {.guest = {{[10] = 0xff, 0xff, 198, 18, 7, 128}, {0xfd, 0x5b, [7] = 7, [15] = 128}},
         .other = {.ipv6 = {0xfd, 0x5b, [7] = 9, [15] = 130}}},
    };
    const struct vm_pool known = pool();
    struct vm_rules rules = {.guests = guests, .pool = &known, .pairs = pairs, .pair_count = 1};
    cr_assert_gt(vm_nic_rules(&rules, text, sizeof(text)), 0);
    cr_expect(has("\n198.18.8.130 . 198.18.7.128\n"));
    cr_expect(has("\nfd5b:0:0:8::82 . fd5b:0:0:7::80\n"));
    uint32_t before = lines();
    rules.pair_count = 2;
    cr_assert_gt(vm_nic_rules(&rules, text, sizeof(text)), 0);
    cr_expect_eq(lines(), before + 1);
    cr_expect(has("fd5b:0:0:9::82 . fd5b:0:0:7::80\n"));
}

Test(rules, of_a_rented_machine)
{
    struct vm_pool known = pool();
    const struct vm_rules rules = {.guests = guests, .pool = &known};
    known.rented = true;
    cr_assert_gt(vm_nic_rules(&rules, text, sizeof(text)), 0);
    cr_expect(has("ppnvm*\" ip saddr & 0.0.0.255 == 0.0.0.1 ip saddr & 255.255.255.0 @machines4"));
    cr_expect(has("ppnvm*\" ip6 saddr != fd5b:1:2::/48 ip6 saddr & fffe:"));
    const char *through = strstr(text, "chain through");
    cr_expect_null(strstr(through, "daddr & 255.255.255.0 @machines4"), "its guests reach nobody");
    cr_expect(has(" tcp flags & syn == 0 jump resumed\n"), "but go on in connections from before");
    cr_expect_not(has("jump group"), "and no guest reaches them");
    cr_expect(has("    ct state established,related ct direction reply accept\n"
                  "    oifname \"ppnvm*\" meta skuid != 0 drop\n"),
              "the DNS server answers guests");
    cr_expect_not(has("nfproto ipv4 iifname {") || has("nfproto ipv6 iifname"),
                  "what others forward is theirs");
}

Test(rules, of_devices)
{
    struct vm_pool known = pool();
    const struct vm_rules rules = {.guests = guests, .pool = &known};
    known.device_count = 1;
    known.carries_devices = true;
    known.devices[0] = (struct vm_block){{[10] = 0xff, 0xff, 198, 18, 7, 254},
                                         {0xfd, 0x5b, 0, 1, 0, 2, 0, 7, [15] = 254}};
    cr_assert_gt(vm_nic_rules(&rules, text, sizeof(text)), 0);
    cr_expect(has("set devices4 {\n    type ipv4_addr\n    elements = {\n198.18.7.254\n"));
    cr_expect(has("set devices6 {\n    type ipv6_addr\n    elements = {\nfd5b:1:2:7::fe\n"));
    cr_expect(has("    oifname \"ppn0\" ip daddr @devices4 drop\n"), "nobody reaches them");
    cr_expect(has("    iifname \"ppn0\" ip saddr 198.18.7.0/24 ip saddr @devices4 ip daddr "
                  "198.18.0.1 udp dport 53 "),
              "those of rented machines learn no names");
    cr_expect(has("iifname \"ppn0\" oifname \"ppn0\" ip saddr @devices4 ip daddr & 0.0.0.255 != "
                  "0.0.0.1 ip daddr & 255.255.255.0 @machines4 accept\n"));
    cr_expect(has("    iifname \"ppn0\" oifname \"ppn0\" drop\n"), "no member passes through");
}

Test(rules, of_guests_that_moved_from_or_to_a_rented_machine)
{
    static struct vm_crossings crossings = {
        .count = 2,
        .list = {{.guest = {{[10] = 0xff, 0xff, 198, 18, 7, 5}, {0xfd, 0x5b, [7] = 7, [15] = 5}}},
                 {.guest.ipv6 = {0xfd, 0x5b, [7] = 9, [15] = 6}, .trusted = true}}};
    struct vm_pool known = pool();
    const struct vm_rules rules = {.guests = guests, .pool = &known, .crossings = &crossings};
    known.carries_devices = true;
    cr_assert_gt(vm_nic_rules(&rules, text, sizeof(text)), 0);
    cr_expect(has("set distrusted4 {\n    type ipv4_addr\n    elements = {\n198.18.7.5\n"));
    cr_expect(has("set trusted4 {\n    type ipv4_addr\n  }\n"));
    cr_expect(has("set trusted6 {\n    type ipv6_addr\n    elements = {\nfd5b:0:0:9::6\n"));
    cr_expect_not(has("@machines4 jump group") || has("@machines6 jump group"));
    cr_expect(has("@machines4 ip daddr != @distrusted4 accept\n"), "devices do not reach it");
    crossings.overflow = true;
    cr_assert_gt(vm_nic_rules(&rules, text, sizeof(text)), 0);
    cr_expect_not(has("@trusted") || has("@distrusted") || has("@machines4 jump group"));
}

Test(rules, of_no_member)
{
    const struct vm_rules rules = {.guests = guests};
    cr_assert_gt(vm_nic_rules(&rules, text, sizeof(text)), 0);
    cr_expect_not(has("jump group"));
    cr_expect(has("    oifname != { \"ppnvm*\" } ip daddr != @private accept\n"
                  "    reject with icmpx admin-prohibited\n"));
}

Test(rules, of_the_largest_pool_fit)
{
    static struct vm_block all[PPN_MEMBERS_MAX];
    struct vm_pool known = pool();
    static struct vm_pair pairs[VM_PAIRS_MAX];
    static struct vm_block regrouped[VM_REGROUPED_MAX];
    static struct vm_crossings crossings = {.count = VM_CROSSINGS_MAX};
    const struct vm_rules rules = {.guests = guests,
                                   .pool = &known,
                                   .pairs = pairs,
                                   .pair_count = VM_PAIRS_MAX,
                                   .regrouped = regrouped,
                                   .regrouped_count = VM_REGROUPED_MAX,
                                   .crossings = &crossings};
    for (uint32_t i = 0; i < VM_PAIRS_MAX; i++) {
        memset(pairs[i].guest.ipv6, 0xfd, 16);
        memcpy(pairs[i].guest.ipv4, (uint8_t[16]){[10] = 0xff, 0xff, 172, 116, 118, 254}, 16);
        pairs[i].other = pairs[i].guest;
    }
    for (uint32_t i = 0; i < VM_CROSSINGS_MAX; i++)
        regrouped[i % VM_REGROUPED_MAX] = crossings.list[i].guest = pairs[0].guest;
    known.machines = all;
    known.machine_count = PPN_MEMBERS_MAX;
    known.device_count = VM_DEVICES_MAX;
    memset(known.devices, 0xfd, sizeof(known.devices));
    for (uint32_t i = 0; i < PPN_MEMBERS_MAX; i++) {
        memset(all[i].ipv6, 0xfd, 12);
        memcpy(all[i].ipv4, (uint8_t[16]){[10] = 0xff, 0xff, 172, 116, 118, 0}, 16);
    }
    for (uint32_t i = 0; i < PPN_VMS_MAX; i++) {
        memset(guests[i].ipv6, 0xfd, 16);
        memcpy(guests[i].ipv4, (uint8_t[16]){[10] = 0xff, 0xff, 172, 116, 118, 254}, 16);
    }
    cr_expect_gt(vm_nic_rules(&rules, text, sizeof(text)), 0);
}

/* Each new text costs a process, and many machines may join at once. */
Test(rules, name_other_machines_only_where_that_matters)
{
    struct vm_pool known = pool();
    const struct vm_rules rules = {.guests = guests, .pool = &known};
    cr_assert_gt(vm_nic_rules(&rules, text, sizeof(text)), 0);
    cr_expect_not(has("fd5a:1:2:8::"));
    known.carries_devices = true;
    cr_assert_gt(vm_nic_rules(&rules, text, sizeof(text)), 0);
    cr_expect(has("fd5a:1:2:8::"));
}

Test(rules, refuse_ipv6_only_to_a_guest_that_lacks_it)
{
    struct vm_rules rules = {.guests = guests};
    guests[3] = (struct vm_address){.ipv6 = {0xfd, 0x5b, [15] = 2}};
    guests[4] = (struct vm_address){.ipv6 = {0xfd, 0x5b, [15] = 3}};
    cr_assert_gt(vm_nic_rules(&rules, text, sizeof(text)), 0);
    cr_expect(!has("@ipv4_only"));
    rules.ipv4_only[3] = true;
    cr_assert_gt(vm_nic_rules(&rules, text, sizeof(text)), 0);
    cr_expect(has("elements = {\nfd5b::2\n    }\n  }\n  chain refuse_forward"));
}

Test(rules, of_the_page)
{
    struct vm_pool known = pool();
    const struct vm_rules rules = {.guests = guests, .pool = &known};
    known.device_count = 2;
    known.carries_devices = true;
    known.devices[0] = (struct vm_block){{[10] = 0xff, 0xff, 198, 18, 7, 254}, {0}};
    known.devices[1] = (struct vm_block){{[10] = 0xff, 0xff, 198, 18, 7, 253}, {0}};
    cr_assert_gt(vm_nic_rules(&rules, text, sizeof(text)), 0);
    cr_expect_not(has("page"));
    known.sees_page[1] = true;
    cr_assert_gt(vm_nic_rules(&rules, text, sizeof(text)), 0);
    cr_expect(has("set page4 {\n    type ipv4_addr\n    elements = {\n198.18.7.253\n    }"));
    cr_expect(has("iifname \"ppn0\" ip saddr @page4 ip daddr 198.18.0.1 tcp dport 80 dnat ip to "
                  "198.18.7.1:254\n"));
    cr_expect(has("@page4 ip daddr 198.18.0.1 tcp dport 443 dnat ip to 198.18.7.1:255\n"));
    cr_expect(has("@page4 accept\n    ip daddr 198.18.7.1 tcp dport { 254, 255 } drop\n"));
}
