// SPDX-License-Identifier: ISC
#include "node/reach/lan_peers.h"

#include "lib/model/endpoint.h"
#include "node/pool/pool.h"
#include "placement/placement.h"
#include "vm/net/vm_nic.h"

/* Returns 0 if the member has no address in that LAN. */
static uint32_t address_in(const struct os_net_lan *lan, const struct ppn_profile *profile)
{
    for (uint32_t i = 0; i < profile->candidate_count; i++) {
        const uint8_t *address = profile->candidates[i].endpoint.address;
        uint32_t number = ppn_read_u32(address + 12);
        if (ppn_address_is_ipv4(address) && number != lan->address &&
            ((number ^ lan->address) & lan->mask) == 0)
            return number;
    }
    return 0;
}

void node_lan_peers_update(const struct node_pool *pool, struct vm_nic *nic)
{
    if (nic == NULL || pool->gossip == NULL || pool->profile.link == PPN_LINK_UNKNOWN)
        return;
    struct os_net_lan lan = os_net_lan();
    struct ppn_profile profile;
    struct placement_node self = {.profile = &pool->profile}, other = {.profile = &profile};
    struct node_member member;
    uint32_t peers[2][VM_LAN_PEERS_MAX] = {0}, counts[2] = {0}; /* by cable, and on Wi-Fi */
    for (uint32_t cursor = 0; node_member_next(pool, &cursor, &member);) {
        if ((member.rights & PPN_RIGHT_RENTED) != 0 || !node_member_alive(pool, &member.id) ||
            ppn_node_id_equal(&member.id, &pool->identity.id) ||
            !node_profile_by_id(pool, &member.id, &profile) || !placement_same_lan(&self, &other))
            continue;
        bool wifi = profile.link == PPN_LINK_WIFI;
        uint32_t address = address_in(&lan, &profile);
        if (address != 0 && counts[wifi] < VM_LAN_PEERS_MAX)
            peers[wifi][counts[wifi]++] = address;
    }
    vm_nic_lan_peers(nic, peers[counts[true] > 0]);
}
