// SPDX-License-Identifier: ISC
#include "node/membership/join_origin.h"

#include <string.h>

#include "lib/model/endpoint.h"
#include "lib/os/os_public.h"
#include "node/pool/pool.h"
#include "node/pool/rented.h"

enum { IPV6_SUBNET_BYTES = 8 };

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
        return !node_member_is_own(pool, seed);
    for (uint32_t cursor = 0; node_member_next(pool, &cursor, &member);) {
        if (node_member_is_own(pool, &member.id) && shares_router(pool, &member.id, address))
            return false;
    }
    return !node_member_is_own(pool, &pool->identity.id) || !os_address_is_on_link(address);
}
