// SPDX-License-Identifier: ISC
#include "daemon/api/device_locks.h"

#include <string.h>

#include "admission/demotions.h"
#include "node/keys/keys.h"
#include "node/pool/flows.h"
#include "node/pool/pool.h"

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

static struct ppn_slice value_of(const struct node_pool *pool, const struct node_device *device,
                                 uint8_t value[static VALUE_SIZE])
{
    struct ppn_writer writer = ppn_writer(value, VALUE_SIZE);
    struct ppn_hash id;
    memcpy(id.bytes, device->id.bytes, sizeof(id.bytes));
    ppn_write_u8(&writer, VERSION);
    ppn_write_u32(&writer, admission_device_demotions(pool->log, &id));
    return ppn_written(&writer);
}

bool node_device_has_lock(const struct node_device *device)
{
    return device->may == ADMISSION_MAY_OPERATE || device->person != 0;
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

struct sweep {
    const struct node_pool *pool;
    struct store_batch batch;
};

static bool drop_if_stale(void *context, struct ppn_slice stored, struct ppn_slice value,
                          enum ppn_error error)
{
    struct sweep *sweep = context;
    struct node_device device;
    uint8_t key[KEY_SIZE];
    (void)value;
    (void)error;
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
