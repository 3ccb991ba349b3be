// SPDX-License-Identifier: ISC
#include "node/takeover/takeover_secret.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "admission/admission.h"
#include "node/keys/keys.h"
#include "node/pool/owners.h"
#include "node/vms/directory.h"
#include "node/vms/spawn/placement_view.h"
#include "ownership/record.h"

/* ---- where it goes ---- */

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

/* The move will name its target, which also admits a laptop on battery. */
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

/* The best that can start it now, or else the best that can keep it. */
static bool choose(const struct placement_row *rows, size_t count, const struct ppn_demand *demand,
                   struct node_takeover_offer *offer, char why[static PPN_REASON_MAX + 1])
{
    struct placement_verdict verdict;
    char text[PPN_REASON_MAX + 1];
    for (size_t i = 0; i < 2 * count; i++) {
        const struct placement_node *node = rows[i % count].node;
        if (fits(node, demand, i >= count, &verdict, text)) {
            (void)fits(node, demand, false, &verdict, offer->no_room);
            (void)ppn_text_copy(offer->onward, sizeof(offer->onward), node->name);
            offer->need_bytes = verdict.memory_need_bytes;
            offer->free_bytes = verdict.memory_free_bytes < node->load->memory_available_bytes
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

bool node_takeover_find_onward(const struct node_takeover_parts *parts,
                               struct node_takeover_offer *offer,
                               char why[static PPN_REASON_MAX + 1])
{
    struct ppn_demand demand = offer->replica.record->config.demand;
    struct placement_request request = {.demand = &demand, .arch = ""};
    size_t count = 0;
    struct placement_node *nodes = node_placement_view(parts->pool, parts->peers, &count);
    struct placement_row *rows = nodes != NULL ? calloc(count + 1, sizeof(*rows)) : NULL;
    bool found = false;
    (void)ppn_text_copy(why, PPN_REASON_MAX + 1,
                        "it is encrypted, and no machine of your own that takes VMs is on");
    demand.node[0] = '\0';
    demand.disk_default = false;
    demand.image_bytes = 0;
    if (rows != NULL) {
        count = keep_own(parts->pool, &offer->owner, nodes, count);
        (void)placement_rank(nodes, count, &request, rows);
        found = choose(rows, count, &demand, offer, why);
    }
    free(rows);
    free(nodes);
    return found;
}

/* ---- whether the copy is the VM's ---- */

static bool was_rented(const struct node_pool *pool, const struct ppn_node_id *node)
{
    return (admission_rights_last(pool->log, node) & PPN_RIGHT_RENTED) != 0;
}

enum vm_copy_verdict node_takeover_judge_copy(const struct node_takeover_parts *parts,
                                              const struct ppn_node_id *dead,
                                              const struct ppn_vm_info *info, bool on_rented)
{
    const struct node_pool *pool = parts->pool;
    const struct ppn_ownership_record *record = node_owner_highest(pool, &info->id);
    const struct ppn_node_id *requester =
        record != NULL ? &record->requester : ppn_vm_requester(&info->ownership);
    struct vm_copy_claim claim = {.known = record != NULL,
                                  .on_rented = on_rented,
                                  .of_rented =
                                      was_rented(pool, dead) || was_rented(pool, requester)};
    struct ppn_vm_info listed;
    memcpy(claim.key_id, info->config.lock.key_id, PPN_KEY_ID_SIZE);
    ownership_key_id(record, claim.known_key_id);
    if (!was_rented(pool, dead) &&
        node_directory_listed(parts->directory, dead, &info->id, &listed)) {
        claim.known = true;
        memcpy(claim.known_key_id, listed.config.lock.key_id, PPN_KEY_ID_SIZE);
    }
    return vm_terms_judge_copy(&claim);
}

/* ---- its key ---- */

enum node_key_outlook node_key_outlook(const struct keys_view *view, const struct ppn_vm_lock *lock,
                                       const struct ppn_node_id *runner,
                                       const struct ppn_node_id *dead, uint64_t alive)
{
    int at = keys_view_find(view, runner), gone = keys_view_find(view, dead);
    if (at < 0)
        return NODE_KEY_PAPER;
    const struct keys_view_member *member = &view->members[at];
    uint64_t lost = gone >= 0 ? UINT64_C(1) << gone : 0;
    if (member->self && view->paper_s > 0)
        return NODE_KEY_COMES;
    if (!view->on || memcmp(view->pool_key_id, lock->pool_key_id, PPN_POOL_KEY_ID_SIZE) != 0 ||
        !keys_view_opens(view, (uint32_t)at, lost))
        return NODE_KEY_PAPER;
    if (member->away)
        return NODE_KEY_AWAY;
    return (member->shares & alive & ~lost) != 0 ? NODE_KEY_COMES : NODE_KEY_HELPER_OFF;
}

enum node_key_outlook node_takeover_outlook(const struct node_takeover_parts *parts,
                                            const struct ppn_vm_lock *lock,
                                            const struct ppn_node_id *runner,
                                            const struct ppn_node_id *dead)
{
    struct keys_view view;
    uint64_t alive = 0;
    node_keys_view(parts->keys, &view);
    for (uint32_t i = 0; i < view.member_count; i++)
        if (view.members[i].self || node_member_alive(parts->pool, &view.members[i].id))
            alive |= UINT64_C(1) << i;
    return node_key_outlook(&view, lock, runner, dead, alive);
}

enum ppn_error node_takeover_check_unattended(const struct node_takeover_parts *parts,
                                              const struct node_takeover_offer *offer,
                                              struct ppn_failure *failure)
{
    const struct node_pool *pool = parts->pool;
    struct ppn_vm_info info = node_takeover_info(&offer->replica);
    const char *why = NULL;
    if (node_takeover_judge_copy(parts, &offer->owner, &info, false) != VM_COPY_BELIEVED)
        why = "its copy is not encrypted as the VM is";
    else if (offer->onward[0] != '\0')
        why = "its swap is not encrypted";
    else if (info.config.demand.encrypted &&
             node_takeover_outlook(parts, &info.config.lock, &pool->identity.id, &offer->owner) !=
                 NODE_KEY_COMES)
        why = "no other helper would give it the key; see ppn encryption";
    return why == NULL ? PPN_OK
                       : ppn_fail(failure, PPN_ERROR_REFUSED, "%s cannot start %s by itself: %s",
                                  pool->name, info.config.name, why);
}
