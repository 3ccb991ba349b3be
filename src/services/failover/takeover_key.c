// SPDX-License-Identifier: ISC
#include "services/failover/takeover_key.h"

#include <string.h>

#include "lib/base/step.h"
#include "lib/model/arch.h"
#include "node/keys/keys.h"
#include "node/pool/owners.h"
#include "node/vms/directory.h"
#include "pool/admission/admission.h"
#include "pool/ownership/record.h"

enum vm_replica_verdict node_takeover_evaluate_replica(const struct node_flows *flows,
                                                       const struct ppn_node_id *dead,
                                                       const struct ppn_vm_info *info,
                                                       bool on_rented)
{
    const struct node_pool *pool = flows->pool;
    const struct ppn_ownership_record *record = node_owner_highest(pool, &info->id);
    const struct ppn_node_id *requester =
        record != NULL ? &record->requester : ppn_vm_requester(&info->ownership);
    struct vm_replica_claim claim = {.known = record != NULL,
                                     .on_rented = on_rented,
                                     .of_rented = node_takeover_was_rented(pool, dead) ||
                                                  node_takeover_was_rented(pool, requester)};
    struct ppn_vm_info listed;
    memcpy(claim.key_id, info->config.lock.key_id, PPN_KEY_ID_SIZE);
    ownership_key_id(record, claim.known_key_id);
    if (!node_takeover_was_rented(pool, dead) &&
        node_directory_listed(flows->directory, dead, &info->id, &listed)) {
        claim.known = true;
        memcpy(claim.known_key_id, listed.config.lock.key_id, PPN_KEY_ID_SIZE);
    }
    return vm_verify_replica(&claim);
}

enum node_key_outlook node_key_outlook(const struct keys_view *view, const struct ppn_vm_lock *lock,
                                       const struct ppn_node_id *target,
                                       const struct ppn_node_id *dead, uint64_t alive)
{
    int at = keys_view_find(view, target), gone = keys_view_find(view, dead);
    if (at < 0)
        return NODE_KEY_PHRASE;
    const struct keys_view_member *member = &view->members[at];
    uint64_t lost = gone >= 0 ? UINT64_C(1) << gone : 0;
    if (member->self && view->phrase_s > 0)
        return NODE_KEY_AVAILABLE;
    if (!keys_view_fits(view, lock) || !keys_view_opens(view, (uint32_t)at, lost))
        return NODE_KEY_PHRASE;
    if (member->away)
        return NODE_KEY_AWAY;
    return (member->shares & alive & ~lost) != 0 ? NODE_KEY_AVAILABLE : NODE_KEY_HELPER_OFF;
}

enum node_key_outlook node_takeover_outlook(const struct node_flows *flows,
                                            const struct ppn_vm_lock *lock,
                                            const struct ppn_node_id *target,
                                            const struct ppn_node_id *dead)
{
    struct keys_view view;
    uint64_t alive = 0;
    node_keys_view(node_keys_for(flows->keys, lock), &view);
    for (uint32_t i = 0; i < view.member_count; i++)
        if (view.members[i].self || node_member_alive(flows->pool, &view.members[i].id))
            alive |= UINT64_C(1) << i;
    return node_key_outlook(&view, lock, target, dead, alive);
}

enum ppn_error node_takeover_check_unattended(const struct node_flows *flows,
                                              const struct node_takeover_offer *offer,
                                              struct ppn_failure *failure)
{
    const struct node_pool *pool = flows->pool;
    struct ppn_vm_info info = node_takeover_info(&offer->replica);
    const char *why = NULL;
    if (node_takeover_evaluate_replica(flows, &offer->owner, &info, false) != VM_REPLICA_ACCEPTED)
        why = "its replica is not encrypted in the same way as the VM";
    else if (!ppn_arch_runs_vms(pool->profile.arch))
        why = "it runs no VMs";
    else if (offer->onward[0] != '\0')
        why = info.config.demand.sealed ? "it is not sealed" : "its swap is not encrypted";
    else if (info.config.demand.encrypted &&
             node_takeover_outlook(flows, &info.config.lock, &pool->identity.id, &offer->owner) !=
                 NODE_KEY_AVAILABLE)
        return ppn_fail_with(
            failure, PPN_ERROR_REFUSED, PPN_NEXT(SHOW_ENCRYPTION),
            "%s cannot start %s automatically: no other helper would give it the key; see {next}",
            pool->name, info.config.name);
    return why == NULL
               ? PPN_OK
               : ppn_fail(failure, PPN_ERROR_REFUSED, "%s cannot start %s automatically: %s",
                          pool->name, info.config.name, why);
}
