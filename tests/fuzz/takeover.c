// SPDX-License-Identifier: ISC
#include <string.h>

#include "fuzz.h"
#include "services/failover/takeover_order.h"

static void try_order(const json_t *object)
{
    struct node_takeover_order order, again;
    if (!node_takeover_order_read(object, &order))
        return;
    json_t *written = node_takeover_order_json(&order);
    PPN_ASSERT(node_takeover_order_read(written, &again));
    json_t *rewritten = node_takeover_order_json(&again);
    PPN_ASSERT(json_equal(written, rewritten));
    json_decref(written);
    json_decref(rewritten);
}

static void try_offer(const json_t *object)
{
    static struct ppn_vm_info info;
    struct ppn_node_id source;
    if (!node_takeover_offer_read(object, &info, &source))
        return;
    PPN_ASSERT(ppn_name_valid(info.config.name));
    PPN_ASSERT(memchr(info.config.group, '\0', sizeof(info.config.group)) != NULL);
    PPN_ASSERT(info.ownership.assignment.attempt <= PPN_ATTEMPT_MAX);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    json_t *object = json_loadb((const char *)data, size, 0, NULL);
    try_order(object);
    try_offer(object);
    json_decref(object);
    return 0;
}
