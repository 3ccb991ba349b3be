// SPDX-License-Identifier: ISC
#include "services/failover/unconfirmed_runs.h"

#include "node/pool/flows.h"
#include "node/pool/pool.h"
#include "node/vms/ownership.h"
#include "services/replica/replicas.h"
#include "vm/host/control/vm_aside.h"
#include "vm/host/control/vm_fence.h"
#include "vm/host/vm_host.h"

enum {
    FIRST_ANSWER_S = 5, /* so that a restart of the daemon writes no notes for running guests */
    FRESH_S = 3
};

enum contact { IN_CONTACT, UNSURE, OUT_OF_CONTACT };

static enum contact before_first_answer(const struct node_pool *pool,
                                        const struct ppn_vm_info *info)
{
    bool late = ppn_due(ppn_after(pool->started, ppn_seconds(FIRST_ANSWER_S)), os_now(pool->loop));
    return late || info->status.state == PPN_VM_STARTING ? OUT_OF_CONTACT : UNSURE;
}

static enum contact contact_with(const struct node_flows *flows, const struct ppn_vm_info *info,
                                 const struct ppn_node_id *target)
{
    if (!node_ownership_compared(flows->ownership, target))
        return before_first_answer(flows->pool, info);
    if (node_member_alive(flows->pool, target))
        return IN_CONTACT;
    return node_member_may_hear(flows->pool, target) ? UNSURE : OUT_OF_CONTACT;
}

static bool runs_unfenced(const struct node_flows *flows, const struct ppn_vm_info *info)
{
    enum ppn_vm_state state = info->status.state;
    return (state == PPN_VM_STARTING || state == PPN_VM_RUNNING || state == PPN_VM_STOPPING) &&
           !vm_host_fenced(flows->host, &info->id);
}

static bool find_target(const struct node_flows *flows, const struct ppn_request_id *vm,
                        struct node_member *target)
{
    const struct ppn_node_id *id = node_replicas_target(flows->replicas, vm);
    return id != NULL && node_member_now(flows->pool, id, target);
}

bool node_unconfirmed_runs_review(const struct node_flows *flows, const struct ppn_vm_info *info)
{
    const struct node_pool *pool = flows->pool;
    struct node_member target;
    bool has_target = find_target(flows, &info->id, &target);
    enum contact contact = IN_CONTACT;
    if (has_target)
        contact = contact_with(flows, info, &target.id);
    else if (!node_ownership_synced(flows->ownership))
        contact = before_first_answer(pool, info);

    if (contact == OUT_OF_CONTACT && runs_unfenced(flows, info))
        vm_host_set_unconfirmed(flows->host, &info->id, true);
    bool ran = vm_host_ran_unconfirmed(flows->host, &info->id);
    if (contact != IN_CONTACT || (!ran && vm_host_is_accounted(flows->host, &info->id)) ||
        node_ownership_judge(flows->ownership, &info->id, &info->config, &info->ownership) !=
            OWNERSHIP_MAY_RUN)
        return true;

    vm_host_set_accounted(flows->host, &info->id);
    if (!ran)
        return true;

    if (has_target &&
        !node_ownership_compared_within(flows->ownership, &target.id, ppn_seconds(FRESH_S))) {
        node_ownership_meet(flows->ownership, &target.id);
        return false;
    }
    /* A VM that has reappeared gets a new revision while its guest is still being killed. */
    if (!vm_host_record(flows->host, &info->id)->removing)
        vm_host_set_unconfirmed(flows->host, &info->id, false);
    return true;
}
