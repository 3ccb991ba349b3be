// SPDX-License-Identifier: ISC
#include "services/failover/lease_owned.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/name.h"
#include "lib/base/retry.h"
#include "lib/base/step.h"
#include "lib/model/arch.h"
#include "lib/model/indirect.h"
#include "lib/model/vm_sync.h"
#include "lib/os/os_clock.h"
#include "lib/os/os_random.h"
#include "node/keys/sealing.h"
#include "node/peers/peers.h"
#include "node/pool/owners.h"
#include "node/pool/pool.h"
#include "node/pool/too_old.h"
#include "node/vms/own_vms.h"
#include "node/vms/ownership.h"
#include "node/vms/spawn/placement_view.h"
#include "placement/failover.h"
#include "services/failover/core/owner.h"
#include "vm/host/control/vm_aside.h"
#include "vm/host/control/vm_fence.h"

enum { LOOK_MS = 1000, DOUBT_S = 8, DOUBT_AGAIN_S = 10, VOTERS_OVERDUE_S = 600 };

/* The status that users see. */
struct shown {
    bool in_force, automatic, witnessed, frozen, overdue;
    char note[PPN_PROTECTION_NOTE_MAX + 1];
    struct ppn_failure stall; /* why it is frozen or does not start, or zeros */
};

struct node_owned_vm {
    struct node_lease_entry entry;
    struct node_owned_vm *next;
    struct node_owned *owned;
    struct lease_owner core;
    struct vm_fence fence;
    struct shown shown;
    struct ppn_streak unprotected; /* the VM can fail over only manually */
    struct lease logged;           /* the lease whose beginning was logged last */
    bool wants_log;                /* it has voters for a lease that names a log */
    /* its disk is superseded, and its divergence has been evaluated */
    bool evaluated;
    enum replica_sync_lease told; /* what was last reported to src/services/replica */
};

/* ---- whether a VM should have a lease now, and with which voters ---- */

#define NESTED_TEXT                                                                                \
    "its machine is itself a VM: after a pause of that VM, two instances may briefly run at once"

#define NO_SYNC_VOTERS_TEXT "it needs two other machines, neither of which relays for the other"

enum { NOTE_SIZE = PPN_PROTECTION_NOTE_MAX + 1 };

/* A lease can freeze the guest. So a lease names a log only if a takeover could then prove that no
 * write was lost. */
static bool wants_witness(const struct ppn_vm_config *config)
{
    return config->protection.sync && !ppn_sync_misses_commits(&config->demand);
}

static bool is_asked_for(const struct ppn_vm_info *info)
{
    return (info->config.protection.restart_elsewhere || wants_witness(&info->config)) &&
           info->status.state != PPN_VM_TRASHED;
}

static bool is_able(const struct node_pool *pool, const struct ppn_node_id *id)
{
    struct ppn_profile profile;
    return node_member_alive(pool, id) && node_profile_by_id(pool, id, &profile) &&
           !ppn_is_too_old(&profile);
}

/* If one voter relays this node's traffic to the other, its failure makes both unreachable. */
static bool fail_together(const struct node_lease_side *side, const struct ppn_node_id *one,
                          const struct ppn_node_id *other)
{
    const struct node_leases_hooks *hooks = &side->config.hooks;
    return hooks->relayed(hooks->context, one, other) || hooks->relayed(hooks->context, other, one);
}

/* Records the reason unless there is an earlier one, and returns false. */
static bool no_lease(char note[static NOTE_SIZE], const char *why)
{
    if (note[0] == '\0')
        (void)ppn_text_copy(note, NOTE_SIZE, why);
    return false;
}

static struct ppn_load load_of(const struct node_pool *pool, const struct ppn_node_id *id)
{
    struct gossip_member seen;
    struct ppn_load load;
    return node_gossip_member(pool, id, &seen) == PPN_OK && node_member_load(&seen, &load)
               ? load
               : (struct ppn_load){};
}

static const struct placement_node *row_of(const struct placement_node *nodes, size_t count,
                                           const struct ppn_node_id *id)
{
    for (const struct placement_node *node = nodes; node < nodes + count; node++)
        if (ppn_node_id_equal(&node->id, id))
            return node;
    return NULL;
}

/* Whether the member could do a witness's job in this lease. If not, `note` says why. This runs at
 * each step, so it builds the view of the pool only if a voter's load gives a reason to. */
