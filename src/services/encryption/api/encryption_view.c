// SPDX-License-Identifier: ISC
#include "services/encryption/api/encryption_view.h"

#include <string.h>

#include "lib/base/advice_json.h"
#include "node/keys/keys.h"
#include "node/keys/new_vms.h"
#include "node/keys/rotation.h"
#include "node/pool/shared_settings.h"
#include "node/vms/directory.h"

static json_t *name_json(const struct node_pool *pool, const struct ppn_node_id *id)
{
    char scratch[PPN_FINGERPRINT_TEXT];
    return json_string(node_member_name(pool, id, scratch));
}

/* Returns the JSON word for how this machine would get the keys of its VMs after a reboot. */
static const char *opening(const struct node_pool *pool, const struct keys_view *view,
                           uint32_t index)
{
    const struct keys_view_member *member = &view->members[index];
    if (member->rented)
        return "rented";
    if (member->away)
        return "away";
    if (node_has_clear_swap(pool, member))
        return "swap";
    return view->on && keys_view_opens(view, index, 0) ? "itself" : "paper";
}

static json_t *member_json(const struct node_pool *pool, const struct keys_view *view,
                           const struct keys_view *sealing, uint32_t index)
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
    int other = keys_view_find(sealing, &member->id);
    bool behind = member->behind || (other >= 0 && sealing->members[other].behind);
    return json_pack("{so ss ss sb sb sb sb sb sb sb ss so}", "name", name_json(pool, &member->id),
                     "id", id, "fingerprint", print, "self", member->self, "alive",
                     member->self || node_member_alive(pool, &member->id), "known",
                     member->self || member->known, "helper", member->helper, "away", member->away,
                     "other_key", member->other_key, "behind", behind, "opens",
                     opening(pool, view, index), "helped_by", helpers);
}

static bool waits_for_key(const struct ppn_vm_info *info)
{
    return info->status.locked && info->status.state == PPN_VM_WAITING;
}

struct counting {
    const struct node_pool *pool;
    const struct keys_view *view, *sealing;
    json_t *waiting, *old_key;
    json_int_t encrypted, plain;
};

static bool count_vm(void *context, const struct node_vm *vm)
{
    struct counting *counting = context;
    const struct ppn_vm_info *info = &vm->info;
    const struct ppn_vm_lock *lock = &info->config.lock;
    const struct keys_view *view = ppn_vm_lock_sealed(lock) ? counting->sealing : counting->view;
    bool trashed = info->status.state == PPN_VM_TRASHED;
    if (keys_view_fits(view, lock) &&
        memcmp(view->pool_key_id, lock->pool_key_id, PPN_POOL_KEY_ID_SIZE) != 0)
        (void)json_array_append_new(
            counting->old_key, json_pack("{ss so sb}", "name", info->config.name, "node",
                                         name_json(counting->pool, &vm->node), "trashed", trashed));
    if (trashed)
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

static void add_key_id(json_t *state, const char *name,
                       const uint8_t id[static PPN_POOL_KEY_ID_SIZE])
{
    char text[PPN_HEX_MAX];
    ppn_hex(id, PPN_POOL_KEY_ID_SIZE, text);
    (void)json_object_set_new(state, name, json_string(text));
}

static void add_rotation(json_t *state, const struct node_flows *flows,
                         const struct counting *counting)
{
    struct node_rotation last = node_rotation_last(flows->keys, flows->shared);
    struct ppn_failure refusal;
    (void)json_object_update_new(
        state,
        json_pack("{si sI so sb sI}", "rotations", (int)counting->view->earlier_count,
                  "rotated_unix_ms", (json_int_t)last.unix_ms, "old_key_vms", counting->old_key,
                  "rotate_needs_paper", node_rotation_needs_phrase(flows->keys),
                  "new_paper_seconds", (json_int_t)node_rotation_allowed_s(flows->keys)));
    if (node_rotation_check(flows->keys, &refusal) != PPN_OK)
        (void)json_object_update_new(
            state, json_pack("{ss so}", "rotate_refusal", refusal.text, "rotate_refusal_advice",
                             ppn_advice_add(json_object(), &refusal.advice)));
    if (counting->view->on)
        add_key_id(state, "key_id", counting->view->pool_key_id);
    if (counting->sealing->on)
        add_key_id(state, "sealing_key_id", counting->sealing->pool_key_id);
    if (last.unfinished)
        add_key_id(state, "next_key_id", last.pool_key_id);
}

json_t *node_encryption_json(const struct node_flows *flows)
{
    struct keys_view view, sealing;
    struct ppn_node_id obstacles[KEYS_MEMBERS_MAX];
    struct counting counting = {.pool = flows->pool,
                                .view = &view,
                                .sealing = &sealing,
                                .waiting = json_array(),
                                .old_key = json_array()};
    json_t *nodes = json_array();
    json_t *named = json_array();
    node_keys_view(flows->keys, &view);
    node_keys_view(node_keys_sealing(flows->keys), &sealing);
    for (uint32_t i = 0; i < view.member_count; i++)
        (void)json_array_append_new(nodes, member_json(flows->pool, &view, &sealing, i));
    for (uint32_t i = 0; i < view.named_count; i++)
        (void)json_array_append_new(named, name_json(flows->pool, &view.named[i]));
    node_vm_each(flows->directory, count_vm, &counting);
    json_t *state =
        json_pack("{sb sb so sI so sI sI so}", "on", view.on, "default",
                  node_new_vms_encrypted(flows), "helpers", named, "paper_seconds",
                  (json_int_t)view.phrase_s, "nodes", nodes, "encrypted_vms", counting.encrypted,
                  "plain_vms", counting.plain, "waiting", counting.waiting);
    bool was_sealed = sealing.on || node_shared_get(flows->shared, NODE_WAS_SEALED) != NULL;
    (void)json_object_update_new(state,
                                 json_pack("{sb sb sb}", "was_sealed", was_sealed, "self_sealed",
                                           node_keys_sealed(flows->keys, NULL), "awaits_swap",
                                           node_new_vms_obstacles(flows, obstacles) > 0));
    add_rotation(state, flows, &counting);
    return state;
}

const char *node_encryption_opens(const struct node_flows *flows)
{
    struct keys_view view;
    node_keys_view(flows->keys, &view);
    int self = view.on ? keys_view_find(&view, &flows->pool->identity.id) : -1;
    return self >= 0 ? opening(flows->pool, &view, (uint32_t)self) : "";
}
