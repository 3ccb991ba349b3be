// SPDX-License-Identifier: ISC
#include "services/failover/takeover_order.h"

#include "lib/base/assert.h"
#include "lib/base/json.h"
#include "pool/wire/ownership.h"

bool node_takeover_unhex(const json_t *object, const char *key, uint8_t *bytes, size_t size)
{
    const char *text = json_string_value(json_object_get(object, key));
    return text != NULL && ppn_unhex(text, bytes, size) == PPN_OK;
}

json_t *node_takeover_order_json(const struct node_takeover_order *order)
{
    uint8_t bytes[WIRE_VM_GRANT_MAX];
    struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
    enum ppn_error error = wire_vm_grant_encode(&order->grant, &writer);
    PPN_ASSERT(error == PPN_OK);
    return json_pack("{s:o, s:o, s:b, s:b}", "grant",
                     ppn_json_hex(bytes, ppn_written(&writer).size), "dead",
                     ppn_json_hex(order->dead.bytes, PPN_ID_SIZE), "start", order->start, "damaged",
                     order->damaged);
}

bool node_takeover_order_read(const json_t *object, struct node_takeover_order *order)
{
    uint8_t bytes[WIRE_VM_GRANT_MAX];
    size_t size = json_string_length(json_object_get(object, "grant")) / 2;
    order->start = ppn_json_flag(object, "start");
    order->damaged = ppn_json_flag(object, "damaged");
    return size <= sizeof(bytes) && node_takeover_unhex(object, "grant", bytes, size) &&
           wire_vm_grant_decode(ppn_slice(bytes, size), &order->grant) == PPN_OK &&
           node_takeover_unhex(object, "dead", order->dead.bytes, PPN_ID_SIZE);
}

static json_t *assignment_json(const struct ppn_vm_assignment *assignment)
{
    return json_pack("{so sI so}", "signer", ppn_json_hex(assignment->owner.bytes, PPN_ID_SIZE),
                     "attempt", (json_int_t)assignment->attempt, "signature",
                     ppn_json_hex(assignment->signature, PPN_ASSIGNMENT_SIGNATURE));
}

json_t *node_takeover_offer_json(const struct ppn_vm_info *info, const struct ppn_node_id *source)
{
    const struct ppn_vm_lock *lock = &info->config.lock;
    char id[PPN_UUID_TEXT];

    ppn_request_id_text(&info->id, id);
    return json_pack("{ss ss ss sI so so so so so so}", "id", id, "name", info->config.name,
                     "group", info->config.group, "epoch", (json_int_t)info->ownership.epoch,
                     "source", ppn_json_hex(source->bytes, PPN_ID_SIZE), "requester",
                     ppn_json_hex(ppn_vm_requester(&info->ownership)->bytes, PPN_ID_SIZE),
                     "assignment", assignment_json(&info->ownership.assignment), "ipv6",
                     ppn_json_hex(info->status.address.ipv6, sizeof(info->status.address.ipv6)),
                     "key_id", ppn_json_hex(lock->key_id, PPN_KEY_ID_SIZE), "pool_key_id",
                     ppn_json_hex(lock->pool_key_id, PPN_POOL_KEY_ID_SIZE));
}

static bool read_assignment(const json_t *object, struct ppn_vm_assignment *assignment)
{
    json_int_t attempt = json_integer_value(json_object_get(object, "attempt"));
    assignment->attempt = (uint32_t)attempt;
    return attempt >= 0 && attempt <= PPN_ATTEMPT_MAX &&
           node_takeover_unhex(object, "signer", assignment->owner.bytes, PPN_ID_SIZE) &&
           node_takeover_unhex(object, "signature", assignment->signature,
                               PPN_ASSIGNMENT_SIGNATURE);
}

/* Reads only the key ids. For an unencrypted VM they are zeros or missing. */
static bool read_lock(const json_t *offer, struct ppn_vm_config *config)
{
    struct ppn_vm_lock *lock = &config->lock;
    bool valid =
        json_object_get(offer, "key_id") == NULL ||
        (node_takeover_unhex(offer, "key_id", lock->key_id, PPN_KEY_ID_SIZE) &&
         node_takeover_unhex(offer, "pool_key_id", lock->pool_key_id, PPN_POOL_KEY_ID_SIZE));
    config->demand.encrypted = !ppn_all_zero(lock->key_id, PPN_KEY_ID_SIZE);
    config->demand.sealed = ppn_vm_lock_sealed(lock);
    return valid;
}

bool node_takeover_offer_read(const json_t *offer, struct ppn_vm_info *info,
                              struct ppn_node_id *source)
{
    struct ppn_vm_config *config = &info->config;
    json_int_t epoch = json_integer_value(json_object_get(offer, "epoch"));
    const char *id = NULL, *name = NULL, *group = NULL;
    *info = (struct ppn_vm_info){.ownership.epoch = (uint64_t)epoch};
    return epoch >= 0 && read_lock(offer, config) &&
           json_unpack((json_t *)offer, "{ss ss ss}", "id", &id, "name", &name, "group", &group) ==
               0 &&
           ppn_request_id_parse(id, &info->id) == PPN_OK &&
           ppn_text_copy(config->name, sizeof(config->name), name) &&
           ppn_text_copy(config->group, sizeof(config->group), group) &&
           ppn_name_valid(config->name) &&
           node_takeover_unhex(offer, "source", source->bytes, PPN_ID_SIZE) &&
           node_takeover_unhex(offer, "requester", info->ownership.requester.bytes, PPN_ID_SIZE) &&
           read_assignment(json_object_get(offer, "assignment"), &info->ownership.assignment) &&
           node_takeover_unhex(offer, "ipv6", info->status.address.ipv6,
                               sizeof(info->status.address.ipv6));
}
