// SPDX-License-Identifier: ISC
#include "services/devices/api/device_blocks.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/step.h"
#include "node/api/action.h"
#include "node/api/set_shared.h"
#include "node/pool/shared_settings.h"
#include "node/pool/too_old.h"

#define PREFIX NODE_SHARED_BLOCK_PREFIX

struct node_device_blocks {
    const struct node_flows *flows;
    struct node_shared_watch watch;
    void (*changed)(void *context);
    void *context;
    struct ppn_node_id ids[NODE_SHARED_NAMES_MAX];
};

/* Returns true if the list has changed. */
static bool read_blocks(struct node_device_blocks *blocks)
{
    struct node_pool *pool = blocks->flows->pool;
    struct node_shared_entry entry;
    struct ppn_node_id id;
    uint32_t count = 0;
    bool changed = false;
    for (uint32_t cursor = 0; count < NODE_SHARED_NAMES_MAX &&
                              node_shared_next(blocks->flows->shared, PREFIX, &cursor, &entry);) {
        if (ppn_unhex(entry.name + strlen(PREFIX), id.bytes, sizeof(id.bytes)) != PPN_OK)
            continue;
        changed |= !ppn_node_id_equal(&blocks->ids[count], &id);
        blocks->ids[count++] = id;
    }
    changed |= count != pool->blocked_device_count;
    pool->blocked_devices = blocks->ids;
    pool->blocked_device_count = count;
    return changed;
}

static void on_settings(void *context)
{
    struct node_device_blocks *blocks = context;
    if (read_blocks(blocks))
        blocks->changed(blocks->context);
}

struct node_device_blocks *node_device_blocks_open(const struct node_flows *flows,
                                                   void (*changed)(void *context), void *context)
{
    struct node_device_blocks *blocks = calloc(1, sizeof(*blocks));
    if (blocks == NULL)
        return NULL;
    blocks->flows = flows;
    blocks->changed = changed;
    blocks->context = context;
    blocks->watch = (struct node_shared_watch){.changed = on_settings, .context = blocks};
    node_shared_watch(flows->shared, &blocks->watch);
    (void)read_blocks(blocks);
    return blocks;
}

void node_device_blocks_close(struct node_device_blocks *blocks)
{
    if (blocks == NULL)
        return;
    node_shared_unwatch(blocks->flows->shared, &blocks->watch);
    blocks->flows->pool->blocked_device_count = 0;
    free(blocks);
}

/* ---- POST /v1/devices/ID/block ---- */

/* A machine that is too old may ignore the block, so the request must not appear to succeed. The
 * block is stored anyway, because all other machines honour it. */
static void block_elsewhere(const struct node_call *call, const struct node_device *device,
                            const char *name, const json_t *value)
{
    char scratch[PPN_FINGERPRINT_TEXT];
    struct ppn_failure failure;

    if (node_shared_set(call->flows->shared, name, value, NODE_SHARED_ALL, NULL, NULL, &failure) !=
        PPN_OK)
        api_reply_failure(call->request, &failure);
    else
        api_reply_with(call->request, PPN_ERROR_UNSUPPORTED, PPN_NEXT(REMOVE_DEVICE),
                       "%s serves this device, and may ignore the block because its version of PPN "
                       "is too old. Upgrade that machine, or use the admin key: {next}",
                       node_member_name(call->flows->pool, &device->node, scratch));
}

static void block(const struct node_call *call)
{
    const struct node_pool *pool = call->flows->pool;
    const char *id = api_request_segment(call->request, 0);
    char name[sizeof(PREFIX) + PPN_HEX_MAX] = PREFIX;
    struct node_device device;
    if (ppn_unhex(id, device.id.bytes, sizeof(device.id.bytes)) == PPN_OK &&
        node_device_is_blocked(pool, &device.id)) {
        api_reply_done(call->request, NULL);
        return;
    }
    if (!node_device_by_id(pool, id, &device)) {
        api_reply_with(call->request, PPN_ERROR_NOT_FOUND, PPN_NEXT(LIST_DEVICES),
                       "there is no such active device; see {next}");
        return;
    }
    ppn_hex(device.id.bytes, sizeof(device.id.bytes), name + strlen(name));
    json_auto_t *value = json_object();
    /* The machine may be off, because it receives the block later. */
    if (value == NULL)
        api_reply_error(call->request, PPN_ERROR_NO_MEMORY, "out of memory");
    else if (node_member_is_too_old(pool, &device.node))
        block_elsewhere(call, &device, name, value);
    else
        node_serve_set_shared(call->flows->shared, call->request, name, value, NODE_SHARED_ALL);
}

const struct node_action node_action_device_block = {.no_vm = true, .run = block};