static bool can_witness(const struct node_leases_config *config, const struct lease *lease,
                        const struct ppn_node_id *member, char note[static NOTE_SIZE])
{
    struct ppn_load load = load_of(config->pool, member);
    struct ppn_load target_load = load_of(config->pool, &lease->target);
    if (!load.disk_failed && !ppn_indirect_any(&load.indirect) &&
        !ppn_indirect_any(&target_load.indirect))
        return true;

    size_t count = 0;
    struct placement_node *nodes =
        node_placement_view(config->pool, config->peers, config->keys, &count);
    const struct placement_node *target = row_of(nodes, count, &lease->target);
    const struct placement_node *witness = row_of(nodes, count, member);
    enum placement_witness verdict =
        target != NULL && witness != NULL
            ? placement_witness(nodes, count, row_of(nodes, count, &lease->owner), target, witness)
            : PLACEMENT_WITNESS_FITS;

    if (verdict == PLACEMENT_WITNESS_DISK_FAILED)
        (void)snprintf(note, NOTE_SIZE, "%.32s cannot be its voter: it cannot write to its disk",
                       witness->name);
    else if (verdict == PLACEMENT_WITNESS_CUT_OFF)
        (void)snprintf(note, NOTE_SIZE,
                       "its voters %.24s and %.24s could not reach each other without its machine",
                       target->name, witness->name);
    free(nodes);
    return verdict == PLACEMENT_WITNESS_FITS;
}

/* The choice is random, so that a bad witness is not asked forever. The voter that failed last
 * ranks lowest, and members that suit the write log and do not fail together with the target rank
 * highest. A manual lease accepts only such members.
 *
 * Returns false if it finds none, and `note` then says why. */
static bool choose_witness(const struct node_lease_side *side, const struct lease_owner *core,
                           struct lease *lease, char note[static NOTE_SIZE])
{
    char why[NOTE_SIZE] = NO_SYNC_VOTERS_TEXT;
    const struct node_pool *pool = side->config.pool;
    struct node_member member;
    uint64_t best = 0;
    for (uint32_t cursor = 0; node_member_next(pool, &cursor, &member);) {
        if (ppn_node_id_equal(&member.id, &lease->owner) ||
            ppn_node_id_equal(&member.id, &lease->target) || !is_able(pool, &member.id) ||
            !can_witness(&side->config, lease, &member.id, why))
            continue;
        bool failed = core->voter_failed && ppn_node_id_equal(&member.id, &core->failed_voter);
        bool suits = !fail_together(side, &member.id, &lease->target);
        if (lease->manual && !suits)
            continue;
        uint64_t rank = failed ? 1 : (uint64_t)suits << 63 | os_random_u64() >> 1 | 2;
        if (rank > best)
            lease->witness = member.id;
        best = rank > best ? rank : best;
    }
    return best > 0 || no_lease(note, why);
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
    struct ppn_failure why = {0};
    if ((info->status.state != PPN_VM_RUNNING && info->status.state != PPN_VM_PAUSED) ||
        !node_ownership_may_run(side->config.ownership, &info->id, &info->config, &info->ownership,
                                &why))
        return "it is not running";
    if (node_lease_is_leaving(side))
        return "ppn-node is stopping on its machine";
    return hooks->moves(hooks->context, &info->id) ? "it is being moved" : NULL;
}

/* Returns whether the target would take the VM over automatically. If not, `note` says why. */
static bool target_can_take_over(const struct node_lease_side *side,
                                 const struct node_member *target, bool sealed, bool unable,
                                 char note[static NOTE_SIZE])
{
    struct ppn_profile profile;
    if (node_profile_by_id(side->config.pool, &target->id, &profile) &&
        !ppn_arch_runs_vms(profile.arch))
        (void)snprintf(note, NOTE_SIZE, "its replica is on %.32s, which runs no VMs", target->name);
    else if ((target->rights & (PPN_RIGHT_OPERATE | PPN_RIGHT_RENTED)) != PPN_RIGHT_OPERATE)
        (void)snprintf(note, NOTE_SIZE,
                       "its replica is on %.32s, which %s and never takes over a VM", target->name,
                       target->rights & PPN_RIGHT_RENTED ? "is rented"
                                                         : "has no `operate` permission");
    else if (sealed && !node_sealing_state(side->config.keys, &target->id).pinned)
        (void)snprintf(
            note, NOTE_SIZE,
            "its replica is on %.32s, which is not sealed; choose a sealed machine for it",
            target->name);
    else if (unable)
        (void)snprintf(
            note, NOTE_SIZE,
            "its replica is on %.32s, which has no capacity for it or cannot get its key",
            target->name);
    return note[0] == '\0';
}

