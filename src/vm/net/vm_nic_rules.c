// SPDX-License-Identifier: ISC
#include "vm/net/vm_nic_rules.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/assert.h"
#include "lib/model/endpoint.h"
#include "lib/os/os_address.h"
#include "vm/net/vm_closed_rules.h"
#include "vm/net/vm_published_rules.h"
#include "vm/net/vm_ranges.h"
#include "vm/net/vm_rules_text.h"

struct text {
    char *at;
    size_t size, capacity;
    bool overflow;
};

static void add(struct text *text, const char *format, ...) __attribute__((format(printf, 2, 3)));

static void add(struct text *text, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    size_t room = text->capacity - text->size;
    int length = vsnprintf(text->at + text->size, room, format, arguments);
    va_end(arguments);
    if (length < 0 || (size_t)length >= room)
        text->overflow = true;
    else
        text->size += (size_t)length;
}

static void add_part(struct text *text, const struct vm_rules *rules,
                     void (*write)(const struct vm_rules *, struct ppn_writer *))
{
    struct ppn_writer writer = ppn_writer(text->at + text->size, text->capacity - text->size);
    write(rules, &writer);
    text->size += writer.size;
    text->overflow = text->overflow || writer.overflow;
}

/* nft refuses an empty list of elements. */
static void add_element(struct text *text, bool *any, const char *element)
{
    add(text, "%s%s", *any ? ",\n" : "    elements = {\n", element);
    *any = true;
}

static void end_set(struct text *text, bool any)
{
    add(text, "%s  }\n", any ? "\n    }\n" : "");
}

/* Which card sends with which addresses. */
static void add_guests(struct text *text, const struct vm_address *guests, bool ipv4)
{
    bool any = false;
    add(text, "  set guests%d {\n    type ifname . ether_addr . ipv%d_addr\n", ipv4 ? 4 : 6,
        ipv4 ? 4 : 6);
    for (uint32_t slot = 0; slot < PPN_VMS_MAX; slot++) {
        const uint8_t *address = ipv4 ? guests[slot].ipv4 : guests[slot].ipv6;
        char element[OS_ENDPOINT_TEXT + 48], ip[OS_ENDPOINT_TEXT];
        uint8_t m[6];
        if (!vm_address_set(&guests[slot]) || ppn_address_is_ipv4(address) != ipv4)
            continue;
        vm_address_mac(&guests[slot], m);
        os_address_text(address, ip);
        (void)snprintf(element, sizeof(element),
                       "\"" VM_TAP_PREFIX "%u\" . %02x:%02x:%02x:%02x:%02x:%02x . %s", slot, m[0],
                       m[1], m[2], m[3], m[4], m[5], ip);
        add_element(text, &any, element);
        /* A guest asks fe80::1 for names from its card's link-local address (EUI-64). The kernel
         * forwards nothing from there. */
        if (!ipv4)
            add(text, ",\n%.*sfe80::%02x%02x:%02xff:fe%02x:%02x%02x",
                (int)(strlen(element) - strlen(ip)), element, m[0] ^ 2U, m[1], m[2], m[3], m[4],
                m[5]);
    }
    end_set(text, any);
}

/* The host's end of each card. Many taps have the same address, and the kernel's routes (nft's
 * `fib`) name only the oldest of them as its interface. */
static void add_gateways(struct text *text, const struct vm_address *guests)
{
    bool any = false;
    add(text, "  set gateways4 {\n    type ifname . ipv4_addr\n");
    for (uint32_t slot = 0; slot < PPN_VMS_MAX; slot++) {
        char element[OS_ENDPOINT_TEXT + 24], ip[OS_ENDPOINT_TEXT];
        uint8_t gateway[16];
        if (!vm_address_set(&guests[slot]) || !ppn_address_is_ipv4(guests[slot].ipv4))
            continue;
        vm_address_gateway(&guests[slot], gateway);
        os_address_text(gateway, ip);
        (void)snprintf(element, sizeof(element), "\"" VM_TAP_PREFIX "%u\" . %s", slot, ip);
        add_element(text, &any, element);
    }
    end_set(text, any);
}

