// SPDX-License-Identifier: ISC
#include "node/vms/returning.h"

#include <stdio.h>
#include <stdlib.h>

#include "node/vms/ownership.h"

struct node_returning {
    const struct node_pool *pool;
    struct node_ownership *ownership;
    struct ppn_instant offline_at; /* when this machine was last seen without an address */
    uint32_t vouched_count;
    struct ppn_request_id vouched[PPN_VMS_MAX];
};

struct node_returning *node_returning_open(const struct node_pool *pool,
                                           struct node_ownership *ownership)
{
    struct node_returning *returning = calloc(1, sizeof(*returning));
    if (returning == NULL)
        return NULL;
    returning->pool = pool;
    returning->ownership = ownership;
    returning->offline_at = pool->started;
    return returning;
}

void node_returning_close(struct node_returning *returning)
{
    free(returning);
}

static bool is_vouched(const struct node_returning *returning, const struct ppn_request_id *vm)
{
    for (uint32_t i = 0; i < returning->vouched_count; i++) {
        if (ppn_request_id_equal(&returning->vouched[i], vm))
            return true;
    }
    return false;
}

void node_returning_vouch(struct node_returning *returning, const struct ppn_request_id *vm)
{
    if (!is_vouched(returning, vm) && returning->vouched_count < PPN_VMS_MAX)
        returning->vouched[returning->vouched_count++] = *vm;
}

static bool is_over(struct node_returning *returning)
{
    const struct node_pool *pool = returning->pool;
    struct ppn_instant now = os_now(pool->loop);
    if (ppn_due(ppn_after(pool->started, ppn_seconds(NODE_RETURNING_WAIT_MAX_S)), now) ||
        ppn_due(ppn_after(returning->offline_at, ppn_seconds(NODE_RETURNING_WAIT_S)), now))
        return true;
    if (pool->profile.candidate_count == 0)
        returning->offline_at = now;
    return false;
}

/* An isolated node sees all others as gone, so a member with `operate` must have answered too. */
static bool is_known_gone(const struct node_returning *returning, const struct ppn_node_id *holder)
{
    const struct node_pool *pool = returning->pool;
    struct gossip_member seen;
    struct node_member member;
    if (node_gossip_member(pool, holder, &seen) != PPN_OK ||
        (seen.state != GOSSIP_DEAD && seen.state != GOSSIP_LEFT))
        return false;
    for (uint32_t cursor = 0; node_member_next(pool, &cursor, &member);) {
        if ((member.rights & PPN_RIGHT_OPERATE) != 0 &&
            node_ownership_compared(returning->ownership, &member.id))
            return true;
    }
    return false;
}

bool node_returning_waits(struct node_returning *returning, const struct ppn_request_id *vm,
                          const struct ppn_node_id *holder, char why[static PPN_REASON_MAX + 1])
{
    struct node_member member;
    if (is_over(returning) || is_vouched(returning, vm) ||
        !node_member_now(returning->pool, holder, &member) ||
        node_ownership_compared(returning->ownership, &member.id) ||
        is_known_gone(returning, &member.id))
        return false;
    if (node_member_alive(returning->pool, &member.id))
        node_ownership_meet(returning->ownership, &member.id);
    (void)snprintf(why, PPN_REASON_MAX + 1,
                   "%s has its copy and may have taken it over; it waits a few minutes for an "
                   "answer. To start it now: ppn start",
                   member.name);
    return true;
}
