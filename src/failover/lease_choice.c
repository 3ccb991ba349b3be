// SPDX-License-Identifier: ISC
#include "failover/lease_choice.h"

#include <stdio.h>

#include "base/features.h"
#include "base/name.h"
#include "node/pool/pool.h"
#include "node/vms/ownership.h"
#include "os/os_random.h"

enum { NOTE_SIZE = PPN_PROTECTION_NOTE_MAX + 1 };

bool node_lease_asked_for(const struct ppn_vm_info *info)
{
    return info->config.protection.restart_elsewhere && info->status.state != PPN_VM_TRASHED;
}

static bool is_able(const struct node_pool *pool, const struct ppn_node_id *id)
{
    struct ppn_profile profile;
    return node_member_alive(pool, id) && node_profile_by_id(pool, id, &profile) &&
           (profile.features & PPN_FEATURE_LEASES) != 0;
}

/* The choice is random, so a bad witness is not asked for ever. The last to fail ranks lowest. */
static void choose_witness(const struct node_pool *pool, const struct lease_owner *core,
                           struct lease *lease)
{
    struct node_member member;
    uint64_t best = 0;
    for (uint32_t cursor = 0; node_member_next(pool, &cursor, &member);) {
        if (ppn_node_id_equal(&member.id, &lease->owner) ||
            ppn_node_id_equal(&member.id, &lease->holder) || !is_able(pool, &member.id))
            continue;
        bool failed = core->troubled && ppn_node_id_equal(&member.id, &core->trouble);
        uint64_t rank = failed ? 1 : os_random_u64() | 2;
        if (rank > best)
            lease->witness = member.id;
        best = rank > best ? rank : best;
    }
}

static bool has_two_others(const struct node_pool *pool)
{
    struct node_member member;
    uint32_t cursor = 0, count = 0;
    while (count < 2 && node_member_next(pool, &cursor, &member))
        count += !ppn_node_id_equal(&member.id, &pool->identity.id) && is_able(pool, &member.id);
    return count == 2;
}

/* Returns what on this node prevents a lease, or NULL. */
static const char *own_obstacle(const struct node_lease_side *side, const struct ppn_vm_info *info)
{
    const struct node_leases_hooks *hooks = &side->config.hooks;
    char why[PPN_REASON_MAX + 1];
    if ((info->status.state != PPN_VM_RUNNING && info->status.state != PPN_VM_PAUSED) ||
        !node_ownership_may_run(side->config.ownership, &info->id, &info->config, &info->ownership,
                                why))
        return "it does not run";
    if (node_lease_leaves(side))
        return "ppn-node stops on its machine";
    return hooks->moves(hooks->context, &info->id) ? "it is being moved" : NULL;
}

static bool choose_voters(const struct node_lease_side *side, const struct lease_owner *core,
                          struct lease *lease, char note[static NOTE_SIZE])
{
    const struct node_pool *pool = side->config.pool;
    const struct node_leases_hooks *hooks = &side->config.hooks;
    struct node_member holder;
    if (core->state == LEASE_FREE && !has_two_others(pool))
        (void)ppn_text_copy(note, NOTE_SIZE,
                            "it needs a third machine that is on and has this version of PPN");
    else if (!hooks->holder(hooks->context, &lease->vm, &lease->holder) ||
             !node_member_by_id(pool, &lease->holder, &holder))
        (void)ppn_text_copy(note, NOTE_SIZE, "it has no current copy");
    else if ((holder.rights & (PPN_RIGHT_OPERATE | PPN_RIGHT_RENTED)) != PPN_RIGHT_OPERATE)
        (void)snprintf(note, NOTE_SIZE, "its copy is on %.32s, which %s and never takes a VM",
                       holder.name,
                       holder.rights & PPN_RIGHT_RENTED ? "is rented" : "lacks the right operate");
    else if (core->state != LEASE_FREE)
        return true; /* from here on the voters' own answers count, not gossip */
    else if (!is_able(pool, &holder.id))
        (void)snprintf(note, NOTE_SIZE, "%.32s, which has its copy, does not answer", holder.name);
    else
        choose_witness(pool, core, lease);
    return note[0] == '\0';
}

struct lease node_lease_choose(const struct node_lease_side *side, const struct ppn_vm_info *info,
                               const struct lease_owner *core, char note[static NOTE_SIZE])
{
    struct lease lease = {.vm = info->id,
                          .epoch = ppn_vm_epoch(&info->ownership),
                          .owner = side->config.pool->identity.id};
    const char *obstacle = own_obstacle(side, info);
    (void)ppn_text_copy(note, NOTE_SIZE, obstacle != NULL ? obstacle : "");
    if (obstacle == NULL && choose_voters(side, core, &lease, note))
        lease.id = os_random_u64() | 1;
    return lease;
}
