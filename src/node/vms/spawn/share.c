// SPDX-License-Identifier: ISC
#include "node/vms/spawn/share.h"

#include <stdio.h>

#include "lib/model/disk.h"
#include "lib/model/disk_layout.h"
#include "lib/model/rights.h"
#include "lib/base/step.h"
#include "lib/model/vm_fields.h"
#include "node/pool/pool.h"
#include "node/vms/directory.h"
#include "node/vms/spawn/spawn_planned.h"
#include "placement/placement.h"
#include "vm/core/vm.h"
#include "vm/host/vm_host.h"
#include "vm/host/operations/vm_snapshot.h"

static void add(struct fleet_reserve *sum, const struct fleet_reserve *more)
{
    sum->memory_bytes += more->memory_bytes;
    sum->disk_bytes += more->disk_bytes;
    sum->vcpus += more->vcpus;
}

static bool within(struct fleet_reserve held, const struct fleet_reserve *wanted,
                   const struct fleet_reserve *room, uint32_t divisor)
{
    add(&held, wanted);
    return held.memory_bytes <= room->memory_bytes / divisor &&
           held.disk_bytes <= room->disk_bytes / divisor && held.vcpus <= room->vcpus / divisor;
}

bool node_share_allows(const struct node_share *share, const struct fleet_reserve *wanted,
                       const char *name, struct ppn_failure *why)
{
    if (!within(share->held, wanted, &share->room, NODE_SHARE_DIVISOR)) {
        (void)ppn_fail_with(
            why, PPN_ERROR_REFUSED, PPN_NEXT(LIST_RIGHTS),
            "%s may fill only half of a machine, including the trash; use another, or see {next}",
            name);
        return false;
    }
    struct fleet_reserve shared = {
        .memory_bytes =
            share->room.memory_bytes - share->room.memory_bytes / NODE_SHARE_KEPT_DIVISOR,
        .disk_bytes = share->room.disk_bytes - share->room.disk_bytes / NODE_SHARE_KEPT_DIVISOR,
        .vcpus = share->room.vcpus - share->room.vcpus / NODE_SHARE_KEPT_DIVISOR};
    if (!within(share->all, wanted, &shared, 1)) {
        (void)ppn_fail(why, PPN_ERROR_REFUSED,
                       "members without `operate` already fill their limit of three quarters of "
                       "it; use another machine");
        return false;
    }
    if (share->vms >= NODE_SHARE_VMS_MAX) {
        (void)ppn_fail_with(why, PPN_ERROR_REFUSED, PPN_NEXT(LIST_RIGHTS),
                            "%s has reached its limit of %d VMs there, including the trash; use "
                            "another machine, or see {next}",
                            name, NODE_SHARE_VMS_MAX);
        return false;
    }
    if (share->open.memory_bytes > 0 &&
        !within(share->open, wanted, &share->room, NODE_SHARE_OPEN_DIVISOR)) {
        (void)ppn_fail(why, PPN_ERROR_REFUSED,
                       "it is still preparing other VMs for %s; try again when they are running",
                       name);
        return false;
    }
    return true;
}

static struct fleet_reserve room_of(const struct ppn_profile *profile, uint64_t memory_reserve_bytes)
{
    uint64_t total = profile->memory_total_bytes, disk = profile->disk_total_bytes;
    uint64_t kept = PLACEMENT_HOST_RESERVE_BYTES + memory_reserve_bytes;
    return (struct fleet_reserve){.memory_bytes = total > kept ? total - kept : 0,
                                  .disk_bytes = ppn_disk_reservable(disk, disk),
                                  .vcpus = profile->cpus * ppn_vcpus_per_cpu(profile)};
}

/* A VM that is off or in the trash uses only its disk. A waiting VM is checked when it starts. */
static struct fleet_reserve held_by(const struct ppn_vm_info *info)
{
    struct ppn_vm_sizes sizes = ppn_vm_sizes_held(&info->config, &info->status);
    struct fleet_reserve held = {.disk_bytes = ppn_disks_total_bytes(&info->config.demand)};
    if (info->status.state == PPN_VM_PREPARED || info->status.state == PPN_VM_STARTING ||
        info->status.state == PPN_VM_RUNNING || info->status.state == PPN_VM_PAUSED ||
        info->status.state == PPN_VM_STOPPING) {
        held.memory_bytes =
            vm_host_memory_bytes(sizes, info->status.isolation != PPN_ISOLATION_TCG);
        held.vcpus = sizes.vcpus;
    }
    return held;
}

