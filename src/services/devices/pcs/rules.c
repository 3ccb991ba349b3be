// SPDX-License-Identifier: ISC
#include "services/devices/pcs/rules.h"

#include "lib/base/assert.h"
#include "lib/model/mac.h"
#include "vm/net/vm_rules_text.h"

static_assert(PCS_MAX <= 64, "a set of PCs is a uint64_t");

#define TCP_OR_UDP "meta l4proto { tcp, udp }"

/* The parts of the rules for one PC. */
struct target {
    const char *mesh;
    unsigned number;
    char address[PC_ADDRESS_TEXT], alias[PC_ADDRESS_TEXT], mac[PPN_MAC_TEXT], ports[PC_PORTS_TEXT];
};

typedef void rule_fn(struct ppn_writer *text, const struct target *target);

static void add_each(struct ppn_writer *text, const struct pcs_rules *rules, uint64_t chosen,
                     rule_fn *add)
{
    for (uint32_t i = 0; i < rules->pcs.count; i++) {
        const struct pc *pc = &rules->pcs.at[i];
        struct target target = {.mesh = rules->mesh, .number = pc->number};
        if ((chosen >> i & 1) == 0)
            continue;

        (void)pc_address_text(pc->address, target.address);
        (void)pc_address_text(rules->block + pc->number, target.alias);
        (void)pc_ports_text(pc, target.ports);
        ppn_mac_text(pc->mac, target.mac);
        add(text, &target);
    }
}

/* Writes a set of devices for each PC that has a port and a device, and returns those PCs. */
static uint64_t add_sets(struct ppn_writer *text, const struct pcs_rules *rules)
{
    char address[PC_ADDRESS_TEXT];
    uint64_t granted = 0;
    for (uint32_t i = 0; i < rules->pcs.count; i++) {
        const uint64_t bit = UINT64_C(1) << i;
        for (uint32_t k = 0; rules->pcs.at[i].port_count > 0 && k < rules->device_count; k++) {
            if ((rules->devices[k].granted & bit) == 0)
                continue;

            if ((granted & bit) == 0)
                vm_rules_add(text, "  set devices%u {\n    type ipv4_addr\n    elements = { ",
                             rules->pcs.at[i].number);
            vm_rules_add(text, "%s%s", (granted & bit) != 0 ? "," : "",
                         pc_address_text(rules->devices[k].address, address));
            granted |= bit;
        }
        if ((granted & bit) != 0)
            vm_rules_add(text, " }\n  }\n");
    }
    return granted;
}

static void add_translation(struct ppn_writer *text, const struct target *to)
{
    vm_rules_add(text,
                 "    ip daddr %s iifname \"%s\" ip saddr @devices%u " TCP_OR_UDP
                 " th dport { %s } dnat ip to %s\n",
                 to->alias, to->mesh, to->number, to->ports, to->address);
}

/* The MAC address is checked too, so that no other device can answer before ppn-node notices it. */
static void add_marks(struct ppn_writer *text, const struct target *to)
{
    vm_rules_add(text,
                 "    ip daddr %s iifname \"%s\" oifname @lan ip saddr @devices%u " TCP_OR_UDP
                 " th dport { %s } meta mark set " OFFICE_PC_MARK " accept\n",
                 to->address, to->mesh, to->number, to->ports);
    vm_rules_add(text,
                 "    ip saddr %s iifname @lan oifname \"%s\" ether saddr %s ip daddr "
                 "@devices%u " TCP_OR_UDP " th sport { %s } meta mark set " OFFICE_PC_MARK
                 " accept\n",
                 to->address, to->mesh, to->mac, to->number, to->ports);
}

/* A connection that is still granted is not reset, so it outlasts a loose cable or a restart. */
static void add_pause(struct ppn_writer *text, const struct target *to)
{
    vm_rules_add(text,
                 "    ip daddr %s ip saddr @devices%u tcp dport { %s } drop\n"
                 "    ip saddr %s ip daddr @devices%u tcp sport { %s } drop\n",
                 to->address, to->number, to->ports, to->address, to->number, to->ports);
}

/* These chains are needed without any PC too, because the kernel keeps translating the connections
 * that are open. A PC answers this machine, so it needs no route to the devices. */
static void add_hooks(struct ppn_writer *text, const struct pcs_rules *rules)
{
    static const struct {
        const char *name, *hook, *verdict;
    } chains[] = {{"before", "filter hook forward priority filter - 8", "goto check"},
                  {"after", "filter hook forward priority filter - 3", "meta mark set 0"},
                  {"host", "filter hook input priority filter - 8", "drop"},
                  {"hide", "nat hook postrouting priority srcnat - 6", "masquerade"}};
    char first[PC_ADDRESS_TEXT], last[PC_ADDRESS_TEXT];
    (void)pc_address_text(rules->block + PC_NUMBER_FIRST, first);
    (void)pc_address_text(rules->block + PC_NUMBER_LAST, last);

    for (size_t i = 0; i < sizeof(chains) / sizeof(chains[0]); i++)
        vm_rules_add(text,
                     "  chain %s {\n    type %s;\n"
                     "    ct status dnat ct original ip daddr %s-%s %s\n  }\n",
                     chains[i].name, chains[i].hook, first, last, chains[i].verdict);
}

size_t pcs_rules_text(const struct pcs_rules *rules, char text[static PCS_RULES_TEXT])
{
    struct ppn_writer writer = ppn_writer(text, PCS_RULES_TEXT);
    vm_rules_add(&writer, "table inet " PCS_TABLE " {\n}\ndelete table inet " PCS_TABLE
                          "\ntable inet " PCS_TABLE " {\n");
    const uint64_t granted = add_sets(&writer, rules), forwarded = granted & rules->online;
    if (forwarded != 0)
        vm_rules_add(&writer,
                     "  # renewal %u\n  set lan {\n    type ifname\n    flags timeout\n"
                     "    elements = { \"%s\" timeout %ds }\n  }\n",
                     rules->renewals, rules->lan, PCS_LEASE_S);

    vm_rules_add(&writer,
                 "  chain translate {\n    type nat hook prerouting priority dstnat - 6;\n");
    add_each(&writer, rules, forwarded, add_translation);
    vm_rules_add(&writer, "  }\n  chain check {\n");
    add_each(&writer, rules, forwarded, add_marks);
    add_each(&writer, rules, granted, add_pause);
    vm_rules_add(&writer, "    meta l4proto tcp reject with tcp reset\n    drop\n  }\n");
    add_hooks(&writer, rules);
    vm_rules_add(&writer, "}\n");
    PPN_ASSERT(!writer.overflow);
    return writer.size;
}
