// SPDX-License-Identifier: ISC
#include "placement/failover.h"

#include "lib/model/arch.h"
#include "lib/model/indirect.h"
#include "lib/model/too_old.h"

enum placement_reason placement_accepts(const struct placement_node *node,
                                        struct placement_verdict *verdict)
{
    if (ppn_is_too_old(node->profile))
        verdict->reason = PLACEMENT_TOO_OLD;
    else if (node->load->disk_failed)
        verdict->reason = PLACEMENT_DISK_FAILED;
    else
        verdict->reason = node->load->vms_off ? PLACEMENT_VMS_OFF : PLACEMENT_FITS;
    return verdict->reason;
}

/* A lack of free memory is reported last, because it is the only reason that other VMs can cause. */
enum placement_reason placement_failover(const struct placement_node *node,
                                         const struct placement_request *request,
                                         struct placement_verdict *verdict)
{
    const struct ppn_profile *profile = node->profile;
    enum placement_reason start = placement_start(node, request, verdict);

    if (start != PLACEMENT_FITS && start < PLACEMENT_MEMORY)
        return start;
    if (placement_accepts(node, verdict) != PLACEMENT_FITS)
        return verdict->reason;

    if ((verdict->emulated ? PPN_ISOLATION_TCG : profile->isolation_max) <
        request->demand->isolation_min)
        verdict->reason = PLACEMENT_ISOLATION;
    else
        verdict->reason = node->load->battery_low ? PLACEMENT_BATTERY_LOW : start;
    return verdict->reason;
}

/* Returns a copy of the node that runs no VMs. It borrows `load`. */
static struct placement_node as_if_idle(const struct placement_node *node, struct ppn_load *load)
{
    struct placement_node idle = *node;

    *load = *node->load;
    placement_as_if_idle(load);
    idle.load = load;
    return idle;
}

enum placement_reason placement_standby(const struct placement_node *node,
                                        const struct placement_request *request,
                                        struct placement_verdict *verdict)
{
    struct ppn_load load;
    struct placement_node idle = as_if_idle(node, &load);

    if (placement_failover(&idle, request, verdict) == PLACEMENT_MEMORY)
        verdict->reason = PLACEMENT_MEMORY_TOTAL;
    return verdict->reason;
}

enum placement_reason placement_unmet(const struct placement_node *node,
                                      const struct placement_request *request,
                                      struct placement_verdict *verdict)
{
    *verdict = (struct placement_verdict){};
    if (request->demand->lan && !placement_connects_lan(node->profile))
        verdict->reason = PLACEMENT_CABLE;
    else if (placement_vlan_lacking(node->profile, request) != 0)
        verdict->reason = PLACEMENT_VLAN;
    else if (!placement_has_labels(node->profile, request->demand, &verdict->label))
        verdict->reason = PLACEMENT_LABEL;
    return verdict->reason;
}

bool placement_only_holds(const struct placement_node *node, const struct ppn_demand *demand)
{
    if (!ppn_arch_runs_vms(node->profile->arch))
        return true;
    return demand->encrypted && ((node->rights & PPN_RIGHT_RENTED) != 0 || node->load->clear_swap ||
                                 (demand->sealed && !node->sealed));
}

/* ---- moving on ---- */

static bool accepts_move(const struct placement_node *node, const struct placement_request *request,
                         struct placement_verdict *verdict)
{
    if (placement_fit(node, request, verdict) != PLACEMENT_FITS ||
        placement_accepts(node, verdict) != PLACEMENT_FITS)
        return false;
    if (node->load->battery_low)
        verdict->reason = PLACEMENT_BATTERY_LOW;
    return verdict->reason == PLACEMENT_FITS;
}

/* Checks the node as if the user had named it, as the move will do. That also accepts a laptop on
 * battery. */
static struct placement_onward evaluate_onward(const struct placement_node *node,
                                               struct ppn_demand *demand, uint64_t data_bytes)
{
    struct placement_request request = {.demand = demand, .data_bytes = data_bytes};
    struct placement_onward onward = {.node = node};
    struct ppn_load load;
    struct placement_node idle = as_if_idle(node, &load);

