// SPDX-License-Identifier: ISC
#include "daemon/api/encryption_view.h"

#include "node/keys/keys.h"
#include "node/vms/directory.h"

static json_t *name_json(const struct node_pool *pool, const struct ppn_node_id *id)
{
    char scratch[PPN_FINGERPRINT_TEXT];
    return json_string(node_member_name(pool, id, scratch));
}

static bool has_clear_swap(const struct node_pool *pool, const struct keys_view_member *member)
{
    struct gossip_member seen;
    struct ppn_load load;
    if (member->self)
        return pool->load.clear_swap;
    return node_gossip_member(pool, &member->id, &seen) == PPN_OK &&
           node_member_load(&seen, &load) && load.clear_swap;
}

/* Returns the JSON word for how this machine would get the keys of its VMs after a reboot. */
static const char *opening(const struct node_pool *pool, const struct keys_view *view,
                           uint32_t index)
{
    const struct keys_view_member *member = &view->members[index];
    if (member->rented)
        return "rented";
    if (member->old)
        return "old";
    if (member->away)
        return "away";
    if (has_clear_swap(pool, member))
        return "swap";
    return view->on && keys_view_opens(view, index, 0) ? "itself" : "paper";
}

static json_t *member_json(const struct node_pool *pool, const struct keys_view *view,
                           uint32_t index)
{
    const struct keys_view_member *member = &view->members[index];
    json_t *helpers = json_array();
    char id[PPN_HEX_MAX];
    char print[PPN_FINGERPRINT_TEXT];
    ppn_fingerprint(&member->id, print);
    ppn_hex(member->id.bytes, sizeof(member->id.bytes), id);
    for (uint32_t i = 0; i < view->member_count; i++)
        if (((member->shares >> i) & 1U) != 0)
            (void)json_array_append_new(helpers, name_json(pool, &view->members[i].id));
    return json_pack("{so ss ss sb sb sb sb sb sb ss so}", "name", name_json(pool, &member->id),
                     "id", id, "fingerprint", print, "self", member->self, "alive",
                     member->self || node_member_alive(pool, &member->id), "known",
                     member->self || member->known, "helper", member->helper, "away", member->away,
                     "other_key", member->other_key, "opens", opening(pool, view, index),
                     "helped_by", helpers);
}

static bool waits_for_key(const struct ppn_vm_info *info)
{
    return info->status.locked && info->status.state == PPN_VM_WAITING;
}

struct counting {
    const struct node_pool *pool;
    json_t *waiting;
    json_int_t encrypted, plain;
};

static bool count_vm(void *context, const struct node_vm *vm)
{
    struct counting *counting = context;
    const struct ppn_vm_info *info = &vm->info;
    if (info->status.state == PPN_VM_TRASHED)
        return true;
    counting->encrypted += info->config.demand.encrypted;
    counting->plain += !info->config.demand.encrypted;
    if (waits_for_key(info))
        (void)json_array_append_new(counting->waiting,
                                    json_pack("{ss so ss}", "name", info->config.name, "node",
                                              name_json(counting->pool, &vm->node), "reason",
                                              info->status.reason));
    return true;
}

json_t *node_encryption_json(const struct node_flows *flows)
{
    struct keys_view view;
    struct counting counting = {.pool = flows->pool, .waiting = json_array()};
    json_t *nodes = json_array();
    json_t *named = json_array();
    node_keys_view(flows->keys, &view);
    for (uint32_t i = 0; i < view.member_count; i++)
        (void)json_array_append_new(nodes, member_json(flows->pool, &view, i));
    for (uint32_t i = 0; i < view.named_count; i++)
        (void)json_array_append_new(named, name_json(flows->pool, &view.named[i]));
    node_vm_each(flows->directory, count_vm, &counting);
    return json_pack("{sb sb so sI so sI sI so}", "on", view.on, "default",
                     view.on && view.by_default, "helpers", named, "paper_seconds",
                     (json_int_t)view.phrase_s, "nodes", nodes, "encrypted_vms", counting.encrypted,
                     "plain_vms", counting.plain, "waiting", counting.waiting);
}

struct listing {
    struct node_vm *vms;
    uint32_t count, capacity;
};

static bool list_vm(void *context, const struct node_vm *vm)
{
    struct listing *listing = context;
    if (waits_for_key(&vm->info))
        listing->vms[listing->count++] = *vm;
    return listing->count < listing->capacity;
}

uint32_t node_vms_waiting_for_keys(const struct node_flows *flows, struct node_vm *vms,
                                   uint32_t capacity)
{
    struct listing listing = {.vms = vms, .capacity = capacity};
    node_vm_each(flows->directory, list_vm, &listing);
    return listing.count;
}
