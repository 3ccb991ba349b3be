// SPDX-License-Identifier: ISC
#include "address/router_probe.h"

#include <string.h>

#include "address/lan_link.h"
#include "base/endpoint.h"
#include "encryption/keys/core/release.h"
#include "encryption/keys/router.h"
#include "os/os_net_tunnel.h"
#include "os/os_public.h"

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
    const uint8_t no_mac[PPN_MAC_SIZE] = {hidden}; /* gives a hidden router its own fingerprint */
    return (struct routers_view){
        .link = read_link(probe, stored_link),
        .network = lan->address & lan->mask,
        .fingerprint = router_probe_fingerprint(probe, answered ? probe->router.mac : no_mac),
        .answered = answered,
        .hidden = hidden,
        .is_public = lan->router != 0 && is_public(lan->address)};
}
