// SPDX-License-Identifier: ISC
#include "node/takeover/takeover_order.h"

#include <string.h>

#include "base/assert.h"
#include "wire/ownership.h"

json_t *node_takeover_hex(const uint8_t *bytes, size_t size)
{
    char text[2 * WIRE_VM_GRANT_MAX + 1];
    PPN_ASSERT(size <= WIRE_VM_GRANT_MAX);
    ppn_hex(bytes, size, text);
    return json_string(text);
}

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
    return json_pack("{s:o, s:o, s:b}", "grant",
                     node_takeover_hex(bytes, ppn_written(&writer).size), "dead",
                     node_takeover_hex(order->dead.bytes, PPN_ID_SIZE), "start", order->start);
}

bool node_takeover_order_read(const json_t *object, struct node_takeover_order *order)
{
    uint8_t bytes[WIRE_VM_GRANT_MAX];
    size_t size = json_string_length(json_object_get(object, "grant")) / 2;
    order->start = json_is_true(json_object_get(object, "start"));
    return size <= sizeof(bytes) && node_takeover_unhex(object, "grant", bytes, size) &&
           wire_vm_grant_decode(ppn_slice(bytes, size), &order->grant) == PPN_OK &&
           node_takeover_unhex(object, "dead", order->dead.bytes, PPN_ID_SIZE);
}
