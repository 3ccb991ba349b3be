// SPDX-License-Identifier: ISC
#include "placement/placement.h"

#include <string.h>

#include "lib/model/endpoint.h"
#include "lib/model/vlan.h"

bool placement_connects_lan(const struct ppn_profile *profile)
{
    return profile->link == PPN_LINK_CABLE || profile->link == PPN_LINK_WIFI;
}

bool placement_has_unknown_router(const struct placement_node *node)
{
    return node->load != NULL && node->load->router == PPN_ROUTER_UNKNOWN;
}

uint16_t placement_vlan_lacking(const struct ppn_profile *profile,
                                const struct placement_request *request)
{
    uint16_t now = request->running_vlan, next = request->demand->vlan;

    if (now != 0 && !ppn_profile_carries_vlan(profile, now))
        return now;
    return ppn_profile_carries_vlan(profile, next) ? 0 : next;
}

/* Returns NULL if the router's address is unknown. IPv6 is not used, because each machine has its
 * own public address there. */
static const uint8_t *router_address(const struct ppn_profile *profile)
{
    for (uint32_t i = 0; profile != NULL && i < profile->candidate_count; i++) {
        const uint8_t *address = profile->candidates[i].endpoint.address;
        if (profile->candidates[i].kind == PPN_ENDPOINT_OBSERVED && ppn_address_is_ipv4(address))
            return address;
    }
    return NULL;
}

bool placement_same_lan(const struct placement_node *a, const struct placement_node *b)
{
    const uint8_t *one = router_address(a->profile), *other = router_address(b->profile);
    uint32_t first = a->load != NULL ? a->load->lan_network : 0;
    uint32_t second = b->load != NULL ? b->load->lan_network : 0;
    return (first == 0 || second == 0 || first == second) &&
           (one == NULL || other == NULL || memcmp(one, other, 16) == 0);
}

const char *placement_lan_loss(const struct placement_node *nodes, size_t count,
                               const struct placement_node *from, const struct placement_node *to,
                               const struct ppn_demand *demand)
{
    if (!demand->lan) {
        for (const struct placement_node *node = nodes; node < nodes + count; node++)
            if (node != from && node->state <= PLACEMENT_STATE_SUSPECT &&
                (node->rights & PPN_RIGHT_RENTED) == 0 && !placement_has_unknown_router(node) &&
                placement_same_lan(from, node))
                return NULL;
        return "none of your other machines is on the office network";
    }
    if ((to->rights & PPN_RIGHT_RENTED) != 0)
        return "that machine is rented";
    if (placement_has_unknown_router(to))
        return "that machine is behind a router that the pool does not know";
    if (!placement_same_lan(from, to))
        return "that machine is on another network";
    if (demand->vlan != 0 && to->profile != NULL &&
        !ppn_profile_carries_vlan(to->profile, demand->vlan))
        return to->profile->link == PPN_LINK_CABLE
                   ? "that machine does not carry its VLAN"
                   : "that machine has no cable, which its VLAN needs";
    if (to->profile == NULL || placement_connects_lan(to->profile))
        return NULL;
    return "that machine has neither a cable nor Wi-Fi";
}
