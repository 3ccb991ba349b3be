// SPDX-License-Identifier: ISC
#include "services/devices/pcs/lan.h"

#include "lib/base/json.h"
#include "lib/model/endpoint.h"
#include "lib/os/os_neighbour.h"
#include "node/pool/flows.h"
#include "node/pool/shared_settings.h"
#include "node/reach/outbound.h"

void pcs_lan_read(const struct node_flows *flows, struct pcs_lan *lan)
{
    const struct node_pool *pool = flows->pool;
    const json_t *vpn = node_shared_get(flows->shared, "vpn/config");
    *lan =
        (struct pcs_lan){.closed = node_outbound_closed(pool, flows->directory, &pool->identity.id),
                         .vpn_address = pc_address_parse(ppn_json_text(vpn, "address"))};
    if (!node_shared_trusted(pool, &pool->identity.id) ||
        pool->load.router == PPN_ROUTER_UNREPORTED || ppn_router_closes(pool->load.router) ||
        os_net_addresses(&lan->own, nullptr) != PPN_OK)
        return;

    os_net_lan_interface(lan->interface);
    lan->carrier_changes = os_net_carrier_changes(lan->interface);
}

static uint32_t ipv4_of(const struct os_net_address *own)
{
    return ppn_address_is_ipv4(own->address) ? ppn_read_u32(own->address + 12) : 0;
}

/* The first and the last address of a network belong to no computer. */
bool pcs_lan_has(const struct pcs_lan *lan, uint32_t address)
{
    for (uint32_t i = 0; i < lan->own.count; i++) {
        const struct os_net_address *own = &lan->own.list[i];
        if (ipv4_of(own) == 0 || strcmp(own->interface, lan->interface) != 0)
            continue;

        uint32_t hosts = (uint32_t)(UINT64_C(0xffffffff) >> own->prefix_bits);
        uint32_t first = ipv4_of(own) & ~hosts;
        if (address > first && address < (first | hosts))
            return true;
    }
    return false;
}

/* If the pool has too many addresses to list, any address may be one of them. */
bool pcs_lan_is_pool_address(const struct pcs_lan *lan, uint32_t address)
{
    for (uint32_t i = 0; i < lan->own.count; i++) {
        if (ipv4_of(&lan->own.list[i]) == address)
            return true;
    }
    return address == lan->vpn_address || lan->closed.addresses->overflow ||
           vm_closed_covers(&lan->closed,
                            (struct ppn_outbound_rule){.address = address, .bits = 32});
}

bool pcs_lan_is_router(const struct pcs_lan *lan, uint32_t address,
                       const uint8_t mac[static PPN_MAC_SIZE])
{
    const uint32_t router = os_net_lan().router;
    uint8_t routers_mac[PPN_MAC_SIZE];
    return address == router || (router != 0 && pcs_lan_ask(lan, router, routers_mac) &&
                                 memcmp(mac, routers_mac, sizeof(routers_mac)) == 0);
}

bool pcs_lan_ask(const struct pcs_lan *lan, uint32_t address, uint8_t mac[static PPN_MAC_SIZE])
{
    uint8_t mapped[16];
    ppn_address_from_ipv4(address, mapped);
    bool answered = os_neighbour_mac(lan->interface, mapped, mac);
    if (answered)
        os_neighbour_verify(lan->interface, mapped);
    return answered;
}
