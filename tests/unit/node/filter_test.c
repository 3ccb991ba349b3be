// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <string.h>

#include "node/mesh/filter.h"

static char text[NODE_FILTER_TEXT_MAX];
static uint8_t operators[PPN_MEMBERS_MAX][16];
static const uint8_t own[16] = {0xfd, 1, [15] = 1};
static const uint8_t own4[16] = {[10] = 0xff, 0xff, 198, 18, 7, 1};

#define CLAMP(hook, interface, remote)                                                             \
    "  chain clamp_" hook " {\n    " interface " { \"ppn0\", \"lo\" } return\n"                    \
    "    ip " remote " { 10.0.0.0/8, 172.16.0.0/12, 192.168.0.0/16, 198.18.0.0/15 } return\n"      \
    "    ip6 " remote " != 2000::/3 return\n    tcp option maxseg size set 1300\n  }\n"            \
    "  chain syn_" hook " {\n    type filter hook " hook " priority mangle; policy accept;\n"      \
    "    tcp flags & syn == syn jump clamp_" hook "\n  }\n"

Test(filter, what_members_reach)
{
    static const uint16_t open[] = {445, 8080};
    operators[0][0] = operators[1][0] = 0xfd;
    operators[0][15] = 2;
    operators[1][15] = 3;
    struct node_filter_rules rules = {.interface = "ppn0",
                                      .address = own,
                                      .guests4 = own4,
                                      .open = open,
                                      .open_count = 2,
                                      .operators = operators,
                                      .operator_count = 2};
    cr_assert_eq(node_filter_text(&rules, text, sizeof(text)), strlen(text));
    cr_expect_str_eq(
        text,
        "table inet ppn_mesh {\n}\ndelete table inet ppn_mesh\ntable inet ppn_mesh {\n"
        "  set operators {\n    type ipv6_addr\n    elements = { fd00::2,\nfd00::3 }\n  }\n"
        "  chain in {\n    type filter hook input priority filter - 5; policy accept;\n"
        "    ip6 daddr fd01::1 iifname != { \"ppn0\", \"lo\", \"ppnvm*\" } drop\n"
        "    ip daddr 198.18.7.1 iifname != { \"ppn0\", \"lo\", \"ppnvm*\" } drop\n"
        "    iifname != \"ppn0\" accept\n"
        "    ct state established,related ct direction reply accept\n"
        "    ct status dnat meta l4proto { tcp, udp } th dport 253 accept\n"
        "    ct status dnat meta nfproto ipv4 tcp dport { 254, 255 } accept\n"
        "    ct status dnat meta nfproto ipv4 meta l4proto { tcp, udp } th dport 256-383 accept\n"
        "    meta nfproto ipv4 drop\n    ip6 saddr fd00::/48 drop\n"
        "    icmpv6 type { destination-unreachable, packet-too-big, time-exceeded, "
        "parameter-problem, echo-request, echo-reply } accept\n"
        "    tcp dport 7441 accept\n    udp dport { 7441, 7442 } accept\n"
        "    meta l4proto { tcp, udp } th dport { 445, 8080 } accept\n"
        "    tcp dport 22 ip6 saddr @operators accept\n    drop\n  }\n"
        "  chain through {\n    type filter hook forward priority filter - 5; policy accept;\n"
        "    iifname \"ppn0\" oifname \"ppnvm*\" accept\n"
        "    iifname \"ppnvm*\" oifname \"ppn0\" accept\n"
        "    ct status dnat ct direction original iifname != \"ppn0\" accept\n"
        "    ct status dnat ct direction reply oifname != \"ppn0\" accept\n"
        "    meta mark 0x70706e02 accept\n"
        "    iifname \"ppn0\" oifname != \"ppn0\" drop\n"
        "    oifname \"ppn0\" iifname != \"ppn0\" drop\n  }\n" CLAMP(
            "prerouting", "iifname", "saddr") CLAMP("postrouting", "oifname", "daddr") "}\n");
    rules.open_count = rules.operator_count = 0;
    cr_assert_eq(node_filter_text(&rules, text, sizeof(text)), strlen(text));
    cr_expect_null(strstr(text, "elements"), "nft takes no empty list");
    cr_expect_null(strstr(text, "445"));
}

Test(filter, all_members_fit)
{
    static uint16_t open[64];
    memset(operators, 0xfd, sizeof(operators));
    memset(open, 0xff, sizeof(open));
    struct node_filter_rules rules = {.interface = "fifteen-letters",
                                      .address = operators[0],
                                      .open = open,
                                      .open_count = 64,
                                      .operators = operators,
                                      .operator_count = PPN_MEMBERS_MAX};
    cr_assert_eq(node_filter_text(&rules, text, sizeof(text)), strlen(text));
}
