// SPDX-License-Identifier: ISC
#include "node/pool/settings.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/assert.h"
#include "lib/model/endpoint.h"
#include "lib/base/log.h"
#include "lib/base/step.h"
#include "node/pool/pool.h"
#include "lib/os/os_address.h"
#include "lib/os/os_file.h"
#include "ppn_version.h"

static const char settings_key[] = "settings";

static struct ppn_slice key(void)
{
    return ppn_slice(settings_key, sizeof(settings_key) - 1);
}

enum ppn_error node_settings_read(struct store *store, struct wire_settings *settings,
                                  struct ppn_failure *failure)
{
    static uint8_t bytes[WIRE_SETTINGS_MAX];
    size_t size;
    *settings = (struct wire_settings){0};
    enum ppn_error error = store_get_copy(store, STORE_META, key(), bytes, sizeof(bytes), &size);
    if (error == PPN_ERROR_NOT_FOUND)
        return PPN_OK;
    if (error == PPN_OK)
        error = wire_settings_decode(ppn_slice(bytes, size), settings);
    if (error == PPN_ERROR_VERSION)
        return ppn_fail(failure, error,
                        "the stored settings were written by a newer ppn-node (this is " PPN_VERSION
                        "): upgrade ppn-node on this machine. Nothing was changed");
    if (error != PPN_OK)
        return ppn_fail_with(failure, error, PPN_NEXT(REJOIN),
                             "the stored settings cannot be read (%s). To get a new identity: "
                             "{next}. The VMs and their disks are kept",
                             ppn_error_text(error));
    return PPN_OK;
}

enum ppn_error node_settings_load(struct node_pool *pool, struct ppn_failure *failure)
{
    return node_settings_read(pool->store, &pool->settings, failure);
}

static void put(const struct wire_settings *settings, struct store_batch *batch)
{
    static uint8_t bytes[WIRE_SETTINGS_MAX];
    struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
    enum ppn_error error = wire_settings_encode(settings, &writer);
    PPN_ASSERT(error == PPN_OK);
    store_batch_init(batch);
    store_batch_put(batch, STORE_META, key(), ppn_written(&writer));
}

struct saving {
    struct node_pool *pool;
    store_done_fn *done;
    void *context;
};

/* Undoes a failed change, unless another write is pending. Each write holds all settings, so that
 * write includes this change. */
static void take_back(struct node_pool *pool)
{
    struct wire_settings stored;
    if (pool->settings_saving > 0 || node_settings_read(pool->store, &stored, NULL) != PPN_OK)
        return;
    pool->settings.cordoned = stored.cordoned;
    pool->settings.label_count = stored.label_count;
    memcpy(pool->settings.labels, stored.labels, sizeof(stored.labels));
}

static void on_saved(void *context, enum ppn_error error)
{
    struct saving saving = *(struct saving *)context;
    free(context);
    saving.pool->settings_saving--;
    if (error != PPN_OK)
        take_back(saving.pool);
    if (saving.done != NULL)
        saving.done(saving.context, error);
    else if (error != PPN_OK)
        ppn_log(PPN_LOG_ERROR, "settings-unsaved", "cause=\"%s\"", ppn_error_text(error));
}

void node_settings_save(struct node_pool *pool, store_done_fn *done, void *context)
{
    struct store_batch batch;
    struct saving *saving = malloc(sizeof(*saving));
    PPN_ASSERT(saving != NULL); /* as store_commit does: somebody waits for the answer */
    *saving = (struct saving){pool, done, context};
    pool->settings_saving++;
    put(&pool->settings, &batch);
    store_commit(pool->store, &batch, on_saved, saving);
}

enum ppn_error node_settings_write(struct store *store, const struct wire_settings *settings,
                                   struct ppn_failure *failure)
{
    struct store_batch batch;
    put(settings, &batch);
    enum ppn_error error = store_commit_sync(store, &batch);
    return error == PPN_OK ? PPN_OK
                           : ppn_fail(failure, error, "the settings cannot be stored: %s",
                                      ppn_error_text(error));
}

void node_settings_choose_name(struct node_pool *pool)
{
    char host[PPN_NAME_MAX + 1] = {0};
    size_t size = 0;
    if (pool->options.name[0] != '\0') {
        (void)ppn_text_copy(pool->name, sizeof(pool->name), pool->options.name);
    } else if (pool->settings.name[0] != '\0') {
        (void)ppn_text_copy(pool->name, sizeof(pool->name), pool->settings.name);
    } else {
        if (os_file_read_text("/proc/sys/kernel/hostname", host, sizeof(host)) != PPN_OK)
            host[0] = '\0';
        for (const char *c = host; *c != '\0' && *c != '.' && size < PPN_NAME_MAX; c++) {
            char lower = (char)(*c >= 'A' && *c <= 'Z' ? *c + ('a' - 'A') : *c);
            bool fine = (lower >= 'a' && lower <= 'z') || (lower >= '0' && lower <= '9') ||
                        (lower == '-' && size > 0);
            if (fine)
                pool->name[size++] = lower;
        }
        while (size > 0 && pool->name[size - 1] == '-')
            size--;
        pool->name[size] = '\0';
        if (!ppn_name_valid(pool->name))
            (void)ppn_text_copy(pool->name, sizeof(pool->name), "node");
    }
    (void)ppn_text_copy(pool->settings.name, sizeof(pool->settings.name), pool->name);
}

void node_settings_add_seed(struct node_pool *pool, const struct ppn_endpoint *seed)
{
    struct wire_settings *settings = &pool->settings;
    for (uint32_t i = 0; i < settings->seed_count; i++) {
        if (ppn_endpoint_equal(&settings->seeds[i], seed))
            return;
    }
    if (settings->seed_count < PPN_SEEDS_MAX)
        settings->seed_count++;
    memmove(&settings->seeds[1], &settings->seeds[0],
            (settings->seed_count - 1) * sizeof(settings->seeds[0]));
    settings->seeds[0] = *seed;
    node_settings_save(pool, NULL, NULL);
}
