// SPDX-License-Identifier: ISC
#include "services/failover/takeover_offer.h"

#include <stdlib.h>

#include "lib/base/number.h"
#include "lib/base/step.h"
#include "lib/model/arch.h"
#include "lib/model/vm.h"
#include "node/pool/loans.h"
#include "node/pool/owners.h"
#include "node/vms/address_rival.h"
#include "node/vms/directory.h"
#include "node/vms/spawn/placement_view.h"
#include "node/vms/spawn/spawn_room.h"
#include "placement/failover.h"
#include "pool/admission/admission.h"
#include "pool/ownership/record.h"
#include "vm/arrival/vm_arrival.h"
#include "vm/arrival/vm_verify.h"

struct ppn_vm_info node_takeover_info(const struct node_replica *replica)
{
    const struct vm_record *record = replica->record;
    struct ppn_vm_info info = {.id = replica->vm,
                               .config = record->config,
                               .ownership = record->ownership,
                               .status.address = record->status.address};
    info.ownership.epoch = replica->epoch;
    return info;
}

/* Returns false if nobody owns the VM. An ended record does not prove that, because a machine also
 * ends the record of a VM that it has lost, and can confirm the loss while it is on
 * (takeover_fence.h). */
static bool find_owner(const struct node_pool *pool, const struct node_replica *replica,
                       struct ppn_node_id *owner)
{
    const struct ppn_ownership_record *record = node_owner_of(pool, &replica->vm);
    struct node_vm vm = {node_takeover_info(replica), replica->source};
    /* The replica's machine was off or has been restored, so it has missed the VM's removal. */
    if (node_vm_reappeared(pool, &vm) && !node_member_alive(pool, &replica->source))
        return false;
    if (record != NULL && record->epoch >= replica->epoch) {
        *owner = record->node;
        return record->ended_unix_ms == 0 ||
               (record->kind != PPN_OWNERSHIP_LOST && node_member_alive(pool, owner));
    }
    *owner = replica->source;
    return !node_vm_disowned(pool, &vm);
}

static void measure(const struct node_flows *flows, const struct placement_node *self,
                    struct node_takeover_offer *offer)
{
    struct vm_record record = *offer->replica.record;
    struct placement_verdict verdict;
    struct placement_request request = {.demand = &record.config.demand};
    struct node_member requester;
    if (node_member_now(flows->pool, ppn_vm_requester(&record.ownership), &requester))
        request.asker_rights = requester.rights;
    record.status.balloon = offer->balloon;
    request.memory_saving_bytes = ppn_balloon_boot_saving_bytes(&record.config, &record.status);
    offer->kvm = record.kvm = !placement_emulated(self->profile, &record.config.demand);
    offer->isolation = offer->kvm ? self->profile->isolation_max : PPN_ISOLATION_TCG;
    if (placement_failover(self, &request, &verdict) != PLACEMENT_FITS)
        placement_refuse(self, &request, &verdict, &offer->start_refusal);
    else
        (void)node_spawn_target_fits_failover(flows->spawn_target, &record, &offer->start_refusal);
    offer->need_bytes = verdict.memory_need_bytes;
    offer->free_bytes = ppn_min(verdict.memory_free_bytes, self->load->memory_available_bytes);
}

static void explain_no_onward(const struct node_pool *pool, const struct ppn_demand *demand,
                              const struct placement_onward *onward, struct ppn_failure *why)
{
    if (onward->node != NULL)
        (void)ppn_fail_with(why, PPN_ERROR_REFUSED, onward->refusal.advice,
                            "%s%.32s cannot take it: %s",
                            demand->encrypted ? "it is encrypted, and " : "", onward->node->name,
                            onward->refusal.text);
    else if (demand->sealed)
        (void)ppn_fail_with(why, PPN_ERROR_REFUSED, PPN_NEXT(LIST_NODES),
                            "it is sealed, and no other sealed machine is on; see {next}");
    else
        (void)ppn_fail(
            why, PPN_ERROR_REFUSED, "%s, and none of your machines that accept VMs is on",
            ppn_arch_runs_vms(pool->profile.arch) ? "it is encrypted"
                                                  : "its replica is on a machine that runs no VMs");
}

