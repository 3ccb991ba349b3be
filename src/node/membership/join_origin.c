// SPDX-License-Identifier: ISC
#include "node/membership/join_origin.h"

#include <string.h>

#include "base/endpoint.h"
#include "base/rights.h"
#include "node/pool/pool.h"
#include "os/os_public.h"

enum { IPV6_SUBNET_BYTES = 8 };

static bool is_own(const struct node_pool *pool, const struct ppn_node_id *id)
{
    struct node_member member;
    return node_member_by_id(pool, id, &member) && (member.rights & PPN_RIGHT_RENTED) == 0;
}

/* Machines behind one router have the same public IPv4 address, or the same IPv6 /64. */
static bool shares_router(const struct node_pool *pool, const struct ppn_node_id *id,
                          const uint8_t address[static 16])
{
    struct ppn_profile profile;
    size_t size = ppn_address_is_ipv4(address) ? 16 : IPV6_SUBNET_BYTES;
    if (!node_profile_by_id(pool, id, &profile))
        return false;
    for (uint32_t i = 0; i < profile.candidate_count; i++) {
        if (memcmp(profile.candidates[i].endpoint.address, address, size) == 0)
            return true;
    }
    return false;
}

bool node_join_is_outside(const struct node_pool *pool, const struct ppn_node_id *seed,
                          const uint8_t address[static 16])
{
    struct node_member member;
    if (!os_address_is_public(address))
        return !is_own(pool, seed);
    for (uint32_t cursor = 0; node_member_next(pool, &cursor, &member);) {
        if (is_own(pool, &member.id) && shares_router(pool, &member.id, address))
            return false;
    }
    return !is_own(pool, &pool->identity.id) || !os_address_is_on_link(address);
}