static bool choose_voters(struct node_owned_vm *vm, const struct ppn_vm_config *config,
                          struct lease *lease, char note[static NOTE_SIZE])
{
    const struct node_lease_side *side = vm->owned->side;
    const struct lease_owner *core = &vm->core;
    const struct node_pool *pool = side->config.pool;
    const struct node_leases_hooks *hooks = &side->config.hooks;
    struct node_member target;
    /* A lease that is in force stays, because this machine is now likely to be lost. */
    if (core->state == LEASE_FREE && node_disk_failed(pool))
        return no_lease(note, "its machine cannot write to its disk");
    if (core->state == LEASE_FREE && !has_two_others(pool))
        return no_lease(note, "it needs a third machine that is on");
    if (!hooks->target(hooks->context, &lease->vm, &lease->target) ||
        !node_member_by_id(pool, &lease->target, &target))
        return no_lease(note, "it has no current replica");
    bool sync = wants_witness(config);
    uint64_t log = sync ? node_replicas_write_log(side->replicas, &lease->vm, &target.id) : 0;
    lease->manual = !config->protection.restart_elsewhere ||
                    !target_can_take_over(side, &target, config->demand.sealed,
                                          log != 0 && core->target_unable, note);
    if (node_member_is_too_old(pool, &target.id)) {
        (void)snprintf(note, NOTE_SIZE, "%.32s, which has its replica, must be upgraded",
                       target.name);
        return false;
    }
    if (load_of(pool, &target.id).disk_failed) {
        (void)snprintf(note, NOTE_SIZE, "%.32s, which has its replica, cannot write to its disk",
                       target.name);
        return false;
    }
    /* Once a lease has begun, the voters' own answers show whether they are up, not gossip. */
    if (core->state != LEASE_FREE) {
        lease->witness = (core->state == LEASE_ASKING ? core->asking : core->row.lease).witness;
        if (!can_witness(&side->config, lease, &lease->witness, note))
            return false;
    } else if (!is_able(pool, &target.id)) {
        (void)snprintf(note, NOTE_SIZE, "%.32s, which has its replica, does not answer",
                       target.name);
        return false;
    } else if (!choose_witness(side, core, lease, note)) {
        return false;
    }
    vm->wants_log = sync && !core->row.forced &&
                    !(lease->manual && fail_together(side, &lease->witness, &target.id));
    lease->write_log = vm->wants_log ? log : 0;
    if (!lease->manual || lease->write_log != 0)
        return true;
    return no_lease(note, vm->wants_log ? "its replica is not in sync" : NO_SYNC_VOTERS_TEXT);
}

/* Returns the value for lease_owner_facts.wanted. If its id is 0, `note` says why. */
static struct lease choose_lease(struct node_owned_vm *vm, const struct ppn_vm_info *info,
                                 char note[static NOTE_SIZE])
{
    const struct node_lease_side *side = vm->owned->side;
    struct lease lease = {.vm = info->id,
                          .epoch = ppn_vm_epoch(&info->ownership),
                          .owner = side->config.pool->identity.id};
    const char *obstacle = own_obstacle(side, info);
    (void)ppn_text_copy(note, NOTE_SIZE, obstacle != NULL ? obstacle : "");
    if (obstacle == NULL && choose_voters(vm, &info->config, &lease, note))
        lease.id = os_random_u64() | 1;
    return lease;
}

/* ---- the list ---- */

static struct vm_host *host_of(const struct node_owned *owned)
{
    return node_own_vms_host(owned->side->config.own_vms);
}

static struct node_owned_vm *find(const struct node_owned *owned, const struct ppn_request_id *id)
{
    struct node_owned_vm *vm = owned->first;
    while (vm != NULL && !ppn_request_id_equal(&vm->entry.vm, id))
        vm = vm->next;
    return vm;
}

