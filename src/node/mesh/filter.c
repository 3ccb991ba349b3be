// SPDX-License-Identifier: ISC
#include "node/mesh/filter.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/assert.h"
#include "lib/base/log.h"
#include "lib/model/endpoint.h"
#include "lib/model/rights.h"
#include "lib/os/os_address.h"
#include "lib/os/os_nft_table.h"
#include "node/pool/pool.h"
#include "pool/admission/admission.h"
#include "vm/net/vm_nic.h"
#include "vm/net/vm_rules_text.h"
#include "vm/net/vm_tap.h"

_Static_assert((int)NODE_FILTER_TEXT_MAX <= (int)OS_NFT_TEXT_MAX, "all members may operate");

struct node_filter {
    const struct node_pool *pool;
    struct node_filter_hooks hooks;
    struct os_nft_table *table; /* NULL: not started, or plain */
    bool told;                  /* the first attempt to load the rules has ended */
    bool awaited;               /* the mesh waits for the rules */
};

/* Writes "" for an empty list, because nft refuses one. */
static void ports_rule(const struct node_filter_rules *rules, char *text, size_t capacity)
{
    size_t size = 0;
    text[0] = '\0';
    for (uint32_t i = 0; i < rules->open_count; i++)
        size += (size_t)snprintf(text + size, capacity - size, "%s%u",
                                 i == 0 ? "    meta l4proto { tcp, udp } th dport { " : ", ",
                                 (unsigned)rules->open[i]);
    if (size > 0)
        size += (size_t)snprintf(text + size, capacity - size, " } accept\n");
    PPN_ASSERT(size < capacity);
}

static void guests4_rule(const struct node_filter_rules *rules, char *text, size_t capacity)
{
    char address[OS_ENDPOINT_TEXT];
    text[0] = '\0';
    if (rules->guests4 == NULL || !ppn_address_is_ipv4(rules->guests4))
        return;
    os_address_text(rules->guests4, address);
    int size =
        snprintf(text, capacity,
                 "    ip daddr %s iifname != { \"%s\", \"lo\", \"" VM_TAP_PREFIX "*\" } drop\n",
                 address, rules->interface);
    PPN_ASSERT(size > 0 && (size_t)size < capacity);
}

/* "ct status dnat" in the chain "through": this machine forwards published ports into the mesh.
 * The rules for VMs name these ports (vm/net/vm_published.h).
 *
 * "ct direction reply": answers pass, but each packet of a connection that a member opened is
 * checked by its port. So the connection ends when the right or the setting that allowed it
 * ends.
 *
 * Rules for frequent packets come first. A cheap comparison comes before a lookup in a set. */
static const char chains[] =
    "  chain in {\n"
    "    type filter hook input priority filter - 5; policy accept;\n"
    "    ip6 daddr %s iifname != { \"%s\", \"lo\", \"" VM_TAP_PREFIX "*\" } drop\n"
    "%s"
    "    iifname != \"%s\" accept\n"
    "    ct state established,related ct direction reply accept\n"
    "    ct status dnat meta l4proto { tcp, udp } th dport %d accept\n"
    "    ct status dnat meta nfproto ipv4 tcp dport { %d, %d } accept\n"
    "    ct status dnat meta nfproto ipv4 meta l4proto { tcp, udp } th dport %d-%d accept\n"
    "    meta nfproto ipv4 drop\n"
    "    ip6 saddr %s/48 drop\n"
    "    icmpv6 type { destination-unreachable, packet-too-big, time-exceeded, parameter-problem, "
    "echo-request, echo-reply } accept\n"
    "    tcp dport %d accept\n"
    "    udp dport { %d, %d } accept\n"
    "%s"
    "    tcp dport 22 ip6 saddr @operators accept\n"
    "    drop\n  }\n"
    "  chain through {\n"
    "    type filter hook forward priority filter - 5; policy accept;\n"
    "    iifname \"%s\" oifname \"" VM_TAP_PREFIX "*\" accept\n"
    "    iifname \"" VM_TAP_PREFIX "*\" oifname \"%s\" accept\n"
    "    ct status dnat ct direction original iifname != \"%s\" accept\n"
    "    ct status dnat ct direction reply oifname != \"%s\" accept\n"
    "    meta mark " OFFICE_PC_MARK " accept\n"
    "    iifname \"%s\" oifname != \"%s\" drop\n"
    "    oifname \"%s\" iifname != \"%s\" drop\n  }\n";

/* Lowers the MSS that a SYN from or to the internet announces. The kernel never raises one. */
static size_t clamp_chain(const char *mesh, bool incoming, char *text, size_t capacity)
{
    const char *hook = incoming ? "prerouting" : "postrouting";
    const char *remote = incoming ? "saddr" : "daddr";
    return (size_t)snprintf(
        text, capacity,
        "  chain clamp_%s {\n"
        "    %s { \"%s\", \"lo\" } return\n"
        "    ip %s { 10.0.0.0/8, 172.16.0.0/12, 192.168.0.0/16, 198.18.0.0/15 } return\n"
        "    ip6 %s != 2000::/3 return\n"
        "    tcp option maxseg size set %d\n  }\n"
        "  chain syn_%s {\n"
        "    type filter hook %s priority mangle; policy accept;\n"
        "    tcp flags & syn == syn jump clamp_%s\n  }\n",
        hook, incoming ? "iifname" : "oifname", mesh, remote, remote, NODE_FILTER_MSS, hook, hook,
        hook);
}