static void add_machines(struct text *text, const struct vm_pool *pool, bool ipv4)
{
    bool any = false;
    add(text, "  set machines%d {\n    type ipv%d_addr\n", ipv4 ? 4 : 6, ipv4 ? 4 : 6);
    for (uint32_t i = 0; pool && i < pool->machine_count; i++) {
        char element[OS_ENDPOINT_TEXT];
        uint8_t address[16];
        memcpy(address, ipv4 ? pool->machines[i].ipv4 : pool->machines[i].ipv6, sizeof(address));
        if (ppn_address_is_ipv4(address) != ipv4)
            continue;
        if (!ipv4)
            address[VM_GUEST_BYTE] &= (uint8_t)~VM_GUEST_BIT;
        os_address_text(address, element);
        add_element(text, &any, element);
    }
    end_set(text, any);
}

/* Pairs, and not a group for each address: nftables cannot compare the groups that it finds for two
 * addresses. The start of a VM adds elements and no rule. */
static void add_pairs(struct text *text, const struct vm_rules *rules, bool ipv4)
{
    bool any = false;
    const char *type = ipv4 ? "ipv4_addr" : "ipv6_addr";
    add(text, "  set group%d {\n    type %s . %s\n", ipv4 ? 4 : 6, type, type);
    for (uint32_t i = 0; i < rules->pair_count; i++) {
        const struct vm_pair *pair = &rules->pairs[i];
        const uint8_t *guest = ipv4 ? pair->guest.ipv4 : pair->guest.ipv6;
        const uint8_t *other = ipv4 ? pair->other.ipv4 : pair->other.ipv6;
        char element[2 * OS_ENDPOINT_TEXT + 4], to[OS_ENDPOINT_TEXT], from[OS_ENDPOINT_TEXT];
        if (ppn_address_is_ipv4(guest) != ipv4 || ppn_address_is_ipv4(other) != ipv4)
            continue;
        os_address_text(guest, to);
        os_address_text(other, from);
        (void)snprintf(element, sizeof(element), "%s . %s", from, to);
        add_element(text, &any, element);
    }
    end_set(text, any);
}

static void add_devices(struct text *text, const struct vm_pool *pool, bool ipv4)
{
    bool any = false;
    add(text, "  set devices%d {\n    type ipv%d_addr\n", ipv4 ? 4 : 6, ipv4 ? 4 : 6);
    for (uint32_t i = 0; pool && i < pool->device_count; i++) {
        const uint8_t *address = ipv4 ? pool->devices[i].ipv4 : pool->devices[i].ipv6;
        char element[OS_ENDPOINT_TEXT];
        if (address[0] == 0 && !ppn_address_is_ipv4(address))
            continue;
        os_address_text(address, element);
        add_element(text, &any, element);
    }
    end_set(text, any);
}

static bool has_page(const struct vm_pool *pool)
{
    return pool && pool->mesh[0] && memchr(pool->sees_page, true, pool->device_count) != NULL;
}

/* Leads ports 80 and 443 of the range's first address to ppn-web, for the devices that have a right. Only
 * their own tunnels bring these source addresses to the mesh interface. */
static void add_page(struct text *text, const struct vm_pool *pool)
{
    char address[OS_ENDPOINT_TEXT], own[OS_ENDPOINT_TEXT];
    uint8_t first[16];
    bool any = false;
    if (!has_page(pool))
        return;
    add(text, "  set page4 {\n    type ipv4_addr\n");
    for (uint32_t i = 0; i < pool->device_count; i++) {
        os_address_text(pool->devices[i].ipv4, address);
        if (pool->sees_page[i])
            add_element(text, &any, address);
    }
    end_set(text, any);
    memcpy(first, pool->range4, sizeof(first));
    first[15] = 1;
    os_address_text(first, address);
    memcpy(first, pool->own.ipv4, sizeof(first));
    first[15] = 1;
    os_address_text(first, own);
    add(text,
        "  chain page {\n    type nat hook prerouting priority dstnat - 5; policy accept;\n"
        "    iifname \"%s\" ip saddr @page4 ip daddr %s tcp dport 80 dnat ip to %s:%d\n"
        "    iifname \"%s\" ip saddr @page4 ip daddr %s tcp dport 443 dnat ip to %s:%d\n  }\n",
        pool->mesh, address, own, VM_NIC_PAGE_PORT, pool->mesh, address, own, VM_NIC_PAGE_TLS_PORT);
    add(text,
        "  chain page_only {\n    type filter hook input priority filter - 6; policy accept;\n"
        "    iifname \"%s\" ip saddr @page4 accept\n"
        "    ip daddr %s tcp dport { %d, %d } drop\n  }\n",
        pool->mesh, own, VM_NIC_PAGE_PORT, VM_NIC_PAGE_TLS_PORT);
}