/* Makes the offer describe the machine to which the VM moves on. Returns false if no unrented
 * machine accepts the VM; `why` then has the cause. */
static bool find_onward(const struct node_flows *flows, struct node_takeover_offer *offer,
                        struct ppn_failure *why)
{
    const struct node_pool *pool = flows->pool;
    const struct ppn_demand *demand = &offer->replica.record->config.demand;
    size_t count = 0;
    struct placement_node *nodes = node_placement_view(pool, flows->peers, flows->keys, &count);
    struct placement_onward onward = placement_onward(
        nodes, count, &pool->identity.id, &offer->owner, demand, offer->replica.used_bytes);

    if (onward.accepts) {
        (void)ppn_text_copy(offer->onward, sizeof(offer->onward), onward.node->name);
        offer->start_refusal = onward.refusal;
        offer->need_bytes = onward.verdict.memory_need_bytes;
        offer->free_bytes =
            ppn_min(onward.verdict.memory_free_bytes, onward.node->load->memory_available_bytes);
    } else {
        explain_no_onward(pool, demand, &onward, why);
    }
    free(nodes);
    return onward.accepts;
}

/* Finds where the VM can run, and returns false if it cannot be taken over here. With
 * unencrypted swap it may stay here, as long as it is not started. */
static bool find_host(const struct node_flows *flows, struct placement_node self,
                      struct node_takeover_offer *offer, struct ppn_failure *why)
{
    const struct ppn_demand *demand = &offer->replica.record->config.demand;
    struct ppn_load without_swap = *self.load;
    if (!placement_only_holds(&self, demand) || find_onward(flows, offer, why))
        return true;

    without_swap.clear_swap = false;
    self.load = &without_swap;
    return !placement_only_holds(&self, demand);
}

static void find_problem(const struct node_flows *flows, const struct placement_node *self,
                         struct node_takeover_offer *offer)
{
    struct placement_request request = {.demand = &offer->replica.record->config.demand};
    struct placement_verdict verdict = {};
    struct ppn_failure nowhere, cause;
    bool runs = find_host(flows, *self, offer, &nowhere);
    if (offer->replica.state == PPN_REPLICA_FIRST)
        offer->problem = PPN_FAILURE(PPN_ERROR_REFUSED, "its initial replication did not finish");
    else if (offer->replica.state == PPN_REPLICA_DAMAGED)
        offer->problem = PPN_FAILURE(PPN_ERROR_REFUSED, "its replica is damaged");
    else if (placement_accepts(self, &verdict) != PLACEMENT_FITS)
        placement_refuse(self, &request, &verdict, &offer->problem);
    else if (vm_arrival_check(flows->host, offer->replica.record, &cause) != PPN_OK)
        offer->problem = cause;
    else if (!runs)
        offer->problem = nowhere;
}

/* What a guest has shown is valid only for the sizes that it had then. */
static struct ppn_balloon_status last_balloon(const struct node_flows *flows,
                                              const struct node_replica *replica)
{
    const struct ppn_demand *demand = &replica->record->config.demand;
    struct ppn_vm_info listed;
    if (!node_directory_listed(flows->directory, &replica->source, &replica->vm, &listed))
        return replica->record->status.balloon;

    bool same = listed.config.demand.memory_bytes == demand->memory_bytes &&
                listed.config.demand.min_memory_bytes <= demand->min_memory_bytes;
    return same ? listed.status.balloon : (struct ppn_balloon_status){0};
}

