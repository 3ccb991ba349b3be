// SPDX-License-Identifier: ISC
#include "vm/net/vm_published_rules.h"

#include <stdio.h>
#include <string.h>

#include "lib/model/endpoint.h"
#include "lib/os/os_address.h"
#include "vm/net/vm_rules_text.h"

enum { LINE_MAX_BYTES = 256 };

static bool is_elsewhere(const struct vm_published *published)
{
    return !ppn_address_is_zero(published->from.ipv6);
}

/* The machine's own address in the mesh. It is the source of the connections that it forwards. */
static void machine_address(const struct vm_block *block, bool ipv4, uint8_t address[static 16])
{
    memcpy(address, ipv4 ? block->ipv4 : block->ipv6, 16);
    address[15] = 1;
    if (!ipv4)
        address[VM_GUEST_BYTE] ^= VM_GUEST_BIT;
}

enum part { PORTS, HELD, NEAR, OPEN, DOORS };

/* One element, or "" where this port has none of that part. */
static void element(const struct vm_published *published, enum part part, bool ipv4,
                    char text[static LINE_MAX_BYTES])
{
    char vm[OS_ENDPOINT_TEXT], at[OS_ENDPOINT_TEXT];
    const char *protocol = published->udp ? "udp" : "tcp";
    const uint8_t *address = ipv4 ? published->ipv4 : published->ipv6;
    bool held = !ppn_address_is_zero(published->address), elsewhere = is_elsewhere(published);
    text[0] = '\0';
    if (ppn_address_is_zero(address) || elsewhere != (part == DOORS) ||
        (part == PORTS && (held || published->proxied)) ||
        ((part == HELD || part == NEAR) && !held))
        return;
    os_address_text(address, vm);
    os_address_text(published->address, at);
    if (part == PORTS)
        (void)snprintf(text, LINE_MAX_BYTES, "%s . %u : %s . %u", protocol, published->port, vm,
                       published->vm_port);
    else if (part == HELD)
        (void)snprintf(text, LINE_MAX_BYTES, "%s . %s . %u : %s . %u", at, protocol,
                       published->port, vm, published->vm_port);
    else if (part == OPEN)
        (void)snprintf(text, LINE_MAX_BYTES, "%s . %s . %u", vm, protocol, published->vm_port);
    else if (part == DOORS) {
        uint8_t from[16];
        if (ppn_address_is_zero(ipv4 ? published->from.ipv4 : published->from.ipv6))
            return;
        machine_address(&published->from, ipv4, from);
        os_address_text(from, at);
        (void)snprintf(text, LINE_MAX_BYTES, "%s . %s . %s . %u", at, vm, protocol,
                       published->vm_port);
    } else {
        uint8_t net[16];
        char lan[OS_ENDPOINT_TEXT];
        memcpy(net, published->address, sizeof(net));
        for (uint32_t bit = published->address_bits; bit < 32; bit++)
            net[12 + bit / 8] &= (uint8_t) ~(0x80U >> bit % 8);
        os_address_text(net, lan);
        (void)snprintf(text, LINE_MAX_BYTES, "%s . %s/%u", at, lan, published->address_bits);
    }
}

/* nft refuses an empty list of elements. Some kinds of sets also refuse duplicates. */
static void add_part(struct ppn_writer *text, const struct vm_rules *rules, enum part part,
                     bool ipv4)
{
    bool any = false;
    for (uint32_t i = 0; i < rules->published_count; i++) {
        char line[LINE_MAX_BYTES], other[LINE_MAX_BYTES];
        bool twice = false;
        element(&rules->published[i], part, ipv4, line);
        for (uint32_t k = 0; line[0] != '\0' && part == NEAR && !twice && k < i; k++) {
            element(&rules->published[k], part, ipv4, other);
            twice = strcmp(line, other) == 0;
        }
        if (line[0] == '\0' || twice)
            continue;
        vm_rules_add(text, "%s%s", any ? ",\n" : "    elements = {\n", line);
        any = true;
    }
    vm_rules_add(text, "%s  }\n", any ? "\n    }\n" : "");
}

/* A guest on the LAN would reply through its LAN card to addresses outside the pool. So clients of
 * its published ports get this machine's address as their source. */
static void add_lan_guests(struct ppn_writer *text, const struct vm_rules *rules, const char *own6)
{
    for (uint32_t i = 0; i < PPN_VMS_MAX; i++) {
        const struct vm_address *guest = &rules->guests[i];
        char address[OS_ENDPOINT_TEXT];
        if (!vm_address_set(guest) || !vm_address_on_lan(guest))
            continue;
        os_address_text(guest->ipv6, address);
        vm_rules_add(text, "    ct status dnat oifname " TAPS " ip6 daddr %s snat ip6 to %s\n",
                     address, own6);
        if (ppn_address_is_zero(guest->ipv4))
            continue;
        os_address_text(guest->ipv4, address);
        vm_rules_add(text, "    ct status dnat oifname " TAPS " ip daddr %s masquerade\n", address);
    }
}

