// SPDX-License-Identifier: ISC
#include "address/lan_link.h"

#include <net/if.h>

#include "base/hash.h"

static uint64_t link_of(uint64_t boot, const char *interface)
{
    uint32_t link[] = {if_nametoindex(interface), os_net_carrier_changes(interface)};
    if (link[0] == 0)
        return 0;
    return ppn_hash64((struct ppn_hash_key){boot, 0}, ppn_slice(link, sizeof(link))) | 1;
}

uint64_t lan_link_read(uint64_t boot, const char *interface, uint64_t stored)
{
    struct os_net_addresses addresses;
    uint64_t first = 0;
    if (interface[0] != '\0')
        return link_of(boot, interface);
    if (os_net_addresses(&addresses, NULL) != PPN_OK)
        return 0;

    for (uint32_t i = 0; i < addresses.count; i++) {
        const struct os_net_address *own = &addresses.list[i];
        if (stored != 0 && link_of(boot, own->interface) == stored)
            return stored;
        if (first == 0 && !own->link_local && os_net_link(own->interface) != PPN_LINK_UNKNOWN)
            first = link_of(boot, own->interface);
    }
    return first;
}
