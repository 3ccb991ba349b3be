// SPDX-License-Identifier: ISC
#include "services/devices/vpn/rules.h"

#include "lib/base/assert.h"
#include "lib/model/endpoint.h"
#include "lib/os/os_address.h"
#include "vm/net/vm_nic.h"
#include "vm/net/vm_rules_text.h"

struct addresses {
    char ipv4[OS_ENDPOINT_TEXT], ipv6[OS_ENDPOINT_TEXT];
};

static struct addresses text_of(const struct vm_block *block)
{
    struct addresses text;
    os_address_text(block->ipv4, text.ipv4);
    os_address_text(block->ipv6, text.ipv6);
    return text;
}

/* WireGuard answers only at the floating address. A router that forwards to a machine's own address
 * therefore fails immediately, rather than on the day when that machine dies. */
static void add_guards(struct ppn_writer *text, const struct vpn_rules *rules, const char *address)
{
    vm_rules_add(text, "  chain raw {\n    type filter hook prerouting priority raw;\n"
                       "    iifname \"" VPN_INTERFACE "\" drop\n  }\n");
    vm_rules_add(text, "  chain in {\n    type filter hook input priority filter - 6;\n");
    if (rules->relayed) /* the relay's packets are replies to the bind */
        vm_rules_add(text, "    udp dport %u ct direction reply accept\n", rules->port);
    vm_rules_add(text, "    udp dport %u ct status ! dnat drop\n  }\n", rules->port);
    vm_rules_add(text,
                 "  chain through {\n    type filter hook forward priority filter - 6;\n"
                 "    ip daddr %s drop\n",
                 address);
    /* The VMs' rules leave this check to the machine where a tunnel ends, which they identify by
     * the address block. */
    const struct addresses block = text_of(&rules->block);
    if (rules->serves)
        vm_rules_add(text,
                     "    ct direction original ip daddr %s/24 drop\n"
                     "    ct direction original ip6 daddr %s/120 drop\n",
                     block.ipv4, block.ipv6);
    vm_rules_add(text, "  }\n");
}

static void add_redirects(struct ppn_writer *text, const struct vpn_rules *rules,
                          const char *address)
{
    struct vm_block dns = rules->block;
    dns.ipv4[15] = 1;
    vm_rules_add(text,
                 "  chain redirects {\n    type nat hook prerouting priority dstnat - 2;\n"
                 "    ip daddr %s udp dport %u redirect\n",
                 address, rules->port);
    if (rules->serves)
        vm_rules_add(text,
                     "    iifname \"%s\" ip saddr %s/24 ip daddr %s meta l4proto { tcp, udp } "
                     "th dport 53 redirect to :%d\n",
                     rules->mesh, text_of(&rules->block).ipv4, text_of(&dns).ipv4, VM_NIC_DNS_PORT);
    vm_rules_add(text, "  }\n");
}

size_t vpn_rules_text(const struct vpn_rules *rules, char text[static VPN_RULES_TEXT])
{
    struct ppn_writer writer = ppn_writer(text, VPN_RULES_TEXT);
    char address[OS_ENDPOINT_TEXT];
    os_address_text(rules->address, address);
    vm_rules_add(&writer, "table inet " VPN_TABLE " {\n}\ndelete table inet " VPN_TABLE
                          "\ntable inet " VPN_TABLE " {\n");
    if (!ppn_address_is_zero(rules->address)) {
        add_guards(&writer, rules, address);
        add_redirects(&writer, rules, address);
    }
    vm_rules_add(&writer, "}\n");
    PPN_ASSERT(!writer.overflow);
    return writer.size;
}

size_t vpn_tc_text(const struct vpn_rules *rules, char text[static VPN_TC_TEXT])
{
    struct ppn_writer writer = ppn_writer(text, VPN_TC_TEXT);
    const struct addresses block = text_of(&rules->block);
    const char *mesh = rules->mesh;
    bool on = !ppn_address_is_zero(rules->address);
    vm_rules_add(&writer, "qdisc replace dev %s clsact\nfilter delete dev %s egress\n", mesh, mesh);
    if (on)
        vm_rules_add(&writer,
                     "qdisc replace dev " VPN_INTERFACE " clsact\n"
                     "filter delete dev " VPN_INTERFACE " ingress\n"
                     "filter add dev " VPN_INTERFACE " ingress protocol all u32 match u32 0 0 "
                     "action mirred ingress redirect dev %s\n",
                     mesh);
    if (on && rules->serves)
        vm_rules_add(&writer,
                     "filter add dev %s egress protocol ip pref 1 u32 match ip dst %s/24 "
                     "action mirred egress redirect dev " VPN_INTERFACE "\n"
                     "filter add dev %s egress protocol ipv6 pref 2 u32 match ip6 dst %s/120 "
                     "action mirred egress redirect dev " VPN_INTERFACE "\n",
                     mesh, block.ipv4, mesh, block.ipv6);
    PPN_ASSERT(!writer.overflow);
    return writer.size;
}