bool node_takeover_offer(const struct node_flows *flows, const struct ppn_request_id *vm,
                         struct node_takeover_offer *offer)
{
    static struct ppn_profile profile;
    struct placement_node self;
    struct ppn_load load;
    struct ppn_vm_info listed;
    *offer = (struct node_takeover_offer){0};
    if (!node_replicas_find(flows->replicas, vm, &offer->replica) ||
        offer->replica.record == NULL || !find_owner(flows->pool, &offer->replica, &offer->owner))
        return false;
    offer->wanted = offer->replica.record->want_running;
    /* The owner's list is newer than the replica, but only these states show whether the VM should
     * run. */
    if (node_directory_listed(flows->directory, &offer->owner, vm, &listed)) {
        enum ppn_vm_state state = listed.status.state;
        if (state == PPN_VM_TRASHED && listed.ownership.standing == PPN_STANDING_HELD)
            return false;
        if (state == PPN_VM_STOPPED || state == PPN_VM_RUNNING)
            offer->wanted = state == PPN_VM_RUNNING;
    }
    offer->balloon = last_balloon(flows, &offer->replica);
    node_spawn_target_describe_shrunk(flows->spawn_target, &self, &profile, &load);
    measure(flows, &self, offer);
    find_problem(flows, &self, offer);
    return true;
}

/* ---- trust ---- */

bool node_takeover_was_rented(const struct node_pool *pool, const struct ppn_node_id *node)
{
    return (admission_rights_last(pool->log, node) & PPN_RIGHT_RENTED) != 0;
}

static bool has_its_address(const struct node_flows *flows, const struct ppn_node_id *source,
                            const struct ppn_vm_info *info)
{
    const struct node_pool *pool = flows->pool;
    const uint8_t *ipv6 = info->status.address.ipv6;
    const struct ppn_ownership_record *record = node_owner_of(pool, &info->id);
    const struct admission_loan *loan = node_loan_at(pool, ipv6);
    struct ppn_node_id home;
    if (loan != NULL)
        return ppn_request_id_equal(&loan->vm, &info->id);
    /* A revocation ends the loan of the VM's address (docs/internals/move.md), and the member that
     * lent the address may have reused it. */
    if (node_address_rival(pool, flows->directory, info).name[0] != '\0' ||
        !admission_guest_home(pool->log, ipv6, &home))
        return false;
    if (record != NULL && record->number == ipv6[15] && ppn_node_id_equal(&record->home, &home))
        return true;
    return node_member_was(pool, source, &home) || node_member_was(pool, &home, source);
}

bool node_takeover_may_sign(const struct node_pool *pool, const struct ppn_vm_info *info)
{
    const struct ppn_ownership_record *record = node_owner_of(pool, &info->id);
    const struct ppn_node_id *signer = &info->ownership.assignment.owner;
    struct ppn_vm_ownership ownership = info->ownership;
    if (record != NULL)
        ownership.requester = record->requester;

    return admission_membership(pool->log, signer) != ADMISSION_STRANGER &&
           ((admission_rights_last(pool->log, signer) & PPN_RIGHT_OPERATE) != 0 ||
            node_member_was(pool, signer, ppn_vm_requester(&ownership)));
}

enum ppn_error node_takeover_validate(const struct node_flows *flows,
                                      const struct ppn_node_id *source, struct ppn_vm_info *info,
                                      struct ppn_failure *failure)
{
    const struct node_pool *pool = flows->pool;
    const struct ppn_ownership_record *record = node_owner_of(pool, &info->id);
    struct node_vm vm = {*info, *source};
    if (record != NULL)
        info->ownership.requester = record->requester;
    if (!has_its_address(flows, source, info))
        info->status.address = (struct vm_address){0};
    if (!node_takeover_may_sign(pool, info) || !node_vm_assigned(pool, &vm))
        return ppn_fail(failure, PPN_ERROR_UNAUTHORIZED,
                        "the name and the group in its replica are not signed by a machine with "
                        "the required permission");
    return PPN_OK;
}

enum ppn_error node_takeover_check_grant(const struct node_pool *pool,
                                         const struct node_replica *replica,
                                         const struct ppn_ownership_record *grant,
                                         struct ppn_failure *failure)
{
    struct admission_vm numbered = {.home = grant->home, .number = grant->number};
    struct vm_granted terms = {.address.ipv4_range = (uint8_t)admission_guest_range(pool->log).bits,
                               .from_rented = true};
    if (!node_takeover_was_rented(pool, &replica->source))
        return PPN_OK;
    ownership_key_id(grant, terms.key_id);
    (void)admission_vm_addresses(pool->log, &numbered, terms.address.ipv4, terms.address.ipv6);
    return vm_verify_record(&terms, replica->record, failure);
}
