// SPDX-License-Identifier: ISC
#include "services/address/lan_link.h"

#include <net/if.h>

#include "lib/base/hash.h"
#include "lib/os/os_net_tunnel.h"

static uint64_t link_of(uint64_t boot, const char *interface)
{
    uint32_t link[] = {if_nametoindex(interface), os_net_carrier_changes(interface)};
    if (link[0] == 0 || !os_net_has_carrier(interface))
        return 0;
    return ppn_hash64((struct ppn_hash_key){boot, 0}, ppn_slice(link, sizeof(link))) | 1;
}

static bool is_connected(uint64_t boot, uint64_t link)
{
    struct os_net_addresses addresses;
    if (link == 0 || os_net_addresses(&addresses, NULL) != PPN_OK)
        return false;

    for (uint32_t i = 0; i < addresses.count; i++) {
        if (link_of(boot, addresses.list[i].interface) == link)
            return true;
    }
    return false;
}

uint64_t lan_link_read(uint64_t boot, const char *interface, uint64_t stored)
{
    struct os_net_address own;
    uint64_t link = interface[0] != '\0' ? link_of(boot, interface) : 0;
    if (link != 0)
        return link;
    if (is_connected(boot, stored))
        return stored;
    return os_net_guess_lan_address(&own) ? link_of(boot, own.interface) : 0;
}