/* The other machines matter only to guests and devices here. Without those the text stays the same
 * when members come and go, and no nft has to run. */
static bool machines_matter(const struct vm_rules *rules)
{
    for (uint32_t slot = 0; slot < PPN_VMS_MAX; slot++)
        if (vm_address_set(&rules->guests[slot]))
            return true;
    return rules->pool && rules->pool->carries_devices;
}

static void add_private(struct text *text)
{
    char range[PPN_OUTBOUND_RULE_TEXT];
    add(text, "  set private {\n    type ipv4_addr\n    flags interval\n    elements = {");
    for (uint32_t i = 0; i < VM_PRIVATE_RANGES; i++) {
        ppn_outbound_text(vm_private_ranges[i], range);
        add(text, "%s %s", i > 0 ? "," : "", range);
    }
    add(text, " }\n  }\n");
}

static void add_sets(struct text *text, const struct vm_rules *rules)
{
    const struct vm_pool *machines = machines_matter(rules) ? rules->pool : NULL;
    add_guests(text, rules->guests, true);
    add_guests(text, rules->guests, false);
    add_gateways(text, rules->guests);
    add_machines(text, machines, true);
    add_machines(text, machines, false);
    add_pairs(text, rules, true);
    add_pairs(text, rules, false);
    add_devices(text, rules->pool, true);
    add_devices(text, rules->pool, false);
    add(text, "  set neighbours {\n    type ifname\n    size %d\n    flags dynamic\n  }\n",
        PPN_VMS_MAX);
    add_private(text);
}

#define NEIGHBOURS "icmpv6 type { nd-neighbor-solicit, nd-neighbor-advert }"

/* The kernel's neighbour table has 1024 entries for all interfaces together. A guest that fills it
 * would disconnect this machine. The guest chooses its link-local addresses itself, so only their
 * rate can be limited. */
#define FEW "update @neighbours { iifname limit rate 10/second burst 20 packets }"

/* The same for IPv4. A table of the family inet sees no ARP. */
static void add_arp(struct text *text, const struct vm_address *guests)
{
    add(text, "table arp " VM_NIC_TABLE " {\n}\ndelete table arp " VM_NIC_TABLE
              "\ntable arp " VM_NIC_TABLE " {\n");
    add_guests(text, guests, true);
    add(text, "  chain in {\n    type filter hook input priority filter; policy accept;\n"
              "    iifname " TAPS " iifname . arp saddr ether . arp saddr ip != @guests4 drop\n"
              "  }\n}\n");
}

