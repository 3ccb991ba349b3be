// SPDX-License-Identifier: ISC
#include "services/devices/api/device_locks.h"

#include <string.h>

#include "node/keys/keys.h"
#include "node/pool/flows.h"
#include "node/pool/pool.h"
#include "pool/admission/demotions.h"

/* The key of a record is the prefix and the device's id. Its value is the format version, and how
 * often the device had been demoted when it was unlocked. */
static const char prefix[] = "unlocked-device/";
enum { VERSION = 1, VALUE_SIZE = 1 + sizeof(uint32_t) };
enum { PREFIX_SIZE = sizeof(prefix) - 1, KEY_SIZE = PREFIX_SIZE + PPN_ID_SIZE };

static struct ppn_slice key_of(const struct node_device *device, uint8_t key[static KEY_SIZE])
{
    memcpy(key, prefix, PREFIX_SIZE);
    memcpy(key + PREFIX_SIZE, device->id.bytes, PPN_ID_SIZE);
    return ppn_slice(key, KEY_SIZE);
}

static uint32_t demotions_of(const struct node_pool *pool, const struct node_device *device)
{
    struct ppn_hash id;
    memcpy(id.bytes, device->id.bytes, sizeof(id.bytes));
    return admission_device_demotions(pool->log, &id);
}

static struct ppn_slice value_of(const struct node_pool *pool, const struct node_device *device,
                                 uint8_t value[static VALUE_SIZE])
{
    struct ppn_writer writer = ppn_writer(value, VALUE_SIZE);
    ppn_write_u8(&writer, VERSION);
    ppn_write_u32(&writer, demotions_of(pool, device));
    return ppn_written(&writer);
}

bool node_device_has_lock(const struct node_device *device)
{
    return device->may >= ADMISSION_MAY_OPERATE || device->person != 0;
}

bool node_device_locked(const struct node_flows *flows, const struct node_device *device)
{
    uint8_t key[KEY_SIZE], stored[VALUE_SIZE], value[VALUE_SIZE];
    size_t size = 0;
    if (!node_device_has_lock(device) || !node_keys_public(flows->keys, NULL))
        return false;
    return store_get_copy(flows->pool->store, STORE_META, key_of(device, key), stored,
                          sizeof(stored), &size) != PPN_OK ||
           !ppn_slice_equal(ppn_slice(stored, size), value_of(flows->pool, device, value));
}

void node_device_unlock(const struct node_flows *flows, const struct node_device *device,
                        store_done_fn *done, void *context)
{
    uint8_t key[KEY_SIZE], value[VALUE_SIZE];
    struct store_batch batch;
    store_batch_init(&batch);
    store_batch_put(&batch, STORE_META, key_of(device, key), value_of(flows->pool, device, value));
    store_commit(flows->pool->store, &batch, done, context);
}

/* ---- devices of the VPN ---- */

/* the value is {DEVICE ID: number of demotions} */
static const char setting[] = "vpn/unlocked";

enum ppn_error node_device_unlocks_share(const struct node_flows *flows, node_shared_done_fn *done,
                                         void *context, struct ppn_failure *failure)
{
    json_auto_t *unlocked = json_object();
    struct node_device device;
    char id[PPN_HEX_MAX];
    for (uint32_t cursor = 0; node_device_next(flows->pool, &cursor, &device);) {
        ppn_hex(device.id.bytes, sizeof(device.id.bytes), id);
        if (device.vpn && node_device_has_lock(&device) && !node_device_locked(flows, &device))
            (void)json_object_set_new(unlocked, id,
                                      json_integer(demotions_of(flows->pool, &device)));
    }
    return node_shared_set(flows->shared, setting, unlocked, NODE_SHARED_PRIVATE, done, context,
                           failure);
}

bool node_device_unlocks_adopt(const struct node_flows *flows)
{
    struct node_shared_entry entry;
    struct node_device device;
    char id[PPN_HEX_MAX];
    uint32_t cursor = 0;
    if (!node_shared_next(flows->shared, setting, &cursor, &entry) || entry.value == NULL ||
        !node_shared_trusted(flows->pool, &entry.signer))
        return false;
    bool at_home = node_keys_at_home(flows->keys, &entry.signer);
    for (cursor = 0; at_home && node_device_next(flows->pool, &cursor, &device);) {
        ppn_hex(device.id.bytes, sizeof(device.id.bytes), id);
        const json_t *demotions = json_object_get(entry.value, id);
        if (device.vpn && json_is_integer(demotions) && node_device_locked(flows, &device) &&
            json_integer_value(demotions) == demotions_of(flows->pool, &device))
            node_device_unlock(flows, &device, NULL, NULL);
    }
    return true;
}

/* ---- stale records ---- */

struct sweep {
    const struct node_pool *pool;
    struct store_batch batch;
};

static bool drop_if_stale(void *context, struct ppn_slice stored, struct ppn_slice, enum ppn_error)
{
    struct sweep *sweep = context;
    struct node_device device;
    uint8_t key[KEY_SIZE];
    for (uint32_t cursor = 0; node_device_next(sweep->pool, &cursor, &device);) {
        if (node_device_has_lock(&device) && ppn_slice_equal(stored, key_of(&device, key)))
            return true;
    }
    store_batch_delete(&sweep->batch, STORE_META, stored);
    return true;
}

void node_device_locks_follow(const struct node_flows *flows)
{
    struct sweep sweep = {.pool = flows->pool};
    store_batch_init(&sweep.batch);
    if (store_scan(flows->pool->store, STORE_META, ppn_slice(prefix, PREFIX_SIZE), drop_if_stale,
                   &sweep) == PPN_OK &&
        sweep.batch.count > 0)
        store_commit(flows->pool->store, &sweep.batch, NULL, NULL);
    else
        store_batch_free(&sweep.batch);
}
