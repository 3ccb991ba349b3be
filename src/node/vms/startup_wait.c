// SPDX-License-Identifier: ISC
#include "node/vms/startup_wait.h"

#include <stdlib.h>

#include "lib/base/step.h"
#include "node/vms/ownership.h"
#include "vm/core/vm_msg.h"

struct node_startup_wait {
    const struct node_pool *pool;
    struct node_ownership *ownership;
    struct ppn_instant offline_at; /* when this machine was last seen without an address */
    uint32_t skipped_count;
    struct ppn_request_id skipped[PPN_VMS_MAX];
};

struct node_startup_wait *node_startup_wait_open(const struct node_pool *pool,
                                                 struct node_ownership *ownership)
{
    struct node_startup_wait *startup_wait = calloc(1, sizeof(*startup_wait));
    if (startup_wait == NULL)
        return NULL;
    startup_wait->pool = pool;
    startup_wait->ownership = ownership;
    startup_wait->offline_at = pool->started;
    return startup_wait;
}

void node_startup_wait_close(struct node_startup_wait *startup_wait)
{
    free(startup_wait);
}

static bool is_skipped(const struct node_startup_wait *startup_wait,
                       const struct ppn_request_id *vm)
{
    for (uint32_t i = 0; i < startup_wait->skipped_count; i++) {
        if (ppn_request_id_equal(&startup_wait->skipped[i], vm))
            return true;
    }
    return false;
}

void node_startup_wait_skip(struct node_startup_wait *startup_wait, const struct ppn_request_id *vm)
{
    if (!is_skipped(startup_wait, vm) && startup_wait->skipped_count < PPN_VMS_MAX)
        startup_wait->skipped[startup_wait->skipped_count++] = *vm;
}

static bool is_over(struct node_startup_wait *startup_wait)
{
    const struct node_pool *pool = startup_wait->pool;
    struct ppn_instant now = os_now(pool->loop);
    if (ppn_due(ppn_after(pool->started, ppn_seconds(NODE_STARTUP_WAIT_MAX_S)), now) ||
        ppn_due(ppn_after(startup_wait->offline_at, ppn_seconds(NODE_STARTUP_WAIT_S)), now))
        return true;
    if (pool->profile.candidate_count == 0)
        startup_wait->offline_at = now;
    return false;
}

/* An isolated node sees all others as gone, so a member with `operate` must have answered too. */
static bool is_known_gone(const struct node_startup_wait *startup_wait,
                          const struct ppn_node_id *target)
{
    const struct node_pool *pool = startup_wait->pool;
    struct gossip_member seen;
    struct node_member member;
    if (node_gossip_member(pool, target, &seen) != PPN_OK ||
        (seen.state != GOSSIP_DEAD && seen.state != GOSSIP_LEFT))
        return false;
    for (uint32_t cursor = 0; node_member_next(pool, &cursor, &member);) {
        if ((member.rights & PPN_RIGHT_OPERATE) != 0 &&
            node_ownership_compared(startup_wait->ownership, &member.id))
            return true;
    }
    return false;
}

bool node_startup_wait_applies(struct node_startup_wait *startup_wait,
                               const struct vm_record *record, const struct ppn_node_id *target,
                               struct ppn_failure *why)
{
    struct node_member member;
    if (is_over(startup_wait) || is_skipped(startup_wait, &record->id) ||
        !node_member_now(startup_wait->pool, target, &member) ||
        node_ownership_compared(startup_wait->ownership, &member.id) ||
        is_known_gone(startup_wait, &member.id))
        return false;
    if (node_member_alive(startup_wait->pool, &member.id))
        node_ownership_meet(startup_wait->ownership, &member.id);
    (void)ppn_fail_with(why, PPN_ERROR_REFUSED, PPN_NEXT(START, record->config.name),
                        "%s has its replica and may have taken it over; it waits a few minutes for "
                        "an answer. To start it now: {next}",
                        member.name);
    return true;
}