/* A removed member has no limit: it cannot ask for more, and its VMs now belong to the pool. */
static bool is_limited(const struct node_pool *pool, const struct ppn_node_id *owner)
{
    struct node_member member;
    return !ppn_node_id_is_zero(owner) && node_member_now(pool, owner, &member) &&
           !ppn_node_id_equal(&member.id, &pool->identity.id) &&
           (member.rights & PPN_RIGHT_OPERATE) == 0;
}

static bool is_one_machine(const struct node_pool *pool, const struct ppn_node_id *a,
                           const struct ppn_node_id *b)
{
    return node_member_was(pool, a, b) || node_member_was(pool, b, a);
}

static void sum_up(const struct node_pool *pool, const struct vm_host *host,
                   const struct fleet *fleet, const struct node_share_ask *ask,
                   struct node_share *share)
{
    static struct ppn_vm_info infos[PPN_VMS_MAX];
    uint32_t count = vm_host_list(host, infos, PPN_VMS_MAX), cursor = 0;
    struct fleet_hold_view hold;
    struct ppn_vm_info info;
    for (uint32_t i = 0; i < count; i++) {
        bool asked_for = ppn_request_id_equal(&infos[i].id, ask->vm);
        struct fleet_reserve held = asked_for ? (struct fleet_reserve){0} : held_by(&infos[i]);
        if (!is_limited(pool, ppn_vm_requester(&infos[i].ownership)))
            continue;
        held.disk_bytes += vm_host_snapshot_bytes(host, &infos[i].id);
        add(&share->all, &held);
        if (!is_one_machine(pool, ppn_vm_requester(&infos[i].ownership), ask->member))
            continue;
        add(&share->held, &held);
        share->vms += !ask->starts && !asked_for;
    }
    while (fleet_hold_next(fleet, &cursor, &hold)) {
        if (ppn_request_id_equal(&hold.id, ask->vm) || !is_limited(pool, &hold.origin))
            continue;
        bool here = vm_host_find(host, &hold.id, &info);
        if (!here)
            add(&share->all, &hold.reserve);
        if (!is_one_machine(pool, &hold.origin, ask->member))
            continue;
        if (!here) {
            add(&share->held, &hold.reserve);
            share->vms += !ask->starts && hold.state < FLEET_HOLD_IN_SERVICE; /* no tombstones */
        }
        if (hold.state != FLEET_HOLD_LAUNCHING && !ask->starts)
            add(&share->open, &hold.reserve);
    }
}

bool node_share_fits(const struct node_pool *pool, const struct vm_host *host,
                     const struct fleet *fleet, const struct node_share_ask *ask,
                     struct ppn_failure *why)
{
    struct node_share share = {.room = room_of(&pool->profile, pool->options.memory_reserve_bytes)};
    char scratch[PPN_FINGERPRINT_TEXT];
    if (!is_limited(pool, ask->member))
        return true;
    sum_up(pool, host, fleet, ask, &share);
    return node_share_allows(&share, &ask->wanted, node_member_name(pool, ask->member, scratch),
                             why);
}

/* ---- this node's share of another one ---- */

struct estimate {
    const struct node_pool *pool;
    const struct ppn_node_id *host;
    struct node_share share;
};

static bool add_listed(void *context, const struct node_vm *vm)
{
    struct estimate *estimate = context;
    const struct node_pool *pool = estimate->pool;

    if (ppn_node_id_equal(&vm->node, estimate->host) &&
        is_one_machine(pool, ppn_vm_requester(&vm->info.ownership), &pool->identity.id)) {
        struct fleet_reserve held = held_by(&vm->info);
        add(&estimate->share.held, &held);
        estimate->share.vms++;
    }
    return true;
}

bool node_share_may_fit(const struct node_pool *pool, const struct node_directory *directory,
                        const struct placement_node *host, const json_t *planned,
                        const struct fleet_reserve *wanted, struct ppn_failure *why)
{
    if ((node_rights(pool) & PPN_RIGHT_OPERATE) != 0 || host->profile == NULL ||
        ppn_node_id_equal(&host->id, &pool->identity.id))
        return true;

    struct estimate estimate = {pool, &host->id, {.room = room_of(host->profile, 0)}};
    node_vm_each(directory, add_listed, &estimate);
    node_planned_hold(planned, host->name, &estimate.share.held);
    return node_share_allows(&estimate.share, wanted, pool->name, why);
}
