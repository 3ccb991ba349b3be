// SPDX-License-Identifier: ISC
/* Fuzzes a member's metrics, the file with a day of metrics, and the kernel's counters. */

#include "services/monitor/core/metrics_codec.h"

#include <stdlib.h>
#include <string.h>

#include "fuzz.h"
#include "services/monitor/core/metrics_store.h"
#include "services/monitor/core/proc.h"

union storage {
    struct metrics_report report;
    uint8_t bytes[sizeof(struct metrics_report) + PPN_VMS_MAX * sizeof(struct metrics_vm)];
};

static enum ppn_error decode(struct ppn_slice bytes, union storage *storage)
{
    return wire_metrics_decode(bytes, &storage->report);
}

static enum ppn_error encode(const union storage *storage, struct ppn_writer *writer)
{
    return wire_metrics_encode(&storage->report, writer);
}

/* The checksum is added here, because a fuzzer would never find a valid one. */
static void load_file(struct ppn_slice input)
{
    struct metrics_store store;
    struct metrics_reading reading = metrics_reading_unknown();
    struct ppn_instant now = {1};
    struct ppn_wall wall = {INT64_C(29000000) * METRICS_MINUTE_MS};
    struct ppn_writer file = ppn_writer(malloc(input.size + 8), input.size + 8);
    PPN_ASSERT(file.data != NULL && metrics_store_init(&store, now, wall) == PPN_OK);
    ppn_write(&file, input);
    metrics_file_add_checksum(&file);
    if (metrics_store_load(&store, ppn_written(&file), now, wall) == PPN_OK) {
        PPN_ASSERT(metrics_file_size(&store) <= METRICS_FILE_MAX);
        uint16_t cell = metrics_series_get(store.machine, metrics_store_minute(&store, now), 0);
        PPN_ASSERT(cell == METRICS_NO_CELL || metrics_cell_value(cell) <= METRIC_MAX);
        wall.unix_ms += INT64_C(10) * METRICS_MINUTE_MS;
        metrics_store_take(&store, &reading, NULL, 0, now, wall);
    }
    metrics_store_free(&store);
    free(file.data);
}

static void read_text(struct ppn_slice input)
{
    metrics_device_fn *const readers[] = {metrics_next_disk, metrics_next_interface};
    struct metrics_process process;
    struct metrics_device device;
    uint64_t ticks = 0;
    uint32_t cpus = 0;
    char *text = strndup(input.size > 0 ? (const char *)input.data : "", input.size);
    PPN_ASSERT(text != NULL);
    PPN_ASSERT(!metrics_read_cpu(text, &ticks, &cpus) || cpus > 0);
    (void)metrics_read_process(text, &process);
    (void)metrics_read_thread_wait(text, &ticks);
    for (size_t i = 0; i < sizeof(readers) / sizeof(readers[0]); i++)
        for (const char *at = text; readers[i](&at, &device);)
            PPN_ASSERT(device.name[0] != '\0' && strchr(device.name, '/') == NULL);
    free(text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct ppn_slice input = ppn_slice(data, size);
    FUZZ_ROUND_TRIP(union storage, decode, encode, WIRE_METRICS_MAX, input);
    load_file(input);
    read_text(input);
    return 0;
}
