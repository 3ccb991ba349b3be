// SPDX-License-Identifier: ISC

/* The file, with big-endian numbers. Each later version keeps the first two fields and the last.
 *
 *   "PPNF", u32 version, u64 minute since 1970 in which it was written, u32 number of VMs
 *   the machine, then each VM: id, u32 number of rows, rows of u16 cells up to that minute
 *   u64 SipHash of all before
 *
 * A row has METRICS_COLUMNS cells, except that a VM's row ends before its waits in version 1. */

#include <string.h>

#include "lib/base/hash.h"
#include "services/monitor/core/metrics_store.h"

enum {
    VERSION = 2,
    VERSION_1_VM_COLUMNS = 7,
    MAGIC_SIZE = 4,
    HEAD_SIZE = MAGIC_SIZE + 4 + 8 + 4,
    SERIES_HEAD_SIZE = PPN_REQUEST_ID_SIZE + 4,
    SUM_SIZE = 8
};

static const char magic[] = "PPNF";
static const struct ppn_hash_key no_key;

static size_t series_size(uint32_t columns, uint32_t rows)
{
    return SERIES_HEAD_SIZE + sizeof(uint16_t) * columns * rows;
}

/* The first series is that of the machine. */
static uint32_t columns_of(uint32_t version, uint32_t series)
{
    return version == 1 && series > 0 ? VERSION_1_VM_COLUMNS : METRICS_COLUMNS;
}

size_t metrics_file_size(const struct metrics_store *store)
{
    return HEAD_SIZE + (1 + store->vm_count) * series_size(METRICS_COLUMNS, METRICS_DAY_MINUTES) +
           SUM_SIZE;
}

static bool is_gap(const struct metrics_series *series, int64_t minute)
{
    for (uint32_t i = 0; i < METRICS_COLUMNS; i++)
        if (metrics_series_get(series, minute, i) != METRICS_NO_CELL)
            return false;
    return true;
}

static void write_series(const struct metrics_series *series, int64_t present,
                         struct ppn_writer *writer)
{
    uint32_t rows = METRICS_DAY_MINUTES;
    while (rows > 0 && is_gap(series, present - rows + 1))
        rows--;
    ppn_write(writer, ppn_slice(series->id.bytes, sizeof(series->id.bytes)));
    ppn_write_u32(writer, rows);
    for (int64_t minute = present - rows + 1; minute <= present; minute++) {
        uint8_t row[2 * METRICS_COLUMNS], *at = row;
        for (uint32_t i = 0; i < METRICS_COLUMNS; i++) {
            uint16_t cell = metrics_series_get(series, minute, i);
            *at++ = (uint8_t)(cell >> 8);
            *at++ = (uint8_t)cell;
        }
        ppn_write(writer, ppn_slice(row, (size_t)(at - row)));
    }
}

void metrics_store_write(const struct metrics_store *store, struct ppn_instant now,
                         struct ppn_wall wall, struct ppn_writer *writer)
{
    int64_t present = metrics_store_minute(store, now);
    ppn_write(writer, ppn_slice(magic, MAGIC_SIZE));
    ppn_write_u32(writer, VERSION);
    ppn_write_u64(writer, (uint64_t)metrics_store_unix_minute(store, now, wall));
    ppn_write_u32(writer, store->vm_count);
    write_series(store->machine, present, writer);
    for (uint32_t i = 0; i < store->vm_count; i++)
        write_series(store->vms[i], present, writer);
}

void metrics_file_add_checksum(struct ppn_writer *writer)
{
    ppn_write_u64(writer, ppn_hash64(no_key, ppn_written(writer)));
}

static bool series_fit(struct ppn_slice all_series, uint32_t version, uint32_t vm_count)
{
    size_t at = 0;
    for (uint32_t i = 0; i <= vm_count; i++) {
        if (all_series.size - at < SERIES_HEAD_SIZE)
            return false;
        uint32_t rows = ppn_read_u32(all_series.data + at + PPN_REQUEST_ID_SIZE);
        if (rows > METRICS_DAY_MINUTES)
            return false;
        at += series_size(columns_of(version, i), rows);
        if (at > all_series.size)
            return false;
    }
    return at == all_series.size;
}

static void read_rows(struct metrics_series *series, const uint8_t *at, uint32_t columns,
                      uint32_t rows, int64_t last)
{
    for (int64_t minute = last - rows + 1; minute <= last; minute++)
        for (uint32_t i = 0; i < columns; i++, at += 2)
            metrics_series_put(series, minute, i, (uint16_t)(at[0] << 8 | at[1]));
}

static void read_series(struct metrics_store *store, const uint8_t *at, uint32_t version,
                        uint32_t vm_count)
{
    for (uint32_t i = 0; i <= vm_count; i++) {
        struct ppn_request_id id;
        uint32_t rows = ppn_read_u32(at + sizeof(id.bytes));
        memcpy(id.bytes, at, sizeof(id.bytes));
        struct metrics_series *series = i == 0 ? store->machine : metrics_store_add(store, &id);
        if (series != NULL)
            read_rows(series, at + SERIES_HEAD_SIZE, columns_of(version, i), rows,
                      store->file.minute - store->file.off_minutes);
        at += series_size(columns_of(version, i), rows);
    }
}

enum ppn_error metrics_store_load(struct metrics_store *store, struct ppn_slice file,
                                  struct ppn_instant now, struct ppn_wall wall)
{
    if (file.size < MAGIC_SIZE + 4 + SUM_SIZE || memcmp(file.data, magic, MAGIC_SIZE) != 0)
        return PPN_ERROR_CORRUPT;
    file.size -= SUM_SIZE;
    if (ppn_hash64(no_key, file) != ppn_read_u64(file.data + file.size))
        return PPN_ERROR_CORRUPT;
    uint32_t version = ppn_read_u32(file.data + MAGIC_SIZE);
    if (version > VERSION)
        return PPN_ERROR_VERSION;
    if (version == 0 || file.size < HEAD_SIZE)
        return PPN_ERROR_CORRUPT;
    uint64_t written = ppn_read_u64(file.data + MAGIC_SIZE + 4);
    uint32_t vm_count = ppn_read_u32(file.data + HEAD_SIZE - 4);
    struct ppn_slice all_series = ppn_slice(file.data + HEAD_SIZE, file.size - HEAD_SIZE);
    if (written > METRIC_MAX || vm_count > PPN_VMS_MAX ||
        !series_fit(all_series, version, vm_count))
        return PPN_ERROR_CORRUPT;
    int64_t off = metrics_store_unix_minute(store, now, wall) - (int64_t)written;
    store->file.loaded = true;
    store->file.minute = metrics_store_minute(store, now);
    store->file.unix_minute = (int64_t)written;
    store->file.off_minutes = off >= 0 ? off : 1; /* the clock went back, so the time is unknown */
    read_series(store, all_series.data, version, vm_count);
    return PPN_OK;
}