/* Rules against forged source addresses, and for packets from guests to this machine. */
static void add_guards(struct text *text, const struct vm_rules *rules)
{
    const struct vm_pool *pool = rules->pool;
    add(text, "  chain spoof {\n"
              "    type filter hook prerouting priority raw; policy accept;\n"
              "    iifname != " TAPS " accept\n"
              "    iifname . ether saddr . ip saddr @guests4 accept\n"
              "    iifname . ether saddr . ip6 saddr @guests6 accept\n"
              "    ip6 daddr { fe80::/10, ff02::/16 } " NEIGHBOURS " " FEW " accept\n"
              "    drop\n  }\n");
    add(text, "  chain host {\n    type filter hook input priority filter - 5; policy accept;\n");
    add_part(text, rules, vm_filter_input);
    add(text,
        "    " TO_GATEWAY4 " meta l4proto { tcp, udp } th dport %d accept\n"
        "    " TO_GATEWAY6 " meta l4proto { tcp, udp } th dport %d accept\n"
        "    " TO_GATEWAY4 " tcp dport %d accept\n"
        "    iifname " TAPS " jump guest\n",
        VM_NIC_DNS_PORT, VM_NIC_DNS_PORT, VM_NIC_CERTIFICATE_PORT);
    if (pool && pool->mesh[0]) {
        char guests4[OS_ENDPOINT_TEXT], guests6[OS_ENDPOINT_TEXT];
        os_address_text(pool->range4, guests4);
        os_address_text(pool->network6, guests6);
        add_part(text, rules, vm_people_input);
        if (pool->carries_devices)
            add(text,
                "    iifname \"%s\" ip saddr @devices4 ct status dnat meta l4proto { tcp, udp } th "
                "dport %d accept\n",
                pool->mesh, VM_NIC_DNS_PORT);
        if (has_page(pool))
            add(text,
                "    iifname \"%s\" ip saddr @page4 ct status dnat tcp dport { %d, %d } accept\n",
                pool->mesh, VM_NIC_PAGE_PORT, VM_NIC_PAGE_TLS_PORT);
        add(text,
            "    iifname \"%s\" ip saddr %s/%u ip saddr & 0.0.0.255 != 0.0.0.1 jump guest\n"
            "    iifname \"%s\" ip6 saddr %s/48 jump guest\n",
            pool->mesh, guests4, pool->range4_bits, pool->mesh, guests6);
    }
    add(text, "  }\n  chain guest {\n"
              "    ct state established,related ct direction reply accept\n"
              "    " NEIGHBOURS " accept\n"
              "    drop\n  }\n");
}

/* ", "NAME"" for a set of interfaces, or "". */
static const char *mesh_too(const struct vm_pool *pool, char text[static OS_INTERFACE_NAME_MAX + 5])
{
    text[0] = 0;
    if (pool && pool->mesh[0])
        (void)snprintf(text, OS_INTERFACE_NAME_MAX + 5, ", \"%s\"", pool->mesh);
    return text;
}

/* Redirects DNS queries to PPN's server: those from VMs to their gateway, and those from this
 * machine to its own mesh address. A VM's requests for its certificate take the same way. */
static void add_dns(struct text *text, const struct vm_pool *pool)
{
    static const char *const protocols[] = {"udp", "tcp"};
    char own[OS_ENDPOINT_TEXT];
    add(text, "  chain dns {\n    type nat hook prerouting priority dstnat; policy accept;\n");
    /* Not `redirect`: it takes the tap's first address, which may be another program's. */
    for (uint32_t i = 0; i < 2; i++)
        add(text,
            "    " TO_GATEWAY4 " %s dport 53 dnat ip to ip daddr : %d\n"
            "    " TO_GATEWAY6 " %s dport 53 dnat ip6 to [fe80::1]:%d\n",
            protocols[i], VM_NIC_DNS_PORT, protocols[i], VM_NIC_DNS_PORT);
    add(text, "    " TO_GATEWAY4 " tcp dport 80 dnat ip to ip daddr : %d\n",
        VM_NIC_CERTIFICATE_PORT);
    if (pool && pool->carries_devices && ppn_address_is_ipv4(pool->own.ipv4)) {
        uint8_t gateway[16];
        char block[OS_ENDPOINT_TEXT];
        os_address_text(pool->own.ipv4, block);
        memcpy(gateway, pool->range4, sizeof(gateway));
        gateway[15] = 1;
        os_address_text(gateway, own);
        /* Only for devices whose tunnel ends here, so that rented machines do not learn names. */
        for (uint32_t i = 0; i < 2; i++)
            add(text,
                "    iifname \"%s\" ip saddr %s/24 ip saddr @devices4 ip daddr %s %s dport 53 "
                "redirect to :%d\n",
                pool->mesh, block, own, protocols[i], VM_NIC_DNS_PORT);
    }
    add(text, "  }\n");
    if (!pool || !pool->mesh[0])
        return;
    uint8_t address[16];
    memcpy(address, pool->own.ipv6, sizeof(address));
    address[VM_GUEST_BYTE] ^= VM_GUEST_BIT;
    address[15] = 1;
    os_address_text(address, own);
    add(text, "  chain own_dns {\n    type nat hook output priority -100; policy accept;\n");
    for (uint32_t i = 0; i < 2; i++)
        add(text, "    ip6 daddr %s %s dport 53 dnat ip6 to [%s]:%d\n", own, protocols[i], own,
            VM_NIC_DNS_PORT);
    add(text, "  }\n");
}

