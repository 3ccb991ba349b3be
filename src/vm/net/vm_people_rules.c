// SPDX-License-Identifier: ISC
#include "vm/net/vm_people_rules.h"

#include <string.h>

#include "lib/model/endpoint.h"
#include "lib/os/os_address.h"
#include "vm/net/vm_rules_text.h"

uint16_t vm_people_dns_port(const uint8_t range4[static 16], const uint8_t address[static 16])
{
    int vpn = memcmp(range4, address, 15) == 0 ? VM_PEOPLE_DEVICES_MAX / 2 : 0;
    return (uint16_t)(VM_PEOPLE_DNS_PORT_FIRST + vpn + address[15] - (VM_NUMBER_LAST + 1));
}

static bool has_people(const struct vm_pool *pool)
{
    return pool && pool->mesh[0] && memchr(pool->personal, true, pool->device_count) != NULL;
}

/* Returns false if the block has no address of this family. */
static bool address_text(const struct vm_block *block, int version,
                         char text[static OS_ENDPOINT_TEXT])
{
    const uint8_t *address = version == 4 ? block->ipv4 : block->ipv6;
    os_address_text(address, text);
    return !ppn_address_is_zero(address);
}

static void add_sets(const struct vm_rules *rules, int version, struct ppn_writer *text)
{
    const struct vm_pool *pool = rules->pool;
    char device[OS_ENDPOINT_TEXT], guest[OS_ENDPOINT_TEXT];
    uint32_t count = 0;
    vm_rules_add(text, "  set personal%d {\n    type ipv%d_addr\n", version, version);
    for (uint32_t i = 0; i < pool->device_count; i++) {
        if (pool->personal[i] && address_text(&pool->devices[i], version, device))
            vm_rules_add(text, "%s%s", count++ > 0 ? ",\n" : "    elements = {\n", device);
    }
    vm_rules_add(text, "%s  }\n  set granted%d {\n    type ipv%d_addr . ipv%d_addr\n",
                 count > 0 ? "\n    }\n" : "", version, version, version);
    count = 0;
    for (uint32_t i = 0; i < rules->grant_count; i++) {
        if (address_text(&rules->grants[i].other, version, device) &&
            address_text(&rules->grants[i].guest, version, guest))
            vm_rules_add(text, "%s%s . %s", count++ > 0 ? ",\n" : "    elements = {\n", device,
                         guest);
    }
    vm_rules_add(text, "%s  }\n", count > 0 ? "\n    }\n" : "");
}

/* This chain comes before the one that leads all other devices to the main DNS server. */
static void add_dns(const struct vm_pool *pool, struct ppn_writer *text)
{
    static const char *const protocols[] = {"udp", "tcp"};
    char server[OS_ENDPOINT_TEXT], device[OS_ENDPOINT_TEXT];
    uint8_t first[16];
    memcpy(first, pool->range4, sizeof(first));
    first[15] = 1;
    os_address_text(first, server);
    vm_rules_add(text, "  chain people_dns {\n"
                       "    type nat hook prerouting priority dstnat - 4; policy accept;\n");
    for (uint32_t i = 0; i < pool->device_count; i++) {
        if (!pool->personal[i] || !pool->sees_page[i])
            continue;
        os_address_text(pool->devices[i].ipv4, device);
        for (uint32_t k = 0; k < 2; k++)
            vm_rules_add(text,
                         "    iifname \"%s\" ip saddr %s ip daddr %s %s dport 53 redirect to :%d\n",
                         pool->mesh, device, server, protocols[k],
                         vm_people_dns_port(pool->range4, pool->devices[i].ipv4));
    }
    vm_rules_add(text, "  }\n");
}

void vm_people_chains(const struct vm_rules *rules, struct ppn_writer *text)
{
    if (!has_people(rules->pool))
        return;
    add_sets(rules, 4, text);
    add_sets(rules, 6, text);
    add_dns(rules->pool, text);
    /* Errors such as "packet too big" come from the machines on the way, and not from the VM. */
    vm_rules_add(text, "  chain people {\n"
                       "    type filter hook forward priority filter - 6; policy accept;\n"
                       "    meta mark " OFFICE_PC_MARK " accept\n"
                       "    ip saddr @personal4 ip saddr . ip daddr != @granted4 drop\n"
                       "    ip6 saddr @personal6 ip6 saddr . ip6 daddr != @granted6 drop\n"
                       "    ct state related meta l4proto { icmp, icmpv6 } accept\n"
                       "    ip daddr @personal4 ip daddr . ip saddr != @granted4 drop\n"
                       "    ip6 daddr @personal6 ip6 daddr . ip6 saddr != @granted6 drop\n  }\n");
}

void vm_people_input(const struct vm_rules *rules, struct ppn_writer *text)
{
    const struct vm_pool *pool = rules->pool;
    char device[OS_ENDPOINT_TEXT];
    if (!has_people(pool))
        return;
    vm_rules_add(text, "    ip saddr @personal4 meta l4proto { tcp, udp } th dport %d drop\n",
                 VM_NIC_DNS_PORT);
    for (uint32_t i = 0; i < pool->device_count; i++) {
        if (pool->personal[i] && pool->sees_page[i] && address_text(&pool->devices[i], 4, device))
            vm_rules_add(text,
                         "    iifname \"%s\" ip saddr %s ct status dnat meta l4proto { tcp, udp } "
                         "th dport %d accept\n",
                         pool->mesh, device,
                         vm_people_dns_port(pool->range4, pool->devices[i].ipv4));
    }
}
