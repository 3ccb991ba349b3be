// SPDX-License-Identifier: ISC
#pragma once

/* Office PCs. Each is the private shared setting "pc/ID": {"name", "address", "mac", "ports",
 * "number"}.
 *
 * Devices do not connect to the LAN address, which their tunnels do not route and their home network
 * may use too. The PC has the address with its number in the first block of the VMs' range, and the
 * machine where a tunnel ends translates that address (gateway.h).
 *
 * Many LANs have the same addresses, and a router may give an address to another device. So a PC is
 * recognised by its MAC address, which is recorded when the owner enters its address. The router's MAC
 * address must not be stored (docs/internals/routers.md), so the router cannot be a PC.
 *
 * Invariants:
 *   1. Only a trusted machine behind a known router forwards, and only while the recorded MAC address
 *      answers for the PC's address on its LAN.
 *   2. Each packet is checked against the grants, in both directions.
 *   3. No packet is forwarded to an address of the pool.
 *   4. The other tables drop these packets unless this subject's table has marked them.
 *
 *   event or failure                        result
 *   a grant, a port or the PC is removed    open connections are reset at their next packet
 *   the VPN moves to another machine        open connections end, and new ones work there
 *   the VPN's server is at another site     it gives way to a machine that has found a PC and can serve
 *   the router is replaced                  nothing changes, once the pool knows the new router
 *   another device gets the address         nothing is forwarded, and a problem is raised
 *   ppn-node is stopped                     the rules expire (PCS_LEASE_S)
 *   a machine runs 0.6.0                    it forwards nothing, and a person whom it changes loses
 *                                           all PCs
 *   two machines add a PC at once           one of them gets another number (pcs_separate)
 *   two machines change a PC's ports        only the ports that both have stay */

#include <jansson.h>
#include <stdint.h>

#include "lib/base/id.h"
#include "lib/base/name.h"
#include "lib/model/facts.h"

struct node_pool;
struct node_shared;

#define PCS_PREFIX "pc/"

enum {
    PCS_MAX = 64,
    PC_PORTS_MAX = 16,
    PC_DEFAULT_PORT = 3389, /* Remote Desktop */
    PC_NUMBER_FIRST = 2,
    PC_NUMBER_LAST = PC_NUMBER_FIRST + PCS_MAX - 1,
    PC_ADDRESS_TEXT = sizeof("255.255.255.255"),
    PC_PORTS_TEXT = PC_PORTS_MAX * sizeof("65535,")
};

extern const struct shared_rules pcs_rules_of_merging;

/* IPv4 addresses are numbers here. It has no padding, so two may be compared byte by byte. */
struct pc {
    uint32_t address;
    uint16_t ports[PC_PORTS_MAX]; /* ascending; each is for TCP and UDP */
    uint8_t port_count, number;
    uint8_t mac[PPN_MAC_SIZE];
    char id[PPN_UUID_TEXT + 3], name[PPN_NAME_MAX + 1];
};

struct pc_list {
    uint32_t count;
    struct pc at[PCS_MAX];
};

/* A DNS label other than that of the web UI. */
bool pc_name_valid(const char *name);
/* Accepts four decimal numbers. Returns 0 for any other text. */
uint32_t pc_address_parse(const char *text);
/* Returns `text`. */
const char *pc_address_text(uint32_t address, char text[static PC_ADDRESS_TEXT]);
/* Sorts the ports and drops duplicates. Returns false unless `ports` is a list of at most
 * PC_PORTS_MAX port numbers. */
bool pc_ports_read(const json_t *ports, struct pc *pc);
json_t *pc_ports_json(const struct pc *pc);
/* Writes "22,3389", and returns `text`. */
const char *pc_ports_text(const struct pc *pc, char text[static PC_PORTS_TEXT]);

/* Returns false if the id or the value does not describe a PC. */
bool pc_read(const char *id, const json_t *value, struct pc *pc);
json_t *pc_value(const struct pc *pc);

/* Lists the PCs by id. A machine that is not trusted has none. */
void pcs_load(const struct node_shared *shared, struct pc_list *list);
/* Gives a free number to each PC that has the number of an earlier one. */
void pcs_separate(struct pc_list *list);
/* The list must not be full. */
uint8_t pcs_free_number(const struct pc_list *list);
/* `text` is an id or a name. Returns NULL if no PC matches, or if several have that name. */
const struct pc *pcs_find(const struct pc_list *list, const char *text);

/* The first address of the VMs' range. Devices reach a PC at this address plus its number. */
uint32_t pcs_block(const struct node_pool *pool);
