// SPDX-License-Identifier: ISC
#include "services/address/router_probe.h"

#include <string.h>

#include "lib/model/endpoint.h"
#include "lib/os/os_net_tunnel.h"
#include "lib/os/os_public.h"
#include "node/keys/router.h"
#include "pool/keys/release.h"
#include "services/address/lan_link.h"

/* No device has these addresses. They give a silent and a hidden router different fingerprints. */
static const uint8_t silent_mac[PPN_MAC_SIZE] = {};
static const uint8_t hidden_mac[PPN_MAC_SIZE] = {1};

uint32_t router_probe_fingerprint(const struct router_probe *probe,
                                  const uint8_t mac[static PPN_MAC_SIZE])
{
    struct ppn_hash hash = node_router_hash(&probe->network, probe->router.route.gateway, mac);
    return keys_fingerprint(&hash, &probe->salt);
}

/* A machine that has lost its default route is still on the same link. */
static uint64_t read_link(struct router_probe *probe, uint64_t stored)
{
    if (probe->router.route.interface[0] != '\0')
        memcpy(probe->interface, probe->router.route.interface, sizeof(probe->interface));
    return lan_link_read(probe->boot, probe->interface, stored);
}

static uint32_t read_hidden_network()
{
    struct os_net_address own;
    if (!os_net_guess_lan_address(&own) || !ppn_address_is_ipv4(own.address))
        return 0;
    return ppn_read_u32(own.address + 12) & (uint32_t)(UINT64_MAX << (32 - own.prefix_bits));
}

static bool is_public(uint32_t ipv4)
{
    uint8_t address[16];
    ppn_address_from_ipv4(ipv4, address);
    return os_address_is_public(address);
}

struct routers_view router_probe_read(struct router_probe *probe, const struct os_net_lan *lan,
                                      uint64_t stored_link)
{
    (void)vm_router_update(&probe->router);
    bool answered = probe->router.name[0] != '\0';
    bool hidden = !answered && os_net_router_is_hidden();
    const uint8_t *no_mac = hidden ? hidden_mac : silent_mac;
    return (struct routers_view){
        .link = read_link(probe, stored_link),
        .network = hidden ? read_hidden_network() : lan->address & lan->mask,
        .fingerprint = router_probe_fingerprint(probe, answered ? probe->router.mac : no_mac),
        .answered = answered,
        .hidden = hidden,
        .is_stationary = probe->is_stationary,
        .is_public = lan->router != 0 && is_public(lan->address)};
}