static void on_fence(void *context)
{
    const struct node_owned_vm *vm = context;
    node_lease_wake(vm->owned->side);
}

static struct node_owned_vm *add(struct node_owned *owned, const struct ppn_request_id *id,
                                 const struct lease_row *row)
{
    struct node_owned_vm *vm = calloc(1, sizeof(*vm));
    if (vm == NULL)
        return NULL;
    *vm = (struct node_owned_vm){.entry.vm = *id, .next = owned->first, .owned = owned};
    owned->first = vm;
    lease_owner_init(&vm->core, row, owned->side->config.pool->boot, os_clock_boottime());
    vm->logged = vm->core.row.lease;
    vm->told = lease_owner_holds_flushes(&vm->core) ? REPLICA_SYNC_LEASED : REPLICA_SYNC_NO_LEASE;
    vm_fence_open(&vm->fence, host_of(owned), id, on_fence, vm);
    return vm;
}

/* An unreadable row becomes a lease with voters that do not exist, so only a user can end it. */
bool node_owned_load(struct node_owned *owned, const struct ppn_request_id *vm,
                     const struct lease_row *row)
{
    struct lease_row unknown = {.lease = {*vm, 1, 1, owned->side->config.pool->identity.id,
                                          .target.bytes = {1}, .witness.bytes = {2},
                                          .write_log = 1}};
    struct ppn_vm_info info;
    if (vm_host_find(host_of(owned), vm, &info))
        unknown.lease.epoch = ppn_vm_epoch(&info.ownership);
    return add(owned, vm, row != NULL ? row : &unknown) != NULL;
}

void node_owned_vm_changed(struct node_owned *owned, const struct ppn_vm_info *info)
{
    if (find(owned, &info->id) != NULL ||
        (is_asked_for(info) && add(owned, &info->id, NULL) != NULL))
        node_lease_wake(owned->side);
}

static bool guest_is_disowned(const struct node_owned_vm *vm, const struct ppn_vm_info *info)
{
    struct ppn_failure why = {0};
    return info != NULL && vm_fence_guards(&vm->fence) &&
           !node_ownership_may_run(vm->owned->side->config.ownership, &info->id, &info->config,
                                   &info->ownership, &why);
}

enum replica_sync_lease node_owned_sync_state(const struct node_owned *owned,
                                              const struct ppn_request_id *id)
{
    const struct node_owned_vm *vm = find(owned, id);
    struct ppn_vm_info info;
    if (vm == NULL)
        return REPLICA_SYNC_NO_LEASE;
    if (lease_owner_holds_flushes(&vm->core) ||
        (vm_host_find(host_of(owned), id, &info) && guest_is_disowned(vm, &info)))
        return REPLICA_SYNC_LEASED;
    return vm->wants_log ? REPLICA_SYNC_LEASE_WANTED : REPLICA_SYNC_NO_LEASE;
}

/* The fence stays on a guest that another node has taken over, so that the guest cannot run before
 * it is killed. */
static void set_fence(struct node_owned_vm *vm, const struct ppn_vm_info *info)
{
    if (info != NULL && lease_owner_bound(&vm->core) &&
        vm->core.row.lease.epoch >= ppn_vm_epoch(&info->ownership))
        vm_fence_hold(&vm->fence, vm->core.until);
    else if (!guest_is_disowned(vm, info))
        vm_fence_lift(&vm->fence);
}

static void describe(void *context, struct ppn_vm_info *info)
{
    const struct node_owned_vm *vm = find(context, &info->id);
    struct ppn_vm_status *status = &info->status;
    if (vm == NULL || status->state == PPN_VM_TRASHED)
        return;
    status->protection.automatic = vm->shown.automatic;
    status->protection.voters_overdue = vm->shown.overdue;
    status->protection.sync_witnessed = vm->shown.witnessed;
    memcpy(status->protection.voter_note, vm->shown.note, sizeof(vm->shown.note));
    if (vm->shown.frozen && status->state != PPN_VM_STOPPING)
        status->state = PPN_VM_PAUSED;
    if (vm->shown.stall.code != PPN_OK)
        ppn_vm_explain(status, vm->shown.stall.advice, "%s", vm->shown.stall.text);
}

