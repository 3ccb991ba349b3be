// SPDX-License-Identifier: ISC
#include "node/mesh/networks.h"

#include <string.h>

#include "lib/model/endpoint.h"

bool node_networks_read(struct node_networks *networks, const char *mesh_interface)
{
    struct os_net_addresses addresses;
    struct node_networks now = {.count = 0, .guests = networks->guests};
    struct ppn_failure failure = {0};
    if (os_net_addresses(&addresses, &failure) != PPN_OK)
        return false;
    for (uint32_t i = 0; i < addresses.count && now.count < NODE_NETWORKS_MAX; i++) {
        const struct os_net_address *address = &addresses.list[i];
        if (address->loopback || address->link_local || !address->up ||
            strcmp(address->interface, mesh_interface) == 0)
            continue;
        struct node_network *network = &now.list[now.count++];
        memcpy(network->address, address->address, sizeof(network->address));
        network->length = address->prefix_bits;
    }
    /* The default routes count, too: another network may give this machine the same address. */
    os_net_default_routes(&now.routes);
    bool moved = now.count != networks->count ||
                 memcmp(now.list, networks->list, sizeof(now.list)) != 0 ||
                 memcmp(&now.routes, &networks->routes, sizeof(now.routes)) != 0;
    *networks = now;
    return moved;
}

static bool holds(const struct node_network *network, const uint8_t address[static 16])
{
    uint32_t bits = network->length;
    if (ppn_address_is_ipv4(network->address)) {
        if (!ppn_address_is_ipv4(address))
            return false;
        bits = bits > 32 ? 128 : bits + 96;
    }
    size_t whole = bits / 8;
    uint32_t rest = bits % 8;
    if (memcmp(network->address, address, whole) != 0)
        return false;
    return rest == 0 || ((network->address[whole] ^ address[whole]) >> (8 - rest)) == 0;
}

bool node_networks_hold(const struct node_networks *networks, const uint8_t address[static 16])
{
    for (size_t i = 0; i < networks->count; i++) {
        if (networks->list[i].length > 0 && holds(&networks->list[i], address))
            return true;
    }
    return false;
}

bool node_networks_dialable(const struct node_networks *networks,
                            const struct ppn_endpoint *endpoint, const uint8_t mesh[static 16])
{
    const uint8_t *a = endpoint->address;
    const struct admission_range *guests = &networks->guests;
    uint32_t address = (uint32_t)a[12] << 24 | (uint32_t)a[13] << 16 | (uint32_t)a[14] << 8 | a[15];
    bool guest = guests->bits != 0 && ppn_address_is_ipv4(a) &&
                 (address ^ guests->address) >> (32 - guests->bits) == 0;
    return !guest && path_dialable(endpoint, mesh);
}

size_t node_networks_named(const struct node_networks *networks, const struct ppn_profile *profile,
                           const uint8_t mesh[static 16],
                           struct path_endpoint list[static PPN_ENDPOINTS_MAX])
{
    size_t count = 0;
    for (uint32_t i = 0; i < profile->candidate_count; i++) {
        const struct ppn_candidate *named = &profile->candidates[i];
        bool on_link = node_networks_hold(networks, named->endpoint.address);
        if (node_networks_dialable(networks, &named->endpoint, mesh))
            list[count++] = path_endpoint_of(named, on_link);
    }
    return count;
}

bool node_networks_have_ipv4(const struct node_networks *networks)
{
    for (size_t i = 0; i < networks->count; i++) {
        if (networks->list[i].length > 0 && ppn_address_is_ipv4(networks->list[i].address))
            return true;
    }
    return false;
}