static void add_nat(struct text *text, const struct vm_pool *pool)
{
    char mesh[OS_INTERFACE_NAME_MAX + 5];
    add(text,
        "  chain hide {\n    type nat hook postrouting priority srcnat; policy accept;\n"
        "    meta nfproto ipv4 iifname " TAPS " oifname != { " TAPS "%s } masquerade\n  }\n",
        mesh_too(pool, mesh));
}

/* Rules for devices. They must come after the rules that accept replies. */
static void add_device_rules(struct text *text, const struct vm_rules *rules)
{
    const struct vm_pool *pool = rules->pool;
    const char *mesh = pool->mesh;
    add(text,
        "    oifname \"%s\" ip daddr @devices4 drop\n"
        "    oifname \"%s\" ip6 daddr @devices6 drop\n",
        mesh, mesh);
    if (!pool->rented)
        add(text,
            "    iifname \"%s\" oifname " TAPS " ip saddr @devices4 accept\n"
            "    iifname \"%s\" oifname " TAPS " ip6 saddr @devices6 accept\n",
            mesh, mesh);
    if (pool->carries_devices)
        add_part(text, rules, vm_group_devices);
    add(text, "    iifname \"%s\" oifname \"%s\" drop\n", mesh, mesh);
}

/* Rules for packets to guests. */
static void add_inwards(struct text *text, const struct vm_rules *rules)
{
    const struct vm_pool *pool = rules->pool;
    if (pool && pool->mesh[0]) {
        const char *mesh = pool->mesh;
        char guests4[OS_ENDPOINT_TEXT], guests6[OS_ENDPOINT_TEXT];
        os_address_text(pool->range4, guests4);
        os_address_text(pool->network6, guests6);
        if (pool->carries_devices)
            add(text, "    meta mark " OFFICE_PC_MARK " accept\n");
        /* A source address of the pool is trusted only on the mesh interface and on taps. */
        add(text,
            "    oifname " TAPS " iifname != { " TAPS ", \"%s\" } ip saddr %s/%u drop\n"
            "    oifname " TAPS " iifname != { " TAPS ", \"%s\" } ip6 saddr %s/48 drop\n",
            mesh, guests4, pool->range4_bits, mesh, guests6);
        add_part(text, rules, vm_published_through);
        add(text,
            "    oifname \"%s\" iifname != { " TAPS ", \"%s\" } drop\n"
            "    iifname \"%s\" oifname != { " TAPS ", \"%s\" } drop\n",
            mesh, mesh, mesh, mesh);
        add(text,
            "    oifname { " TAPS ", \"%s\" } ct state established,related ct direction reply "
            "accept\n",
            mesh);
        add_device_rules(text, rules);
        add(text,
            "    iifname \"%s\" oifname " TAPS " ip saddr & 0.0.0.255 == 0.0.0.1 ip saddr " MACHINE4
            " @machines4 accept\n"
            "    iifname \"%s\" oifname " TAPS " ip6 saddr != %s/48 ip6 saddr " MACHINE6
            " @machines6 accept\n",
            mesh, mesh, guests6);
    } else {
        add_part(text, rules, vm_published_through);
        add(text, "    oifname " TAPS " ct state established,related ct direction reply accept\n");
    }
    if (pool && !pool->rented)
        add(text, "    iifname " TAPS " oifname " TAPS " jump group\n");
    add(text, "    iifname " TAPS " oifname " TAPS " reject with icmpx admin-prohibited\n"
              "    oifname " TAPS " drop\n");
}

/* Drops packets that are not for a guest, on interfaces where only PPN enabled forwarding. Without
 * PPN the kernel would not forward them either. */
static void add_uplinks(struct text *text, const struct vm_rules *rules)
{
    const struct vm_uplinks *uplinks = &rules->uplinks;
    char mesh[OS_INTERFACE_NAME_MAX + 5];
    if (rules->forwards6)
        add(text, "    meta nfproto ipv6 iifname != { " TAPS "%s } drop\n",
            mesh_too(rules->pool, mesh));
    if (uplinks->count == 0)
        return;
    add(text, "    meta nfproto ipv4 iifname { ");
    for (uint32_t i = 0; i < uplinks->count; i++)
        add(text, "%s\"%s\"", i > 0 ? ", " : "", uplinks->names[i]);
    add(text, " } drop\n");
}