    (void)ppn_text_copy(demand->node, sizeof(demand->node), node->name);
    onward.accepts = accepts_move(&idle, &request, &onward.verdict);
    if (!onward.accepts || !accepts_move(node, &request, &onward.verdict))
        placement_refuse(node, &request, &onward.verdict, &onward.refusal);
    return onward;
}

static bool is_better(const struct placement_onward *a, const struct placement_onward *b)
{
    const struct placement_verdict *one = &a->verdict, *other = &b->verdict;
    bool on_battery = a->node->load->power == PPN_POWER_BATTERY;

    if (a->accepts != b->accepts)
        return a->accepts;
    if (one->reason != other->reason) /* a later reason is nearer to fitting */
        return one->reason == PLACEMENT_FITS ||
               (other->reason != PLACEMENT_FITS && one->reason > other->reason);
    if (on_battery != (b->node->load->power == PPN_POWER_BATTERY))
        return !on_battery;
    if (one->class != other->class)
        return one->class > other->class;
    return one->memory_free_bytes > other->memory_free_bytes;
}

struct placement_onward placement_onward(const struct placement_node *nodes, size_t count,
                                         const struct ppn_node_id *target,
                                         const struct ppn_node_id *lost,
                                         const struct ppn_demand *demand, uint64_t data_bytes)
{
    struct placement_onward best = {};
    struct ppn_demand moved = *demand;

    moved.disk_default = false;
    moved.image_bytes = 0;
    for (const struct placement_node *node = nodes; node < nodes + count; node++) {
        if ((node->rights & PPN_RIGHT_RENTED) != 0 || node->load == NULL ||
            (demand->sealed && !node->sealed) || ppn_node_id_equal(&node->id, target) ||
            ppn_node_id_equal(&node->id, lost))
            continue;

        struct placement_onward next = evaluate_onward(node, &moved, data_bytes);
        if (best.node == NULL || is_better(&next, &best))
            best = next;
    }
    return best;
}

/* ---- paths ---- */

static bool reports_paths(const struct placement_node *node)
{
    return node->profile == NULL || (node->profile->features & PPN_FEATURE_FAILOVER_REPORTS) != 0;
}

/* A direct path is proven by answered pings, so it exists if either end has it. That also corrects
 * a set that names too many members, or is from before a machine came back. The empty set of an
 * older node proves nothing. */
static bool is_direct(const struct placement_node *a, const struct placement_node *b)
{
    if (a->load == NULL || b->load == NULL)
        return true;

    bool from_a = !ppn_indirect_has(&a->load->indirect, &b->id);
    bool from_b = !ppn_indirect_has(&b->load->indirect, &a->id);
    return (from_a && from_b) || (from_a && reports_paths(a)) || (from_b && reports_paths(b));
}

bool placement_connected(const struct placement_node *nodes, size_t count,
                         const struct placement_node *lost, const struct placement_node *a,
                         const struct placement_node *b)
{
    if (a == b || is_direct(a, b))
        return true;

    for (const struct placement_node *relay = nodes; relay < nodes + count; relay++)
        if (relay != lost && relay != a && relay != b && relay->state <= PLACEMENT_STATE_SUSPECT &&
            placement_is_relay(relay) && is_direct(a, relay) && is_direct(b, relay))
            return true;
    return false;
}

enum placement_witness placement_witness(const struct placement_node *nodes, size_t count,
                                         const struct placement_node *owner,
                                         const struct placement_node *target,
                                         const struct placement_node *witness)
{
    if (witness->load != NULL && witness->load->disk_failed)
        return PLACEMENT_WITNESS_DISK_FAILED;
    return placement_connected(nodes, count, owner, target, witness) ? PLACEMENT_WITNESS_FITS
                                                                     : PLACEMENT_WITNESS_CUT_OFF;
}
