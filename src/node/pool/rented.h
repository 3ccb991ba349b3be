// SPDX-License-Identifier: ISC
#pragma once

/* A member is either rented or the owner's own machine. A node that is no member is neither. */

#include "node/pool/pool.h"

static inline bool node_member_is_own(const struct node_pool *pool, const struct ppn_node_id *id)
{
    struct node_member member;
    return node_member_by_id(pool, id, &member) && (member.rights & PPN_RIGHT_RENTED) == 0;
}
