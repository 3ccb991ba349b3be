// SPDX-License-Identifier: ISC
#include "node/keys/new_vms.h"

#include "node/keys/keys_internal.h"
#include "node/pool/pool.h"
#include "node/pool/shared_settings.h"

enum new_vms { NEW_VMS_PLAIN, NEW_VMS_WAITING, NEW_VMS_ENCRYPTED };

static enum new_vms state_of(const struct node_flows *flows)
{
    const struct keys_settings *settings = keys_settings(flows->keys->core);
    if (settings == NULL)
        return NEW_VMS_PLAIN;

    const json_t *record = node_shared_get(flows->shared, NODE_AWAITS_SWAP);
    if (settings->by_default || json_is_true(json_object_get(record, "ended")))
        return NEW_VMS_ENCRYPTED;
    return record != NULL ? NEW_VMS_WAITING : NEW_VMS_PLAIN;
}

static bool reported_load(const struct node_pool *pool, const struct keys_view_member *member,
                          struct ppn_load *load)
{
    struct gossip_member seen;
    return node_gossip_member(pool, &member->id, &seen) == PPN_OK && node_member_load(&seen, load);
}

/* This machine's own report counts too. It lags by a few seconds, and placement refuses an encrypted
 * VM until it has caught up. */
bool node_has_clear_swap(const struct node_pool *pool, const struct keys_view_member *member)
{
    struct ppn_load load;
    return (member->self && pool->load.clear_swap) ||
           (reported_load(pool, member, &load) && load.clear_swap);
}

/* The swap of any other member is irrelevant, because it would get no keys anyway. */
static bool may_get_keys(const struct keys_view_member *member)
{
    return !member->rented && !member->away;
}

uint32_t node_new_vms_obstacles(const struct node_flows *flows,
                                struct ppn_node_id machines[static KEYS_MEMBERS_MAX])
{
    struct keys_view view;
    uint32_t count = 0;
    if (state_of(flows) != NEW_VMS_WAITING)
        return 0;

    node_keys_view(flows->keys, &view);
    for (uint32_t i = 0; i < view.member_count; i++)
        if (may_get_keys(&view.members[i]) && node_has_clear_swap(flows->pool, &view.members[i]))
            machines[count++] = view.members[i].id;
    return count;
}

bool node_new_vms_encrypted(const struct node_flows *flows)
{
    struct ppn_node_id machines[KEYS_MEMBERS_MAX];
    return state_of(flows) != NEW_VMS_PLAIN && node_new_vms_obstacles(flows, machines) == 0;
}

void node_new_vms_poll(const struct node_flows *flows)
{
    struct keys_view view;
    struct ppn_load load;
    if (flows->pool->phase != NODE_MEMBER || state_of(flows) != NEW_VMS_WAITING)
        return;

    node_keys_view(flows->keys, &view);
    for (uint32_t i = 0; i < view.member_count; i++)
        if (may_get_keys(&view.members[i]) &&
            (!reported_load(flows->pool, &view.members[i], &load) ||
             node_has_clear_swap(flows->pool, &view.members[i])))
            return;

    json_auto_t *ended = json_pack("{sb}", "ended", true);
    if (ended != NULL && keys_view_find(&view, &flows->pool->identity.id) >= 0)
        (void)node_shared_reencode(flows->shared, NODE_AWAITS_SWAP, ended);
}
