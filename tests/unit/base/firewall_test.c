// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <string.h>

#include "lib/base/name.h"
#include "lib/base/random.h"
#include "lib/model/firewall.h"

enum { SEEDS = 500 };

static struct ppn_random dice;

static enum ppn_error add(char set[static PPN_OUTBOUND_TEXT], const char *rule)
{
    return ppn_outbound_add(set, rule, strlen(rule), NULL);
}

/* The rules are close together, so that they often overlap. */
static struct ppn_outbound_rule draw_rule(void)
{
    uint32_t host_bits = (uint32_t)ppn_random_below(&dice, 5);
    uint32_t address = 0xc0a80100 | (uint32_t)ppn_random_below(&dice, 16);

    return (struct ppn_outbound_rule){.address = address >> host_bits << host_bits,
                                      .port = (uint16_t)ppn_random_below(&dice, 3),
                                      .bits = (uint8_t)(32 - host_bits)};
}

static struct ppn_firewall draw_firewall(void)
{
    struct ppn_firewall firewall = {.no_internet = ppn_random_below(&dice, 2) != 0};
    char text[PPN_OUTBOUND_RULE_TEXT];

    for (uint64_t i = ppn_random_below(&dice, PPN_OUTBOUND_RULES_MAX + 1); i > 0; i--) {
        ppn_outbound_text(draw_rule(), text);
        cr_assert_eq(add(firewall.outbound, text), PPN_OK, "%s", text);
    }
    return firewall;
}

/* An independent model of what a set of rules allows. */
static bool allows(const struct ppn_firewall *firewall, uint32_t address, uint16_t port)
{
    struct ppn_outbound_rules rules = ppn_outbound_rules(firewall->outbound);

    for (uint32_t i = 0; i < rules.count; i++) {
        struct ppn_outbound_rule rule = rules.list[i];
        if (address - rule.address < 1U << (32 - rule.bits) && (!rule.port || rule.port == port))
            return true;
    }
    return false;
}

Test(firewall, a_rule_is_stored_in_its_shortest_form)
{
    char set[PPN_OUTBOUND_TEXT] = "";

    cr_assert_eq(add(set, "192.168.1.50/32:9100"), PPN_OK);
    cr_assert_eq(add(set, "192.168.1.50:9100"), PPN_OK);
    cr_assert_eq(add(set, "9.9.9.0/24"), PPN_OK);
    cr_assert_eq(add(set, "0.0.0.0/0:443"), PPN_OK);
    cr_expect_str_eq(set, "0.0.0.0/0:443,9.9.9.0/24,192.168.1.50:9100");

    cr_expect_not(ppn_outbound_valid("10.0.0.2,10.0.0.1"));
    cr_expect_not(ppn_outbound_valid("10.0.0.1,"));
}

Test(firewall, a_bad_rule_names_its_fault)
{
    static const char *const cases[][2] = {
        {"", "IPv4 address"},           {"printer", "IPv4 address"},
        {"fd00::1", "IPv4 address"},    {"10.0.0", "IPv4 address"},
        {"10.0.0.256", "IPv4 address"}, {"10.0.0.010", "write 10.0.0.10"},
        {"10.0.0.1 ", "IPv4 address"},  {"10.0.0.1:80/tcp", "IPv4 address"},
        {"10.0.0.0/33", "0 to 32"},     {"10.0.0.0/", "0 to 32"},
        {"10.0.0.1:0", "1 to 65535"},   {"10.0.0.1:4294967376", "1 to 65535"},
        {"10.0.0.1/8", "10.0.0.0/8"},   {"127.0.0.1", "never reach"},
        {"224.0.0.251", "never reach"}, {"169.254.0.0/16:80", "never reach"}};

    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        char set[PPN_OUTBOUND_TEXT] = "10.1.1.1";
        struct ppn_failure failure = {0};

        cr_expect_eq(ppn_outbound_add(set, cases[i][0], strlen(cases[i][0]), &failure),
                     PPN_ERROR_INVALID, "%s", cases[i][0]);
        cr_expect(strstr(failure.text, cases[i][1]), "%s: %s", cases[i][0], failure.text);
        cr_expect_str_eq(set, "10.1.1.1");
    }
}

Test(firewall, the_longest_rules_fit_up_to_the_limit)
{
    char set[PPN_OUTBOUND_TEXT] = "", text[PPN_OUTBOUND_RULE_TEXT];

    for (uint32_t i = 0; i <= PPN_OUTBOUND_RULES_MAX; i++) {
        ppn_outbound_text((struct ppn_outbound_rule){0xc0a8c8c8 + 2 * i, UINT16_MAX, 31}, text);
        cr_assert_eq(add(set, text), i < PPN_OUTBOUND_RULES_MAX ? PPN_OK : PPN_ERROR_INVALID);
    }
    cr_expect_eq(strlen(set), PPN_OUTBOUND_TEXT - 1);
    cr_expect(ppn_outbound_valid(set));
}

Test(firewall, the_order_of_rules_does_not_matter)
{
    for (uint64_t seed = 0; seed < SEEDS; seed++) {
        ppn_random_init(&dice, seed);
        struct ppn_firewall firewall = draw_firewall();
        struct ppn_outbound_rules rules = ppn_outbound_rules(firewall.outbound);
        char reversed[PPN_OUTBOUND_TEXT] = "", text[PPN_OUTBOUND_RULE_TEXT];

        for (uint32_t i = rules.count; i-- > 0;) {
            ppn_outbound_text(rules.list[i], text);
            cr_assert_eq(add(reversed, text), PPN_OK);
        }
        cr_assert_str_eq(reversed, firewall.outbound, "seed %d", (int)seed);
        cr_assert(ppn_outbound_valid(reversed));
    }
}

Test(firewall, an_intersection_allows_only_what_both_allow)
{
    for (uint64_t seed = 0; seed < SEEDS; seed++) {
        ppn_random_init(&dice, seed);
        struct ppn_firewall a = draw_firewall(), b = draw_firewall(), both = a, same = a;

        ppn_firewall_intersect(&both, &b);
        cr_assert_eq(both.no_internet, a.no_internet || b.no_internet);
        for (uint32_t address = 0xc0a80100; address < 0xc0a80110; address++)
            for (uint16_t port = 1; port <= 3; port++)
                cr_assert(!allows(&both, address, port) ||
                              (allows(&a, address, port) && allows(&b, address, port)),
                          "seed %d", (int)seed);

        ppn_firewall_intersect(&same, &a);
        cr_assert(ppn_firewall_equal(&same, &a));

        (void)ppn_text_copy(a.router, sizeof(a.router), "10.0.0.1@02:00:00:00:00:01");
        ppn_firewall_intersect(&same, &a);
        cr_assert_str_empty(same.outbound, "rules for different LANs have nothing in common");
    }
}

Test(firewall, a_router_has_one_form)
{
    char text[PPN_ROUTER_TEXT];

    ppn_router_text(0xc0a80101, (uint8_t[6]){2, 0, 0, 0, 0xab, 9}, text);
    cr_expect_str_eq(text, "192.168.1.1@02:00:00:00:ab:09");
    cr_expect(ppn_router_valid(text));
    cr_expect_not(ppn_router_valid("192.168.1.1"));
    cr_expect_not(ppn_router_valid("192.168.1.1@02:00:00:00:AB:09"));
    cr_expect_not(ppn_router_valid("192.168.1.1@02:00:00:00:ab:09:"));
}
