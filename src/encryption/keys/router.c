// SPDX-License-Identifier: ISC
#include "encryption/keys/router.h"

#include <sodium.h>
#include <string.h>

#include "base/endpoint.h"
#include "os/os_neighbour.h"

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

bool node_router_poll(struct node_router *router, const struct ppn_hash *network,
                      struct ppn_hash *hash)
{
    struct os_net_routes routes;
    uint8_t mac[6];
    os_net_default_routes(&routes);
    /* The source address is ignored, because a machine gets new IPv6 addresses without moving. */
    memset(routes.ipv6.source, 0, sizeof(routes.ipv6.source));
    const struct os_net_route *route = routes.ipv4.interface[0] ? &routes.ipv4 : &routes.ipv6;
    bool moved = memcmp(route, &router->route, sizeof(*route)) != 0;
    router->route = *route;
    *hash = (struct ppn_hash){0};
    if (!ppn_address_is_zero(route->gateway) &&
        os_neighbour_mac(route->interface, route->gateway, mac))
        *hash = node_router_hash(network, route->gateway, mac);
    return moved;
}
