// SPDX-License-Identifier: ISC
#include "node/keys/router.h"

#include <sodium.h>
#include <string.h>

#include "lib/model/endpoint.h"
#include "lib/os/os_neighbour.h"
#include "lib/os/os_net_tunnel.h"

struct ppn_hash node_router_hash(const struct ppn_hash *network, const uint8_t gateway[static 16],
                                 const uint8_t mac[static 6])
{
    struct ppn_hash hash;
    uint8_t facts[16 + 6];
    memcpy(facts, gateway, 16);
    memcpy(facts + 16, mac, 6);
    crypto_generichash(hash.bytes, PPN_HASH_SIZE, facts, sizeof(facts), network->bytes,
                       PPN_HASH_SIZE);
    return hash;
}

static bool has_ipv4(const char *interface)
{
    struct os_net_addresses addresses;
    if (os_net_addresses(&addresses, NULL) != PPN_OK)
        return false;

    for (uint32_t i = 0; i < addresses.count; i++) {
        const struct os_net_address *own = &addresses.list[i];
        if (ppn_address_is_ipv4(own->address) && !own->link_local &&
            strcmp(own->interface, interface) == 0)
            return true;
    }
    return false;
}

static struct os_net_route without_gateway(struct os_net_route route)
{
    memset(route.gateway, 0, sizeof(route.gateway));
    return route;
}

/* Only an IPv4 route has its source address, because a machine gets new IPv6 addresses without
 * moving. A route that does not lead to the LAN's usual router has no gateway, and only shows moves. */
static struct os_net_route read_route()
{
    struct os_net_route route = os_net_lan_route();
    if (route.interface[0] != '\0') {
        ppn_address_from_ipv4(os_net_lan().address, route.source);
        return route;
    }

    struct os_net_routes any;
    os_net_default_routes(&any);
    memset(any.ipv6.source, 0, sizeof(any.ipv6.source));
    bool has_route4 = any.ipv4.interface[0] != '\0';
    route = os_net_lan_route6();
    if (route.interface[0] == '\0')
        return without_gateway(has_route4 ? any.ipv4 : any.ipv6);

    /* If a VPN hides the IPv4 router, the IPv6 router would not match the stored fingerprint. */
    if (has_route4 && has_ipv4(route.interface))
        return without_gateway(route);
    return route;
}

bool node_router_poll(struct node_router *router, const struct ppn_hash *network,
                      struct ppn_hash *hash)
{
    struct os_net_route route = read_route();
    uint8_t mac[6];
    bool moved = memcmp(&route, &router->route, sizeof(route)) != 0;
    router->route = route;
    *hash = (struct ppn_hash){0};
    if (!ppn_address_is_zero(route.gateway) &&
        os_neighbour_mac(route.interface, route.gateway, mac))
        *hash = node_router_hash(network, route.gateway, mac);
    return moved;
}
