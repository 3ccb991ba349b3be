// SPDX-License-Identifier: ISC
#include "vm/net/vm_group_rules.h"

#include <stdio.h>

#include "lib/model/endpoint.h"
#include "lib/os/os_address.h"
#include "vm/net/vm_rules_text.h"

_Static_assert(VM_NUMBER_GROUPED == 0x80, "one bit tells the default group");
_Static_assert(VM_NUMBER_FIRST == 2 && VM_NUMBER_LAST == 0xbe, "as in the table of families");

enum { MATCH_MAX = 160 };

/* The nft syntax for one address family. */
static const struct family {
    const char *ip;
    unsigned version;
    const char *machine; /* the mask for the set of machines */
    const char *zero, *grouped;
    /* matches the last byte of a VM's address, but not that of a machine or a device */
    const char *vm_number;
} families[] = {
    {"ip", 4, MACHINE4, "0.0.0.0", "0.0.0.128", "& 0.0.0.255 == 0.0.0.2-0.0.0.190"},
    {"ip6", 6, MACHINE6, "::", "::80", "& ::ff == ::2-::be"},
};

enum { FAMILIES = sizeof(families) / sizeof(*families) };

/* ---- sets ---- */

static void begin_set(struct ppn_writer *text, const char *name, const struct family *family)
{
    vm_rules_add(text, "  set %s%u {\n    type ipv%u_addr\n", name, family->version,
                 family->version);
}

static void add_address(struct ppn_writer *text, const struct family *family,
                        const struct vm_block *guest, bool *any)
{
    char element[OS_ENDPOINT_TEXT];
    const uint8_t *address = family->version == 4 ? guest->ipv4 : guest->ipv6;
    if (ppn_address_is_zero(address))
        return;
    os_address_text(address, element);
    vm_rules_add(text, "%s%s", *any ? ",\n" : "    elements = {\n", element);
    *any = true;
}

static void end_set(struct ppn_writer *text, bool any)
{
    vm_rules_add(text, "%s  }\n", any ? "\n    }\n" : "");
}

static void add_crossings(struct ppn_writer *text, const struct vm_crossings *crossings,
                          const struct family *family, bool trusted)
{
    bool any = false;
    begin_set(text, trusted ? "trusted" : "distrusted", family);
    for (uint32_t i = 0; i < crossings->count; i++)
        if (crossings->list[i].trusted == trusted)
            add_address(text, family, &crossings->list[i].guest, &any);
    end_set(text, any);
}

static void add_regrouped(struct ppn_writer *text, const struct vm_rules *rules,
                          const struct family *family)
{
    bool any = false;
    begin_set(text, "regrouped", family);
    for (uint32_t i = 0; i < rules->regrouped_count; i++)
        add_address(text, family, &rules->regrouped[i], &any);
    end_set(text, any);
}

/* ---- where a guest is ---- */

static bool has_crossings(const struct vm_rules *rules)
{
    return rules->crossings && rules->crossings->count > 0;
}

/* Writes `match`, then the condition that the `side` address is on one of the owner's machines,
 * then `verdict`. */
static void add_trusted(struct ppn_writer *text, const struct vm_rules *rules,
                        const struct family *family, const char *match, const char *side,
                        const char *verdict)
{
    const char *ip = family->ip;
    unsigned version = family->version;
    if (rules->crossings && rules->crossings->overflow)
        return;
    vm_rules_add(text, "    %s %s %s %s @machines%u", match, ip, side, family->machine, version);
    if (has_crossings(rules))
        vm_rules_add(text, " %s %s != @distrusted%u %s\n    %s %s %s @trusted%u", ip, side, version,
                     verdict, match, ip, side, version);
    vm_rules_add(text, " %s\n", verdict);
}

