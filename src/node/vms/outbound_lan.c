// SPDX-License-Identifier: ISC
#include "node/vms/outbound_lan.h"

#include "lib/model/rights.h"
#include "node/pool/pool.h"
#include "placement/placement.h"
#include "vm/host/state/vm_resources.h"

struct site {
    struct ppn_profile profile;
    struct ppn_load load;
};

static struct placement_node describe(const struct node_pool *pool, const struct ppn_node_id *id,
                                      struct site *site)
{
    struct placement_node node = {0};
    struct gossip_member member;

    if (node_profile_by_id(pool, id, &site->profile))
        node.profile = &site->profile;
    if (ppn_node_id_equal(id, &pool->identity.id))
        node.load = &pool->load;
    else if (node_gossip_member(pool, id, &member) == PPN_OK &&
             node_member_load(&member, &site->load))
        node.load = &site->load;
    return node;
}

bool node_same_lan(const struct node_pool *pool, const struct ppn_node_id *a,
                   const struct ppn_node_id *b)
{
    struct site sites[2];
    struct placement_node first = describe(pool, a, &sites[0]);
    struct placement_node second = describe(pool, b, &sites[1]);

    return placement_same_lan(&first, &second);
}

/* A machine that has no other member on its LAN may be a laptop that is away from the office. */
static bool is_alone(const struct node_pool *pool)
{
    const struct ppn_node_id *self = &pool->identity.id;
    struct node_member member;

    for (uint32_t cursor = 0; node_member_next(pool, &cursor, &member);)
        if ((member.rights & PPN_RIGHT_RENTED) == 0 && !ppn_node_id_equal(&member.id, self) &&
            node_member_alive(pool, &member.id) && node_same_lan(pool, self, &member.id))
            return false;
    return true;
}

enum ppn_error node_outbound_choose_lan(const struct node_pool *pool, struct vm_host *host,
                                        const struct ppn_node_id *asker, bool confirmed,
                                        struct ppn_firewall *firewall, struct ppn_failure *failure)
{
    if (ppn_firewall_needs_router(firewall) && !confirmed &&
        !node_same_lan(pool, &pool->identity.id, asker) && is_alone(pool))
        return ppn_fail(failure, PPN_ERROR_CONFLICT,
                        "%s is alone on another network. If the outbound rules are meant for that "
                        "network, add --outbound-here to a change, or --node for a new VM",
                        pool->name);

    return vm_host_choose_router(host, firewall, failure);
}
