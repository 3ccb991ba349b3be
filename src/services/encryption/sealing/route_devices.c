// SPDX-License-Identifier: ISC

/* The trusted devices of the policy. The admin key can give any name to any key, so a name is not
 * enough to trust a device. `ppn device add` therefore first announces the key that it has created
 * to the machine where the tunnel will end. Only such a key can be trusted. */

#include <string.h>

#include "lib/base/step.h"
#include "node/api/find.h"
#include "node/api/remote.h"
#include "node/api/sealed.h"
#include "pool/admission/admission.h"
#include "services/encryption/sealing/policy.h"

enum { NEW_KEYS_MAX = 16 /* a further key replaces the oldest */ };

/* The keys that `ppn device add` has announced. They are not stored, because a disk can be changed. */
static struct {
    uint8_t keys[NEW_KEYS_MAX][ADMISSION_WG_KEY_SIZE];
    uint32_t count;
} announced;

static bool was_announced(const struct node_device *device)
{
    for (uint32_t i = 0; i < announced.count && i < NEW_KEYS_MAX; i++) {
        if (memcmp(announced.keys[i], device->wg_key, ADMISSION_WG_KEY_SIZE) == 0)
            return true;
    }
    return false;
}

static bool find_entry(const struct node_flows *flows, const struct ppn_hash *id,
                       struct admission_device_state *entry)
{
    for (uint32_t i = 0; admission_device_at(flows->pool->log, i, entry); i++) {
        if (ppn_hash_equal(&entry->id, id))
            return true;
    }
    *entry = (struct admission_device_state){.id = *id};
    return false;
}

json_t *sealing_devices_json(const struct node_flows *flows)
{
    const struct attest_policy *policy = node_sealing_policy(flows->keys);
    struct admission_device_state entry;
    char id[PPN_HEX_MAX];
    json_t *list = json_array();
    for (uint32_t i = 0; i < policy->device_count; i++) {
        bool known = find_entry(flows, &policy->devices[i], &entry);
        ppn_hex(entry.id.bytes, PPN_HASH_SIZE, id);
        (void)json_array_append_new(list,
                                    json_pack("{ss ss sb}", "id", id, "name",
                                              known ? entry.device.name : id, "live", entry.live));
    }
    return list;
}

static void remove_at(struct attest_policy *policy, uint32_t at)
{
    policy->devices[at] = policy->devices[--policy->device_count];
    policy->devices[policy->device_count] = (struct ppn_hash){{0}};
}

static void remove_revoked(const struct node_flows *flows, struct attest_policy *policy)
{
    struct admission_device_state entry;
    for (uint32_t i = policy->device_count; i-- > 0;) {
        if (find_entry(flows, &policy->devices[i], &entry) && entry.revoked)
            remove_at(policy, i);
    }
}

/* Returns whether the policy had a device with this name or id. */
static bool remove_named(const struct node_flows *flows, struct attest_policy *policy,
                         const char *named)
{
    struct admission_device_state entry;
    uint32_t before = policy->device_count;
    char id[PPN_HEX_MAX];
    for (uint32_t i = before; i-- > 0;) {
        (void)find_entry(flows, &policy->devices[i], &entry);
        ppn_hex(entry.id.bytes, PPN_HASH_SIZE, id);
        if (strcmp(named, id) == 0 || strcmp(named, entry.device.name) == 0)
            remove_at(policy, i);
    }
    return policy->device_count < before;
}

/* If `node` is another machine, this forwards or refuses the request, and returns false. */
static bool serves_here(const struct node_call *call, const struct ppn_node_id *node)
{
    const struct node_flows *flows = call->flows;
    char scratch[PPN_FINGERPRINT_TEXT];
    if (ppn_node_id_equal(node, &flows->pool->identity.id))
        return true;
    if (api_request_asker(call->request).local && node_keys_sealed(flows->keys, node))
        node_remote_forward(flows->remote, call->request, node);
    else
        api_reply_with(call->request, PPN_ERROR_CONFLICT,
                       PPN_NEXT(ADD_TRUSTED_DEVICE, flows->pool->name),
                       "a trusted device must connect through a sealed machine, and not through "
                       "%s. Add it with: {next}",
                       node_member_name(flows->pool, node, scratch));
    return false;
}