/* Like add_trusted, for packets into the mesh that go to a guest and not to its machine. */
static void add_to_trusted(struct ppn_writer *text, const struct vm_rules *rules,
                           const struct family *family, const char *from, const char *verdict)
{
    char match[MATCH_MAX + OS_ENDPOINT_TEXT], guests6[OS_ENDPOINT_TEXT];
    os_address_text(rules->pool->network6, guests6);
    if (family->version == 4)
        (void)snprintf(match, sizeof(match), "%s ip daddr & 0.0.0.255 != 0.0.0.1", from);
    else
        (void)snprintf(match, sizeof(match), "%s ip6 daddr %s/48", from, guests6);
    add_trusted(text, rules, family, match, "daddr", verdict);
}

/* VMs on a rented machine are in no group. The owner's machines reach them, but other VMs do
 * not. */
static void add_group_jumps(struct ppn_writer *text, const struct vm_rules *rules)
{
    char in[MATCH_MAX], out[MATCH_MAX];
    if (rules->pool->rented)
        return;
    (void)snprintf(in, sizeof(in), "iifname \"%s\" oifname " TAPS, rules->pool->mesh);
    (void)snprintf(out, sizeof(out), "iifname " TAPS " oifname \"%s\"", rules->pool->mesh);
    for (uint32_t i = 0; i < FAMILIES; i++)
        add_trusted(text, rules, &families[i], in, "saddr", "jump group");
    for (uint32_t i = 0; i < FAMILIES; i++)
        add_to_trusted(text, rules, &families[i], out, "jump group");
}

void vm_group_devices(const struct vm_rules *rules, struct ppn_writer *text)
{
    const char *mesh = rules->pool->mesh;
    for (uint32_t i = 0; i < FAMILIES; i++) {
        char from[MATCH_MAX];
        (void)snprintf(from, sizeof(from), "iifname \"%s\" oifname \"%s\" %s saddr @devices%u",
                       mesh, mesh, families[i].ip, families[i].version);
        add_to_trusted(text, rules, &families[i], from, "accept");
    }
}

/* ---- chains ---- */

/* Writes rules that leave the chain unless the `side` address is in the default group. */
static void add_default_only(struct ppn_writer *text, const struct family *family, const char *side)
{
    for (uint32_t high = 0; high < 2; high++)
        vm_rules_add(text, "    %s %s & %s %s %s %s %s %s@regrouped%u return\n", family->ip, side,
                     family->grouped, high ? "!=" : "==", family->zero, family->ip, side,
                     high ? "!= " : "", family->version);
}

/* Accepts packets between guests of one group. The destination may be here or elsewhere. */
static void add_group(struct ppn_writer *text, const struct vm_rules *rules)
{
    vm_rules_add(text, "  chain group {\n");
    if (rules->regrouped_count == 0)
        vm_rules_add(text,
                     "    ip saddr & 0.0.0.128 == 0.0.0.0 ip daddr & 0.0.0.128 == 0.0.0.0 accept\n"
                     "    ip6 saddr & ::80 == :: ip6 daddr & ::80 == :: accept\n");
    vm_rules_add(text, "    ip saddr . ip daddr @group4 accept\n"
                       "    ip daddr . ip saddr @group4 accept\n"
                       "    ip6 saddr . ip6 daddr @group6 accept\n"
                       "    ip6 daddr . ip6 saddr @group6 accept\n");
    for (uint32_t i = 0; rules->regrouped_count > 0 && i < FAMILIES; i++) {
        add_default_only(text, &families[i], "saddr");
        add_default_only(text, &families[i], "daddr");
    }
    vm_rules_add(text, "%s  }\n", rules->regrouped_count > 0 ? "    accept\n" : "");
}

/* Replies between two VMs are checked like all their packets. Otherwise a VM that left its group or
 * moved to a rented machine could keep using an older connection. */
static void add_replies(struct ppn_writer *text, const struct vm_rules *rules)
{
    vm_rules_add(text, "  chain vm_replies {\n");
    add_group_jumps(text, rules);
    if (!rules->pool->rented)
        vm_rules_add(text, "    iifname " TAPS " oifname " TAPS " jump group\n");
    vm_rules_add(text, "    drop\n  }\n");
}

