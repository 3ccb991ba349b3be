// SPDX-License-Identifier: ISC
#include "node/vms/pool_cpu.h"

#include "lib/model/rights.h"

struct vm_cpu_pool node_pool_cpu(const struct node_pool *pool)
{
    struct vm_cpu_pool cpus = {0};
    struct ppn_profile profile;
    struct node_member member;
    if (pool->phase != NODE_MEMBER)
        return cpus;

    for (uint32_t cursor = 0; node_member_next(pool, &cursor, &member);)
        if (node_profile_by_id(pool, &member.id, &profile))
            vm_cpu_pool_add(&cpus, member.name, &profile, (member.rights & PPN_RIGHT_RENTED) != 0);
    return cpus;
}