/* Rules for packets from guests. */
static void add_outwards(struct text *text, const struct vm_rules *rules)
{
    char mesh[OS_INTERFACE_NAME_MAX + 5];
    add(text, "    iifname != " TAPS " accept\n");
    add_part(text, rules, vm_filter_outwards);
    add(text,
        "    oifname != { " TAPS "%s } ip daddr != @private accept\n"
        "    reject with icmpx admin-prohibited\n",
        mesh_too(rules->pool, mesh));
}

/* Refuses IPv6 connections to guests that would never answer them: from clients of published ports,
 * and from machines that still know the address by name. These chains follow all others, so a
 * packet that is forbidden anyway gets no answer. Without such guests they cost nothing. */
static void add_ipv4_only(struct text *text, const struct vm_rules *rules)
{
    static const char *const hooks[] = {"forward", "output"};
    bool any = false;
    add(text, "  set ipv4_only {\n    type ipv6_addr\n");
    for (uint32_t slot = 0; slot < PPN_VMS_MAX; slot++) {
        char address[OS_ENDPOINT_TEXT];
        if (!rules->ipv4_only[slot] || !vm_address_set(&rules->guests[slot]))
            continue;
        os_address_text(rules->guests[slot].ipv6, address);
        add_element(text, &any, address);
    }
    end_set(text, any);
    for (uint32_t i = 0; any && i < 2; i++)
        add(text,
            "  chain refuse_%s {\n    type filter hook %s priority filter - 4; policy accept;\n"
            "    ip6 daddr @ipv4_only meta l4proto tcp reject with tcp reset\n"
            "    ip6 daddr @ipv4_only reject with icmpv6 addr-unreachable\n  }\n",
            hooks[i], hooks[i]);
}

size_t vm_nic_rules(const struct vm_rules *rules, char *buffer, size_t capacity)
{
    struct text text = {buffer, 0, capacity, false};
    /* Declared, deleted, declared: replaced in one transaction whether it was there or not. */
    add(&text, "table inet " VM_NIC_TABLE " {\n}\ndelete table inet " VM_NIC_TABLE
               "\ntable inet " VM_NIC_TABLE " {\n");
    add_sets(&text, rules);
    add_page(&text, rules->pool);
    add_part(&text, rules, vm_people_chains);
    add_guards(&text, rules);
    add_dns(&text, rules->pool);
    add_nat(&text, rules->pool);
    add_part(&text, rules, vm_published_maps);
    /* On the owner's machines, every user may connect to VMs. On a rented machine only root
     * (ppn-node) may, except for published ports. Replies pass, because the DNS server does not run
     * as root. */
    if (!rules->pool || rules->pool->rented) {
        add(&text, "  chain ssh {\n"
                   "    type filter hook output priority filter - 5; policy accept;\n"
                   "    ct state established,related ct direction reply accept\n");
        if (rules->published_count > 0)
            add(&text, "    ip daddr . meta l4proto . th dport @open4 accept\n"
                       "    ip6 daddr . meta l4proto . th dport @open6 accept\n");
        add(&text, "    oifname " TAPS " meta skuid != 0 drop\n  }\n");
    }
    add_ipv4_only(&text, rules);
    add_part(&text, rules, vm_closed_rules);
    add_part(&text, rules, vm_group_chains);
    add_part(&text, rules, vm_filter_chains);
    add(&text, "  chain through {\n"
               "    type filter hook forward priority filter - 5; policy accept;\n");
    if (rules->pool && rules->pool->mesh[0])
        add_part(&text, rules, vm_group_between);
    add_inwards(&text, rules);
    add_uplinks(&text, rules);
    add_outwards(&text, rules);
    add(&text, "  }\n}\n");
    add_part(&text, rules, vm_filter_guard);
    add_arp(&text, rules->guests);
    return text.overflow ? 0 : text.size;
}