/* A guest that moved here has open connections that this machine's conntrack never saw, or knows in
 * an old state. If only the guest has something to send, no packet of the client would ever make
 * them known. So the guest may send TCP packets without SYN to all who may connect to it. The
 * client's machine accepts them only as replies. This machine's own devices are left out, because
 * it tracks their connections itself. */
static void add_resumed(struct ppn_writer *text, const struct vm_rules *rules)
{
    const struct vm_pool *pool = rules->pool;
    char guests6[OS_ENDPOINT_TEXT], own4[OS_ENDPOINT_TEXT], own6[OS_ENDPOINT_TEXT];
    os_address_text(pool->network6, guests6);
    os_address_text(pool->own.ipv4, own4);
    os_address_text(pool->own.ipv6, own6);
    vm_rules_add(text,
                 "  chain resumed {\n"
                 "    ip daddr & 0.0.0.255 == 0.0.0.1 ip daddr " MACHINE4 " @machines4 accept\n"
                 "    ip6 daddr != %s/48 ip6 daddr " MACHINE6 " @machines6 accept\n",
                 guests6);
    if (!pool->rented && ppn_address_is_ipv4(pool->own.ipv4))
        vm_rules_add(text, "    ip daddr != %s/24 ip daddr @devices4 accept\n", own4);
    if (!pool->rented)
        vm_rules_add(text, "    ip6 daddr != %s/96 ip6 daddr @devices6 accept\n", own6);
    if (rules->published_count > 0)
        vm_rules_add(text, "    ip daddr . ip saddr . meta l4proto . th sport @doors4 accept\n"
                           "    ip6 daddr . ip6 saddr . meta l4proto . th sport @doors6 accept\n");
    vm_rules_add(text, "  }\n");
}

void vm_group_chains(const struct vm_rules *rules, struct ppn_writer *text)
{
    for (uint32_t i = 0; i < FAMILIES; i++) {
        if (has_crossings(rules)) {
            add_crossings(text, rules->crossings, &families[i], true);
            add_crossings(text, rules->crossings, &families[i], false);
        }
        if (rules->regrouped_count > 0)
            add_regrouped(text, rules, &families[i]);
    }
    add_group(text, rules);
    if (!rules->pool || !rules->pool->mesh[0])
        return;
    add_replies(text, rules);
    add_resumed(text, rules);
}

/* Most packets are between a guest here and another machine. These rules come first, because each
 * rule that a packet meets costs speed (tools/bench network). */
void vm_group_between(const struct vm_rules *rules, struct ppn_writer *text)
{
    const struct vm_pool *pool = rules->pool;
    const char *mesh = pool->mesh;
    for (uint32_t i = 0; i < FAMILIES; i++) {
        const struct family *family = &families[i];
        char range[OS_ENDPOINT_TEXT];
        unsigned bits = family->version == 4 ? pool->range4_bits : 48;
        os_address_text(family->version == 4 ? pool->range4 : pool->network6, range);
        vm_rules_add(text, "    ct direction reply %s daddr %s %s saddr %s", family->ip,
                     family->vm_number, family->ip, family->vm_number);
        vm_rules_add(text, " %s saddr %s/%u %s daddr %s/%u goto vm_replies\n", family->ip, range,
                     bits, family->ip, range, bits);
    }
    vm_rules_add(text,
                 "    iifname \"%s\" oifname " TAPS
                 " ct state established,related ct direction reply accept\n"
                 "    iifname " TAPS
                 " oifname \"%s\" ct state established,related ct direction reply accept\n",
                 mesh, mesh);
    add_group_jumps(text, rules);
    vm_rules_add(text, "    iifname " TAPS " oifname \"%s\" tcp flags & syn == 0 jump resumed\n",
                 mesh);
}
