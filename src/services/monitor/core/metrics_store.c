// SPDX-License-Identifier: ISC
#include "services/monitor/core/metrics_store.h"

#include <stdlib.h>

#include "lib/base/assert.h"

static int64_t time_of(const struct metrics_store *store, struct ppn_instant now)
{
    return store->origin_ms + now.ns / 1000000;
}

static int64_t since_1970_ms(struct ppn_wall wall)
{
    static const int64_t max = INT64_C(1) << 52;
    return wall.unix_ms < 0 ? 0 : wall.unix_ms < max ? wall.unix_ms : max;
}

enum ppn_error metrics_store_init(struct metrics_store *store, struct ppn_instant now,
                                  struct ppn_wall wall)
{
    static const struct ppn_request_id no_vm;
    /* The origin aligns the minutes with those of the wall clock, and leaves space for a stored day
     * before them. */
    int64_t start_ms = INT64_C(2) * METRICS_DAY_MINUTES * METRICS_MINUTE_MS +
                       since_1970_ms(wall) % METRICS_MINUTE_MS;
    *store = (struct metrics_store){.origin_ms = start_ms - now.ns / 1000000,
                                    .machine = metrics_series_new(&no_vm, METRICS_OF_MACHINE)};
    return store->machine != NULL ? PPN_OK : PPN_ERROR_NO_MEMORY;
}

void metrics_store_free(struct metrics_store *store)
{
    for (uint32_t i = 0; i < store->vm_count; i++)
        free(store->vms[i]);
    free(store->machine);
    *store = (struct metrics_store){0};
}

int64_t metrics_store_minute(const struct metrics_store *store, struct ppn_instant now)
{
    return time_of(store, now) / METRICS_MINUTE_MS;
}

struct ppn_instant metrics_store_minute_end(const struct metrics_store *store,
                                            struct ppn_instant now)
{
    return ppn_after(now, ppn_ms(METRICS_MINUTE_MS - time_of(store, now) % METRICS_MINUTE_MS));
}

int64_t metrics_store_unix_minute(const struct metrics_store *store, struct ppn_instant now,
                                  struct ppn_wall wall)
{
    int64_t start_ms = since_1970_ms(wall) - time_of(store, now) % METRICS_MINUTE_MS;
    return (start_ms + METRICS_MINUTE_MS / 2) / METRICS_MINUTE_MS;
}

struct metrics_series *metrics_store_vm(const struct metrics_store *store,
                                        const struct ppn_request_id *id)
{
    for (uint32_t i = 0; i < store->vm_count; i++)
        if (ppn_request_id_equal(&store->vms[i]->id, id))
            return store->vms[i];
    return NULL;
}

struct metrics_series *metrics_store_add(struct metrics_store *store,
                                         const struct ppn_request_id *id)
{
    struct metrics_series *series = metrics_store_vm(store, id);
    if (series != NULL || store->vm_count == PPN_VMS_MAX)
        return series;
    series = metrics_series_new(id, METRICS_OF_VM);
    if (series != NULL)
        store->vms[store->vm_count++] = series;
    return series;
}

static void forget_others(struct metrics_store *store, const struct metrics_reading *vms,
                          uint32_t count)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < store->vm_count; i++) {
        uint32_t at = 0;
        while (at < count && !ppn_request_id_equal(&vms[at].id, &store->vms[i]->id))
            at++;
        if (at < count)
            store->vms[kept++] = store->vms[i];
        else
            free(store->vms[i]);
    }
    store->vm_count = kept;
}

/* Shifts the cells before the minute `end` into the past by `minutes`. */
static void push_back(struct metrics_series *series, int64_t end, int64_t minutes)
{
    for (int64_t at = end - METRICS_DAY_MINUTES; at < end; at++)
        for (uint32_t i = 0; i < METRICS_COLUMNS; i++)
            metrics_series_put(series, at, i,
                               at + minutes < end ? metrics_series_get(series, at + minutes, i)
                                                  : METRICS_NO_CELL);
}

static void follow_clock(struct metrics_store *store, struct ppn_instant now, struct ppn_wall wall)
{
    int64_t running = metrics_store_minute(store, now) - store->file.minute;
    int64_t off = metrics_store_unix_minute(store, now, wall) - running - store->file.unix_minute;
    if (!store->file.loaded || running > METRICS_CLOCK_SET_MINUTES ||
        off <= store->file.off_minutes)
        return;
    push_back(store->machine, store->file.minute, off - store->file.off_minutes);
    for (uint32_t i = 0; i < store->vm_count; i++)
        push_back(store->vms[i], store->file.minute, off - store->file.off_minutes);
    store->file.off_minutes = off;
}

void metrics_store_take(struct metrics_store *store, const struct metrics_reading *machine,
                        const struct metrics_reading *vms, uint32_t vm_count,
                        struct ppn_instant now, struct ppn_wall wall)
{
    PPN_ASSERT(vm_count <= PPN_VMS_MAX);
    forget_others(store, vms, vm_count);
    follow_clock(store, now, wall);
    metrics_series_take(store->machine, machine, time_of(store, now));
    for (uint32_t i = 0; i < vm_count; i++) {
        struct metrics_series *series = metrics_store_add(store, &vms[i].id);
        if (series != NULL)
            metrics_series_take(series, &vms[i], time_of(store, now));
    }
}
