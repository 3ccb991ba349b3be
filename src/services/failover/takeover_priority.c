// SPDX-License-Identifier: ISC
#include "services/failover/takeover_priority.h"

#include "node/pool/pool.h"
#include "node/tasks/tasks.h"
#include "placement/placement.h"
#include "services/failover/leases.h"
#include "vm/arrival/vm_arrival.h"
#include "vm/replica/vm_replica.h"

struct ppn_claim node_takeover_claim(const struct node_replica *replica)
{
    const struct ppn_vm_config *config = &replica->record->config;

    return ppn_claim_of(&replica->vm, &config->demand, config->protection.restart_elsewhere);
}

/* Finds the next rival that comes before `own`. Start with *cursor = 0. */
static bool next_rival(const struct node_flows *flows, const struct node_replica *own,
                       uint32_t *cursor, struct node_replica *rival)
{
    struct ppn_claim own_claim = node_takeover_claim(own);

    while (node_replicas_next(flows->replicas, cursor, rival)) {
        if (rival->record == NULL || !ppn_node_id_equal(&rival->source, &own->source))
            continue;

        struct ppn_claim claim = node_takeover_claim(rival);
        if (ppn_claim_compare(&claim, &own_claim) < 0)
            return true;
    }
    return false;
}

/* An upper bound that is cheap enough for every message of a lease. */
static uint64_t most_claimed_bytes(const struct node_flows *flows, const struct node_replica *own)
{
    struct node_replica rival;
    uint64_t sum = 0;

    for (uint32_t cursor = 0; next_rival(flows, own, &cursor, &rival);)
        sum += placement_memory_need_bytes(&rival.record->config.demand, true);
    return sum;
}

/* From then on, the machine's own accounting includes the VM. */
static bool has_arrived(const struct node_flows *flows, const struct ppn_request_id *vm)
{
    struct ppn_vm_info info;

    return vm_arrival_find(flows->host, vm) != NULL ||
           (vm_host_find(flows->host, vm, &info) && info.status.state != PPN_VM_TRASHED);
}

/* Whether the rival would start here if the machine of `own` failed, or is about to. */
static bool competes(const struct node_flows *flows, const struct node_takeover_offer *own,
                     const struct node_takeover_offer *rival)
{
    bool taken = ppn_node_id_equal(&rival->owner, &flows->pool->identity.id);

    return (taken || ppn_node_id_equal(&rival->owner, &own->owner)) && rival->wanted &&
           rival->problem.code == PPN_OK && rival->start_refusal.code == PPN_OK &&
           rival->onward[0] == '\0' && !has_arrived(flows, &rival->replica.vm);
}

static uint64_t claimed_bytes(const struct node_flows *flows, const struct node_takeover_offer *own)
{
    static struct ppn_claim claims[VM_REPLICAS_MAX];
    struct node_replica rival;
    struct node_takeover_offer offer;
    size_t count = 0;

    for (uint32_t cursor = 0;
         count < VM_REPLICAS_MAX && next_rival(flows, &own->replica, &cursor, &rival);) {
        if (!node_takeover_offer(flows, &rival.vm, &offer) || !competes(flows, own, &offer))
            continue;

        claims[count] = node_takeover_claim(&rival);
        claims[count++].need_bytes = offer.need_bytes;
    }
    return ppn_claims_grant(claims, count, own->free_bytes);
}

enum ppn_error node_takeover_check_rivals(const struct node_flows *flows,
                                          const struct node_takeover_offer *offer,
                                          struct ppn_failure *failure)
{
    if (offer->need_bytes + most_claimed_bytes(flows, &offer->replica) <= offer->free_bytes ||
        offer->need_bytes + claimed_bytes(flows, offer) <= offer->free_bytes)
        return PPN_OK;

    return ppn_fail(failure, PPN_ERROR_REFUSED,
                    "%s cannot start %s: the VMs that come first need its free memory. Free up "
                    "memory there, or change the VMs' priorities",
                    flows->pool->name, offer->replica.record->config.name);
}

bool node_takeover_rival_goes_first(const struct node_flows *flows, const struct ppn_request_id *vm,
                                    bool automatic)
{
    struct node_replica own, rival;
    if (!node_replicas_find(flows->replicas, vm, &own) || own.record == NULL)
        return false;

    for (uint32_t cursor = 0; next_rival(flows, &own, &cursor, &rival);) {
        if (rival.record->config.demand.priority == own.record->config.demand.priority)
            continue;
        if (node_tasks_holder(flows->tasks, &rival.vm) != NULL ||
            (automatic && node_leases_claims(flows->leases, &rival.vm, &rival.source)))
            return true;
    }
    return false;
}