void node_owned_open(struct node_owned *owned)
{
    static struct ppn_vm_info infos[PPN_VMS_MAX];
    uint32_t count = vm_host_list(host_of(owned), infos, PPN_VMS_MAX);
    for (const struct ppn_vm_info *info = infos; info < infos + count; info++) {
        struct node_owned_vm *vm = find(owned, &info->id);
        if (vm != NULL && lease_owner_bound(&vm->core))
            set_fence(vm, info);
        if (vm == NULL && (is_asked_for(info) || vm_fence_exists(host_of(owned), &info->id)))
            (void)add(owned, &info->id, NULL);
    }
    node_own_vms_add_describer(owned->side->config.own_vms, describe, owned);
}

void node_owned_close(struct node_owned *owned)
{
    node_own_vms_remove_describer(owned->side->config.own_vms, owned);
    while (owned->first != NULL) {
        struct node_owned_vm *vm = owned->first;
        owned->first = vm->next;
        vm_fence_close(&vm->fence);
        free(vm);
    }
}

/* ---- what users see ---- */

static void explain_stall(const struct node_owned_vm *vm, const struct ppn_vm_info *info,
                          struct ppn_instant now, struct shown *shown)
{
    const struct node_pool *pool = vm->owned->side->config.pool;
    const struct lease *lease = &vm->core.row.lease;
    char scratch[2][PPN_FINGERPRINT_TEXT];
    bool starts = (info->status.state == PPN_VM_WAITING || info->status.state == PPN_VM_STARTING) &&
                  !vm_fence_guards(&vm->fence);
    bool flushes = info->status.state == PPN_VM_RUNNING && vm->core.state == LEASE_ENDING &&
                   lease->write_log != 0;
    bool waits =
        (starts || flushes) && ppn_due(ppn_after(vm->core.since, ppn_seconds(LEASE_RENEW_S)), now);
    if (!lease_owner_bound(&vm->core))
        return;
    shown->frozen = vm_fence_frozen(&vm->fence, now);
    if (!shown->frozen && !waits)
        return;
    struct ppn_advice advice = PPN_NEXT(THAW, info->config.name);
    advice.cause = shown->frozen ? PPN_CAUSE_FROZEN : PPN_CAUSE_UNCONFIRMED;
    (void)ppn_fail_with(&shown->stall, PPN_ERROR_CONFLICT, advice,
                        "%s until %.32s or %.32s confirms that it was not started elsewhere; if "
                        "they are off, use {next}",
                        shown->frozen ? "frozen" : "waits",
                        node_member_name(pool, &lease->target, scratch[0]),
                        node_member_name(pool, &lease->witness, scratch[1]));
}

static void explain_voters(const struct node_owned_vm *vm, bool encrypted, char *note, size_t size)
{
    const struct node_leases_config *config = &vm->owned->side->config;
    char scratch[2][PPN_FINGERPRINT_TEXT];
    if (vm->core.row.forced)
        (void)snprintf(note, size,
                       "it was thawed by force, and gets voters again when %.24s or %.24s is back",
                       node_member_name(config->pool, &vm->core.row.lease.target, scratch[0]),
                       node_member_name(config->pool, &vm->core.row.lease.witness, scratch[1]));
    else if (note[0] != '\0')
        return;
    else if (lease_owner_in_force(&vm->core))
        (void)ppn_text_copy(
            note, size, config->virtual_machine && !vm->core.row.lease.manual ? NESTED_TEXT : "");
    else if (vm->fence.failure.code != PPN_OK)
        (void)ppn_text_copy(note, size, vm->fence.failure.text);
    else if (vm->core.voter_failed)
        (void)snprintf(note, size,
                       "%.24s cannot be its voter now: it is unreachable, shutting down or full%s",
                       node_member_name(config->pool, &vm->core.failed_voter, scratch[0]),
                       encrypted ? ", or cannot get its key" : "");
    else
        (void)ppn_text_copy(note, size, "its voters are being set up");
}

/* This ignores a VM without a recent replica, which is already reported as another problem. */
static bool voters_are_overdue(struct node_owned_vm *vm, const struct ppn_vm_info *info,
                               bool automatic, struct ppn_instant now)
{
    const struct node_lease_side *side = vm->owned->side;
    const struct node_leases_hooks *hooks = &side->config.hooks;
    struct ppn_node_id target;

    if (!automatic && info != NULL && info->config.protection.restart_elsewhere &&
        own_obstacle(side, info) == NULL && hooks->target(hooks->context, &info->id, &target))
        ppn_streak_fail_at(&vm->unprotected, now);
    else
        vm->unprotected = (struct ppn_streak){0};
    return ppn_streak_exceeds(&vm->unprotected, ppn_seconds(VOTERS_OVERDUE_S));
}

