// SPDX-License-Identifier: ISC
#pragma once

/* A member whose release is too old (lib/model/too_old.h) is left out of placement, and exchanges
 * no API requests, moves or replicas with this node. Gossip, the admission log, shared settings,
 * ownership, keys, lease votes and transfers continue. Without them it would look dead, miss a
 * revocation, cause a failover, or be unable to fetch its upgrade. */

#include "lib/model/too_old.h"
#include "node/pool/pool.h"

static inline bool node_member_is_too_old(const struct node_pool *pool,
                                          const struct ppn_node_id *member)
{
    struct ppn_profile profile;
    return !ppn_node_id_equal(member, &pool->identity.id) &&
           node_profile_by_id(pool, member, &profile) && ppn_is_too_old(&profile);
}

/* Returns UNSUPPORTED if the member is too old, with an error that says to upgrade it. */
enum ppn_error node_check_release(const struct node_pool *pool, const struct ppn_node_id *member,
                                  struct ppn_failure *failure);

/* Whether a request with this path may go to the member, or come from it. */
bool node_member_shares_route(const struct node_pool *pool, const struct ppn_node_id *member,
                              const char *path);
