// SPDX-License-Identifier: ISC
#include "vm/net/vm_router.h"

#include <string.h>

#include "lib/base/slice.h"
#include "lib/os/os_neighbour.h"

bool vm_router_update(struct vm_router *router)
{
    struct vm_router before = *router;
    uint8_t mac[PPN_MAC_SIZE];

    router->route = os_net_lan_route();
    if (memcmp(&before.route, &router->route, sizeof(before.route)) != 0)
        router->name[0] = '\0';

    uint32_t gateway = ppn_read_u32(router->route.gateway + 12);
    if (gateway != 0 && os_neighbour_mac(router->route.interface, router->route.gateway, mac)) {
        ppn_router_text(gateway, mac, router->name);
        memcpy(router->mac, mac, sizeof(mac));
    }

    return strcmp(before.name, router->name) != 0 ||
           strcmp(before.route.interface, router->route.interface) != 0;
}