static void log_changes(struct node_owned_vm *vm, const struct shown *shown)
{
    const struct node_lease_side *side = vm->owned->side;
    const struct lease *lease = &vm->core.row.lease;
    if (shown->frozen != vm->shown.frozen)
        node_lease_log(side, &vm->logged, shown->frozen ? "frozen" : "not-frozen");
    if (vm->logged.id != lease->id && vm->logged.id != 0)
        node_lease_log(side, &vm->logged, "ended");
    if (vm->logged.id != lease->id && lease->id != 0)
        node_lease_log(side, lease, "arming");
    if (shown->in_force && !vm->shown.in_force)
        node_lease_log(side, lease, "armed");
    vm->logged = *lease;
}

static void show(struct node_owned_vm *vm, const struct ppn_vm_info *info, struct ppn_instant now,
                 struct shown *shown)
{
    shown->in_force = lease_owner_in_force(&vm->core);
    shown->automatic = shown->in_force && !vm->core.row.lease.manual;
    shown->witnessed = shown->in_force && vm->core.row.lease.write_log != 0;
    shown->overdue = voters_are_overdue(vm, info, shown->automatic, now);
    if (info != NULL)
        explain_stall(vm, info, now, shown);
    if (info != NULL && is_asked_for(info))
        explain_voters(vm, info->config.demand.encrypted, shown->note, sizeof(shown->note));
    log_changes(vm, shown);
    if (shown->in_force == vm->shown.in_force && shown->frozen == vm->shown.frozen &&
        shown->overdue == vm->shown.overdue && strcmp(shown->note, vm->shown.note) == 0 &&
        strcmp(shown->stall.text, vm->shown.stall.text) == 0)
        return;
    vm->shown = *shown;
    node_own_vms_described(vm->owned->side->config.own_vms, false);
}

/* ---- the steps ---- */

static void doubt_links(struct node_owned_vm *vm, struct ppn_instant now)
{
    const struct lease_owner *core = &vm->core;
    struct node_peers *peers = vm->owned->side->config.peers;
    if (!lease_owner_bound(core) || !ppn_due(vm->entry.doubt_at, now) || core->until.ns == 0 ||
        ppn_before(now, ppn_after(core->until, ppn_seconds(DOUBT_S - LEASE_HOLD_S))))
        return;
    vm->entry.doubt_at = ppn_after(now, ppn_seconds(DOUBT_AGAIN_S));
    node_peers_doubt(peers, &core->row.lease.target);
    node_peers_doubt(peers, &core->row.lease.witness);
}

static void tell_replicas(struct node_owned_vm *vm)
{
    enum replica_sync_lease state = node_owned_sync_state(vm->owned, &vm->entry.vm);
    if (state == vm->told)
        return;
    vm->told = state;
    node_replicas_lease_changed(vm->owned->side->replicas, &vm->entry.vm);
}

/* See divergence.h. Returns whether the lease is still needed as evidence. */
static bool evaluate_divergence(struct node_owned_vm *vm, const struct ppn_vm_info *info)
{
    const struct node_leases_config *config = &vm->owned->side->config;
    const struct ppn_ownership_record *record = node_owner_of(config->pool, &info->id);
    bool taken = record != NULL && record->epoch > ppn_vm_epoch(&info->ownership) &&
                 record->kind != PPN_OWNERSHIP_LOST && info->status.state != PPN_VM_DAMAGED;
    if (!taken || info->status.state != PPN_VM_TRASHED) {
        /* A machine that was itself paused does not freeze its guest in time. */
        if (taken && record->kind == PPN_OWNERSHIP_FAILOVER && vm_fence_guards(&vm->fence) &&
            !vm_fence_frozen(&vm->fence, os_clock_boottime()) &&
            !lease_owner_holds_flushes(&vm->core))
            vm_host_set_unconfirmed(host_of(vm->owned), &info->id, true);
        vm->evaluated = false;
        return taken && !node_member_was(config->pool, &config->pool->identity.id, &record->node);
    }

    if (!vm->evaluated && info->ownership.standing == PPN_STANDING_SUPERSEDED) {
        if (vm->core.row.forced)
            config->hooks.diverged(config->hooks.context, info);
        else if (info->config.protection.sync && !lease_owner_holds_flushes(&vm->core))
            vm_host_set_divergence(host_of(vm->owned), &info->id, PPN_DIVERGENCE_POSSIBLE);
    }
    vm->evaluated = true;
    return !vm_host_written(host_of(vm->owned), &info->id);
}