size_t node_filter_text(const struct node_filter_rules *rules, char *text, size_t capacity)
{
    char address[OS_ENDPOINT_TEXT], ports[NODE_OPEN_MAX * 7 + 64];
    char own4[OS_ENDPOINT_TEXT + 64], guests[OS_ENDPOINT_TEXT];
    uint8_t network[16];
    const char *mesh = rules->interface;
    PPN_ASSERT(capacity >= NODE_FILTER_TEXT_MAX && rules->operator_count <= PPN_MEMBERS_MAX &&
               rules->open_count <= NODE_OPEN_MAX);
    /* The text declares the table, deletes it and declares it again. This replaces the table in one
     * transaction, and also works if there was none. */
    size_t size = (size_t)snprintf(text, capacity,
                                   "table inet " NODE_FILTER_TABLE " {\n}\n"
                                   "delete table inet " NODE_FILTER_TABLE "\n"
                                   "table inet " NODE_FILTER_TABLE " {\n"
                                   "  set operators {\n    type ipv6_addr\n");
    for (uint32_t i = 0; i < rules->operator_count; i++) {
        os_address_text(rules->operators[i], address);
        size += (size_t)snprintf(text + size, capacity - size, "%s%s",
                                 i == 0 ? "    elements = { " : ",\n", address);
    }
    size += (size_t)snprintf(text + size, capacity - size, "%s  }\n",
                             rules->operator_count > 0 ? " }\n" : "");
    os_address_text(rules->address, address);
    ports_rule(rules, ports, sizeof(ports));
    guests4_rule(rules, own4, sizeof(own4));
    admission_guest_network(rules->address, network);
    os_address_text(network, guests);
    size += (size_t)snprintf(text + size, capacity - size, chains, address, mesh, own4, mesh,
                             VM_NIC_DNS_PORT, VM_NIC_PAGE_PORT, VM_NIC_PAGE_TLS_PORT,
                             VM_PEOPLE_DNS_PORT_FIRST, VM_PEOPLE_DNS_PORT_LAST, guests,
                             PPN_PORT_PEER, PPN_PORT_GOSSIP, PPN_PORT_PROBE_REQUEST, ports, mesh,
                             mesh, mesh, mesh, mesh, mesh, mesh, mesh);
    size += clamp_chain(mesh, true, text + size, capacity - size);
    size += clamp_chain(mesh, false, text + size, capacity - size);
    size += (size_t)snprintf(text + size, capacity - size, "}\n");
    PPN_ASSERT(size < capacity);
    return size;
}

static size_t write_rules(void *context, char *text, size_t capacity)
{
    const struct node_filter *filter = context;
    const struct node_pool *pool = filter->pool;
    static uint8_t operators[PPN_MEMBERS_MAX][16];
    struct node_filter_rules rules = {.interface = pool->options.interface,
                                      .address = pool->mesh_address,
                                      .open = pool->options.open,
                                      .open_count = pool->options.open_count,
                                      .operators = operators};
    const struct admission_member *self = admission_member_by_id(pool->log, &pool->identity.id);
    uint8_t guests4[16] = {0};
    if (self != NULL && ppn_address_is_ipv4(self->guests4)) {
        memcpy(guests4, self->guests4, sizeof(guests4));
        guests4[15] = 1;
        rules.guests4 = guests4;
    }
    struct node_member member;
    uint32_t cursor = 0;
    while (rules.operator_count < PPN_MEMBERS_MAX && node_member_next(pool, &cursor, &member)) {
        if ((member.rights & PPN_RIGHT_OPERATE) != 0)
            memcpy(operators[rules.operator_count++], member.address, sizeof(member.address));
    }
    return node_filter_text(&rules, text, capacity);
}

static void on_change(void *context)
{
    struct node_filter *filter = context;
    const char *why = os_nft_table_problem(filter->table);
    filter->told = true;
    if (why[0] != '\0') {
        ppn_log(PPN_LOG_ERROR, "mesh-unfiltered",
                "cause=\"%s\" text=\"other members may reach every service of this machine\"", why);
    }
    node_tell_alarms(filter->pool);
    if (filter->awaited) {
        filter->awaited = false;
        filter->hooks.settled(filter->hooks.context);
    }
}

struct node_filter *node_filter_new(const struct node_pool *pool,
                                    const struct node_filter_hooks *hooks)
{
    struct node_filter *filter = calloc(1, sizeof(*filter));
    if (filter == NULL)
        return NULL;
    filter->pool = pool;
    filter->hooks = *hooks;
    return filter;
}

enum ppn_error node_filter_start(struct node_filter *filter, struct ppn_failure *failure)
{
    struct os_nft_table_config config = {.name = NODE_FILTER_TABLE,
                                         .text_max = NODE_FILTER_TEXT_MAX,
                                         .write = write_rules,
                                         .on_change = on_change,
                                         .context = filter};
    if (filter->table != NULL || filter->pool->options.mesh == NODE_MESH_PLAIN)
        return PPN_OK;
    return os_nft_table_open(filter->pool->loop, &config, &filter->table, failure);
}

void node_filter_free(struct node_filter *filter)
{
    if (filter == NULL)
        return;
    if (filter->table != NULL)
        os_nft_table_close(filter->table);
    free(filter);
}

bool node_filter_settled(struct node_filter *filter)
{
    if (filter->table == NULL || filter->told)
        return true;
    filter->awaited = true;
    return false;
}

void node_filter_members(struct node_filter *filter)
{
    if (filter->table != NULL)
        os_nft_table_update(filter->table);
}

const char *node_filter_problem(const struct node_filter *filter)
{
    if (!filter->told)
        return NULL;
    const char *why = os_nft_table_problem(filter->table);
    if (why[0] != '\0')
        return why;
    return os_nft_table_stands(filter->table) ? NULL : "another program removed them";
}
