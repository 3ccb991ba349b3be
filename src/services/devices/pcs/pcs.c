// SPDX-License-Identifier: ISC
#include "services/devices/pcs/pcs.h"

#include <arpa/inet.h>
#include <stdio.h>

#include "lib/base/assert.h"
#include "lib/base/json.h"
#include "lib/model/mac.h"
#include "node/pool/pool.h"
#include "node/pool/shared_settings.h"
#include "node/vms/directory.h"
#include "pool/shared/shared_rules.h"
#include "vm/net/vm_address.h"

static_assert((int)PC_NUMBER_LAST <= (int)VM_NUMBER_LAST, "the VPN's devices have the rest");
static_assert(sizeof(struct pc) == 148, "it has no padding");

/* ---- one PC ---- */

bool pc_name_valid(const char *name)
{
    return ppn_name_valid(name) && strcmp(name, NODE_PAGE_NAME) != 0;
}

uint32_t pc_address_parse(const char *text)
{
    struct in_addr address;
    return inet_pton(AF_INET, text, &address) == 1 ? ntohl(address.s_addr) : 0;
}

const char *pc_address_text(uint32_t address, char text[static PC_ADDRESS_TEXT])
{
    return inet_ntop(AF_INET, &(struct in_addr){htonl(address)}, text, PC_ADDRESS_TEXT);
}

static void add_port(struct pc *pc, uint16_t port)
{
    size_t at = 0;
    while (at < pc->port_count && pc->ports[at] < port)
        at++;
    if (at < pc->port_count && pc->ports[at] == port)
        return;

    for (size_t i = pc->port_count++; i > at; i--)
        pc->ports[i] = pc->ports[i - 1];
    pc->ports[at] = port;
}

bool pc_ports_read(const json_t *ports, struct pc *pc)
{
    memset(pc->ports, 0, sizeof(pc->ports));
    pc->port_count = 0;
    if (!json_is_array(ports) || json_array_size(ports) > PC_PORTS_MAX)
        return false;

    for (size_t i = 0; i < json_array_size(ports); i++) {
        json_int_t port = json_integer_value(json_array_get(ports, i));
        if (port < 1 || port > UINT16_MAX)
            return false;
        add_port(pc, (uint16_t)port);
    }
    return true;
}

json_t *pc_ports_json(const struct pc *pc)
{
    json_t *ports = json_array();
    for (size_t i = 0; i < pc->port_count; i++)
        (void)json_array_append_new(ports, json_integer(pc->ports[i]));
    return ports;
}

const char *pc_ports_text(const struct pc *pc, char text[static PC_PORTS_TEXT])
{
    text[0] = '\0';
    for (size_t i = 0, size = 0; i < pc->port_count; i++)
        size += (size_t)snprintf(text + size, PC_PORTS_TEXT - size, "%s%u", i > 0 ? "," : "",
                                 pc->ports[i]);
    return text;
}

bool pc_read(const char *id, const json_t *value, struct pc *pc)
{
    const uint64_t number = ppn_json_count(value, "number");
    struct ppn_request_id parsed;
    *pc = (struct pc){.address = pc_address_parse(ppn_json_text(value, "address")),
                      .number = (uint8_t)number};
    if (ppn_request_id_parse(id, &parsed) != PPN_OK)
        return false;

    ppn_request_id_text(&parsed, pc->id);
    return strcmp(id, pc->id) == 0 && pc->address != 0 && number >= PC_NUMBER_FIRST &&
           number <= PC_NUMBER_LAST &&
           ppn_text_copy(pc->name, sizeof(pc->name), ppn_json_text(value, "name")) &&
           pc_name_valid(pc->name) && ppn_mac_parse(ppn_json_text(value, "mac"), pc->mac) &&
           pc_ports_read(json_object_get(value, "ports"), pc);
}

json_t *pc_value(const struct pc *pc)
{
    char address[PC_ADDRESS_TEXT], mac[PPN_MAC_TEXT];
    ppn_mac_text(pc->mac, mac);
    return json_pack("{ss ss ss so si}", "name", pc->name, "address",
                     pc_address_text(pc->address, address), "mac", mac, "ports", pc_ports_json(pc),
                     "number", pc->number);
}

/* ---- concurrent changes ---- */

static json_t *common_ports(json_t *later, json_t *earlier)
{
    struct pc one, other, both = {};
    if (!pc_ports_read(later, &one) || !pc_ports_read(earlier, &other))
        return json_array();

    for (size_t i = 0; i < one.port_count; i++) {
        for (size_t k = 0; k < other.port_count; k++) {
            if (one.ports[i] == other.ports[k])
                add_port(&both, one.ports[i]);
        }
    }
    return pc_ports_json(&both);
}

const struct shared_rules pcs_rules_of_merging = {
    .fields =
        (const struct shared_field[]){{.key = "name", .title = "name"},
                                      {.key = "address", .title = "address", .with = {"mac"}},
                                      {.key = "mac", .title = "address", .with = {"address"}},
                                      {.key = "ports", .title = "ports", .choose = common_ports},
                                      {}},
    .removal = SHARED_REMOVAL_IS_FINAL,
    .title = "the office PC",
    .title_key = "name"};

/* ---- all PCs ---- */

static bool has_number(const struct pc_list *list, uint32_t count, uint8_t number)
{
    for (uint32_t i = 0; i < count; i++) {
        if (list->at[i].number == number)
            return true;
    }
    return false;
}

uint8_t pcs_free_number(const struct pc_list *list)
{
    uint8_t number = PC_NUMBER_FIRST;
    while (has_number(list, list->count, number))
        number++;
    PPN_ASSERT(number <= PC_NUMBER_LAST);
    return number;
}

void pcs_separate(struct pc_list *list)
{
    for (uint32_t i = 0; i < list->count; i++) {
        if (has_number(list, i, list->at[i].number))
            list->at[i].number = pcs_free_number(list);
    }
}

void pcs_load(const struct node_shared *shared, struct pc_list *list)
{
    struct node_shared_entry entry;
    list->count = 0;
    for (uint32_t cursor = 0;
         list->count < PCS_MAX && node_shared_next(shared, PCS_PREFIX, &cursor, &entry);)
        list->count +=
            pc_read(entry.name + strlen(PCS_PREFIX), entry.value, &list->at[list->count]);
    pcs_separate(list);
}

const struct pc *pcs_find(const struct pc_list *list, const char *text)
{
    const struct pc *found = nullptr;
    uint32_t count = 0;
    for (const struct pc *pc = list->at; pc < list->at + list->count; pc++) {
        if (strcmp(pc->id, text) == 0)
            return pc;
        if (strcmp(pc->name, text) == 0 && count++ == 0)
            found = pc;
    }
    return count == 1 ? found : nullptr;
}

uint32_t pcs_block(const struct node_pool *pool)
{
    uint8_t page[16];
    node_page_address(pool, page);
    return ppn_read_u32(page + 12) & ~UINT32_C(0xff);
}