/* Returns false if nothing is left to do for this VM. */
static bool step(struct node_owned_vm *vm, struct ppn_instant now)
{
    struct node_lease_side *side = vm->owned->side;
    struct lease_owner *core = &vm->core;
    struct ppn_vm_info found;
    const struct ppn_vm_info *info =
        vm_host_find(host_of(vm->owned), &vm->entry.vm, &found) ? &found : NULL;
    struct node_member target;
    struct shown shown = {0};
    struct lease_updates updates;
    struct lease_owner_facts facts = {
        .fenced = vm->fence.holds,
        .later = node_lease_later(side, &core->row.lease),
        .target_removed = !node_member_now(side->config.pool, &core->row.lease.target, &target)};
    bool unfenced = lease_owner_in_force(core) && vm->fence.failure.code != PPN_OK;
    if (info != NULL && evaluate_divergence(vm, info) && facts.later == LEASE_LATER_STORED)
        facts.later = LEASE_LATER_KNOWN;
    vm->wants_log = false;
    if (info != NULL && is_asked_for(info) && !unfenced)
        facts.wanted = choose_lease(vm, info, shown.note);
    lease_owner_step(core, now, &facts, &updates);
    set_fence(vm, info);
    node_lease_perform_updates(side, &vm->entry, &core->row, &core->disk, &updates);
    tell_replicas(vm);
    doubt_links(vm, now);
    show(vm, info, now, &shown);
    return (info != NULL && is_asked_for(info)) || core->state != LEASE_FREE ||
           !lease_written(&core->disk) || vm->fence.needed || vm->fence.fd >= 0;
}

struct ppn_instant node_owned_step(struct node_owned *owned, struct ppn_instant now)
{
    struct ppn_instant due = PPN_NEVER;
    for (struct node_owned_vm **at = &owned->first; *at != NULL;) {
        struct node_owned_vm *vm = *at;
        if (step(vm, now)) {
            due = ppn_earlier(due, lease_owner_due(&vm->core));
            due = ppn_earlier(due, ppn_after(now, ppn_ms(LOOK_MS)));
            at = &vm->next;
        } else {
            *at = vm->next;
            free(vm);
        }
    }
    return due;
}

void node_owned_receive(struct node_owned *owned, const struct ppn_node_id *from,
                        const struct lease_message *message)
{
    struct node_owned_vm *vm = find(owned, &message->lease.vm);
    struct ppn_instant now = os_clock_boottime();
    struct lease_updates updates;
    if (vm == NULL)
        return;
    bool was_armed = lease_owner_in_force(&vm->core);
    lease_owner_receive(&vm->core, now, from, message, &updates);
    node_lease_perform_updates(owned->side, &vm->entry, &vm->core.row, &vm->core.disk, &updates);
    (void)step(vm, now);
    if (!was_armed || !lease_owner_in_force(&vm->core))
        node_lease_wake(owned->side);
}

bool node_owned_any(const struct node_owned *owned)
{
    for (const struct node_owned_vm *vm = owned->first; vm != NULL; vm = vm->next) {
        if (lease_owner_bound(&vm->core) || vm->wants_log)
            return true;
    }
    return false;
}

const struct ppn_failure *node_owned_stall(const struct node_owned *owned,
                                           const struct ppn_request_id *id)
{
    const struct node_owned_vm *vm = find(owned, id);
    return vm != NULL && vm->shown.stall.code != PPN_OK ? &vm->shown.stall : NULL;
}

void node_owned_force(struct node_owned *owned, const struct ppn_request_id *id)
{
    struct node_owned_vm *vm = find(owned, id);
    struct ppn_instant now = os_clock_boottime();
    node_lease_log(owned->side, &vm->core.row.lease, "forced");
    lease_owner_force(&vm->core, now);
    (void)step(vm, now);
}