/* ---- a new key ---- */

struct new_key {
    char key[PPN_HEX_MAX];
};

static void announce_key(const struct node_call *call)
{
    const struct new_key *asked = call->arguments;
    uint8_t key[ADMISSION_WG_KEY_SIZE];
    struct attest_policy unused;
    struct node_member member;
    if (!sealing_edit(call, &unused) ||
        !node_serve_path_member(call->flows, call->request, &member) ||
        !serves_here(call, &member.id))
        return;
    if (ppn_unhex(asked->key, key, sizeof(key)) != PPN_OK) {
        api_reply_error(call->request, PPN_ERROR_INVALID, "field \"key\" must be 64 hex digits");
        return;
    }
    memcpy(announced.keys[announced.count++ % NEW_KEYS_MAX], key, sizeof(key));
    api_reply_done(call->request, NULL);
}

static const struct api_field key_fields[] = {
    {API_TEXT(struct new_key, key, "key"), .required = true}, API_FIELDS_END};

const struct node_action node_action_sealing_new_key = {.no_vm = true,
                                                        .arguments_size = sizeof(struct new_key),
                                                        .fields = key_fields,
                                                        .run = announce_key};

/* ---- trust ---- */

static bool find_device(const struct node_call *call, struct node_device *device)
{
    const char *named = api_request_segment(call->request, 0);
    struct node_device one;
    uint32_t count = 0;
    for (uint32_t cursor = 0; node_device_next(call->flows->pool, &cursor, &one);) {
        if (strcmp(one.name, named) == 0 && count++ == 0)
            *device = one;
    }
    if (count == 0)
        api_reply_with(call->request, PPN_ERROR_NOT_FOUND, PPN_NEXT(LIST_DEVICES),
                       "no device %s; see {next}", named);
    else if (count > 1)
        api_reply_error(call->request, PPN_ERROR_CONFLICT,
                        "several devices are called %s; remove those that are not yours", named);
    return count == 1;
}

static void trust(const struct node_call *call)
{
    const struct node_flows *flows = call->flows;
    struct attest_policy policy;
    struct node_device device;
    if (!sealing_edit(call, &policy) || !find_device(call, &device) ||
        (!device.vpn && !serves_here(call, &device.node)))
        return;
    bool listed = node_sealed_lists_device(flows, &device.id);
    const char *obstacle = node_sealed_device_obstacle(flows, &device);
    if (obstacle == NULL && !listed && !was_announced(&device))
        obstacle = "its key was not created on a sealed machine since this machine started";
    remove_revoked(flows, &policy);
    if (obstacle != NULL) {
        api_reply_error(call->request, PPN_ERROR_REFUSED,
                        "%s cannot be trusted: %s. Add it again under a new name, as an owner's "
                        "device, on the sealed machine with the admin key or from a trusted device",
                        device.name, obstacle);
    } else if (!listed && policy.device_count == ATTEST_DEVICES_MAX) {
        api_reply_error(call->request, PPN_ERROR_FULL,
                        "at most %d devices can be trusted; distrust one first",
                        ATTEST_DEVICES_MAX);
    } else {
        if (!listed)
            memcpy(policy.devices[policy.device_count++].bytes, device.id.bytes, PPN_HASH_SIZE);
        sealing_store(call, &policy);
    }
}

const struct node_action node_action_sealing_trust = {.no_vm = true, .run = trust};

static void distrust(const struct node_call *call)
{
    const char *named = api_request_segment(call->request, 0);
    struct attest_policy policy;
    if (!sealing_edit(call, &policy))
        return;
    if (remove_named(call->flows, &policy, named))
        sealing_store(call, &policy);
    else
        api_reply_with(call->request, PPN_ERROR_NOT_FOUND, PPN_NEXT(SHOW_SEALING),
                       "no device %s is trusted; see {next}", named);
}

const struct node_action node_action_sealing_distrust = {.no_vm = true, .run = distrust};