static void add_chains(struct ppn_writer *text, const struct vm_rules *rules)
{
    static const char at_own_addresses[] =
        "    fib daddr type local dnat ip to meta l4proto . th dport map @ports4\n"
        "    fib daddr type local dnat ip6 to meta l4proto . th dport map @ports6\n  }\n";
    bool mesh = rules->pool && rules->pool->mesh[0];
    const char *name = mesh ? rules->pool->mesh : "lo";
    vm_rules_add(
        text,
        "  chain published {\n    type nat hook prerouting priority dstnat; policy accept;\n"
        "    iifname { " TAPS ", \"%s\" } accept\n",
        name);
    vm_rules_add(text,
                 "    ip daddr . ip saddr @near dnat ip to ip daddr . meta l4proto . th dport map "
                 "@held4\n    ip daddr @held accept\n");
    /* Only root listens below 1024, for example SSH. Such a program keeps its port, whoever
     * publishes it. */
    vm_rules_add(
        text, "    meta l4proto { tcp, udp } th dport < 1024 socket wildcard { 0, 1 } accept\n%s",
        at_own_addresses);
    /* For clients on this machine. The kernel does not route packets from 127.0.0.1 to other
     * machines. */
    vm_rules_add(
        text, "  chain published_here {\n    type nat hook output priority -100; policy accept;\n"
              "    ip daddr 127.0.0.0/8 accept\n    ip6 daddr ::1 accept\n");
    vm_rules_add(text, "    dnat ip to ip daddr . meta l4proto . th dport map @held4\n"
                       "    ip daddr @held accept\n");
    vm_rules_add(text, "%s", at_own_addresses);
    if (!mesh)
        return;
    uint8_t own[16];
    char own4[OS_ENDPOINT_TEXT], own6[OS_ENDPOINT_TEXT];
    machine_address(&rules->pool->own, true, own);
    bool has4 = ppn_address_is_ipv4(own);
    os_address_text(own, own4);
    machine_address(&rules->pool->own, false, own);
    os_address_text(own, own6);
    /* Source NAT, so that replies return through this machine. */
    vm_rules_add(text, "  chain published_from {\n"
                       "    type nat hook postrouting priority srcnat - 5; policy accept;\n");
    add_lan_guests(text, rules, own6);
    if (has4)
        vm_rules_add(
            text,
            "    ct status dnat oifname \"%s\" ip daddr . meta l4proto . th dport @open4 snat ip "
            "to %s\n",
            name, own4);
    vm_rules_add(
        text,
        "    ct status dnat oifname \"%s\" ip6 daddr . meta l4proto . th dport @open6 snat ip6 to "
        "%s\n  }\n",
        name, own6);
}

void vm_published_maps(const struct vm_rules *rules, struct ppn_writer *text)
{
    vm_rules_add(text, "  chain " VM_AWAY_CHAIN " {\n  }\n");
    if (rules->published_count == 0)
        return;
    for (uint32_t i = 0; i < 2; i++) {
        bool ipv4 = i == 0;
        unsigned v = ipv4 ? 4 : 6;
        vm_rules_add(
            text,
            "  map ports%u {\n    type inet_proto . inet_service : ipv%u_addr . inet_service\n", v,
            v);
        add_part(text, rules, PORTS, ipv4);
        vm_rules_add(text, "  set open%u {\n    type ipv%u_addr . inet_proto . inet_service\n", v,
                     v);
        add_part(text, rules, OPEN, ipv4);
        vm_rules_add(
            text, "  set doors%u {\n    type ipv%u_addr . ipv%u_addr . inet_proto . inet_service\n",
            v, v, v);
        add_part(text, rules, DOORS, ipv4);
    }
    vm_rules_add(text,
                 "  map held4 {\n    type ipv4_addr . inet_proto . inet_service : ipv4_addr . "
                 "inet_service\n");
    add_part(text, rules, HELD, true);
    vm_rules_add(text, "  set near {\n    type ipv4_addr . ipv4_addr\n    flags interval\n");
    add_part(text, rules, NEAR, true);
    vm_rules_add(text, "  set held {\n    type ipv4_addr\n");
    bool any = false;
    for (uint32_t i = 0; i < rules->published_count; i++) {
        char at[OS_ENDPOINT_TEXT];
        if (ppn_address_is_zero(rules->published[i].address) || is_elsewhere(&rules->published[i]))
            continue;
        os_address_text(rules->published[i].address, at);
        vm_rules_add(text, "%s%s", any ? ",\n" : "    elements = {\n", at);
        any = true;
    }
    vm_rules_add(text, "%s  }\n", any ? "\n    }\n" : "");
    add_chains(text, rules);
}

void vm_published_through(const struct vm_rules *rules, struct ppn_writer *text)
{
    const char *mesh = rules->pool && rules->pool->mesh[0] ? rules->pool->mesh : "lo";
    if (rules->published_count == 0)
        return;
    /* Drop all other packets to a VM's LAN address: other ports, and clients outside the LAN. */
    vm_rules_add(text, "    ip daddr @held drop\n");
    for (uint32_t i = 0; i < 2; i++) {
        const char *v = i == 0 ? "" : "6";
        unsigned number = i == 0 ? 4 : 6;
        vm_rules_add(text,
                     "    ct status dnat ct direction original iifname != { " TAPS ", \"%s\" } "
                     "ip%s daddr . meta l4proto . th dport @open%u jump " VM_AWAY_CHAIN "\n",
                     mesh, v, number);
        vm_rules_add(text,
                     "    ct status dnat ct direction original oifname { " TAPS
                     ", \"%s\" } ip%s daddr . "
                     "meta l4proto . th dport @open%u accept\n",
                     mesh, v, number);
        vm_rules_add(text,
                     "    ct status dnat ct direction reply iifname { " TAPS
                     ", \"%s\" } ip%s saddr . meta "
                     "l4proto . th sport @open%u accept\n",
                     mesh, v, number);
        vm_rules_add(text,
                     "    iifname \"%s\" oifname " TAPS
                     " ip%s saddr . ip%s daddr . meta l4proto . th dport "
                     "@doors%u accept\n",
                     mesh, v, v, number);
    }
    /* Related ICMP errors, such as "packet too big". */
    vm_rules_add(text,
                 "    ct status dnat ct state related iifname { " TAPS ", \"%s\" } meta l4proto { "
                 "icmp, icmpv6 } accept\n",
                 mesh);
}
