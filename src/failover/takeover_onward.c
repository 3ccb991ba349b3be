// SPDX-License-Identifier: ISC
#include "failover/takeover_onward.h"

#include <stdio.h>
#include <stdlib.h>

#include "node/vms/spawn/placement_view.h"

static size_t keep_own(const struct node_pool *pool, const struct ppn_node_id *dead,
                       struct placement_node *nodes, size_t count)
{
    size_t kept = 0;
    for (size_t i = 0; i < count; i++)
        if ((nodes[i].rights & PPN_RIGHT_RENTED) == 0 && nodes[i].load != NULL &&
            !ppn_node_id_equal(&nodes[i].id, &pool->identity.id) &&
            !node_member_was(pool, dead, &nodes[i].id))
            nodes[kept++] = nodes[i];
    return kept;
}

/* Checks the node as a named target, as the move will; that also admits a laptop on battery. */
static bool fits(const struct placement_node *node, const struct ppn_demand *demand, bool idle,
                 struct placement_verdict *verdict, char why[static PPN_REASON_MAX + 1])
{
    struct ppn_demand named = *demand;
    struct ppn_load load = *node->load;
    struct placement_node changed = *node;
    struct placement_request request = {.demand = &named, .arch = ""};
    (void)ppn_text_copy(named.node, sizeof(named.node), node->name);
    changed.load = &load;
    if (idle) {
        load.memory_reserved_bytes = load.vcpus_reserved = 0;
        load.memory_available_bytes = UINT64_MAX;
    }
    why[0] = '\0';
    if (placement_fit(&changed, &request, verdict) != PLACEMENT_FITS)
        placement_verdict_text(&changed, &request, verdict, why, PPN_REASON_MAX + 1);
    return verdict->reason == PLACEMENT_FITS;
}

/* Picks the best node that can start the VM now, or else the best that could if it were idle. */
static bool choose(const struct placement_row *rows, size_t count, const struct ppn_demand *demand,
                   struct node_onward *onward, char why[static PPN_REASON_MAX + 1])
{
    struct placement_verdict verdict;
    char text[PPN_REASON_MAX + 1];
    for (size_t i = 0; i < 2 * count; i++) {
        const struct placement_node *node = rows[i % count].node;
        if (fits(node, demand, i >= count, &verdict, text)) {
            (void)fits(node, demand, false, &verdict, onward->no_room);
            (void)ppn_text_copy(onward->node, sizeof(onward->node), node->name);
            onward->need_bytes = verdict.memory_need_bytes;
            onward->free_bytes = verdict.memory_free_bytes < node->load->memory_available_bytes
                                     ? verdict.memory_free_bytes
                                     : node->load->memory_available_bytes;
            return true;
        }
        if (i == count)
            (void)snprintf(why, PPN_REASON_MAX + 1,
                           "it is encrypted, and %.32s cannot take it: %.90s", node->name, text);
    }
    return false;
}

bool node_takeover_find_onward(const struct node_flows *flows, const struct ppn_demand *wanted,
                               const struct ppn_node_id *dead, struct node_onward *onward,
                               char why[static PPN_REASON_MAX + 1])
{
    struct ppn_demand demand = *wanted;
    struct placement_request request = {.demand = &demand, .arch = ""};
    size_t count = 0;
    struct placement_node *nodes = node_placement_view(flows->pool, flows->peers, &count);
    struct placement_row *rows = nodes != NULL ? calloc(count + 1, sizeof(*rows)) : NULL;
    bool found = false;
    (void)ppn_text_copy(why, PPN_REASON_MAX + 1,
                        "it is encrypted, and no machine of your own that takes VMs is on");
    demand.node[0] = '\0';
    demand.disk_default = false;
    demand.image_bytes = 0;
    if (rows != NULL) {
        count = keep_own(flows->pool, dead, nodes, count);
        (void)placement_rank(nodes, count, &request, rows);
        found = choose(rows, count, &demand, onward, why);
    }
    free(rows);
    free(nodes);
    return found;
}
