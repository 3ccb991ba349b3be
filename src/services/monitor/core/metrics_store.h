// SPDX-License-Identifier: ISC
#pragma once

/* The metrics store: the time series of a machine and its VMs, and their file
 * (docs/internals/monitoring.md).
 *
 * Minutes are counted on the monotonic clock, so a jump of the wall clock neither moves nor
 * overwrites a metric. The wall clock is used only to label the minutes, and to tell how long the
 * daemon was off. */

#include "lib/base/error.h"
#include "lib/base/slice.h"
#include "lib/base/time.h"
#include "services/monitor/core/series.h"

enum {
    METRICS_FILE_MAX = 64 + (PPN_VMS_MAX + 1) * (32 + 2 * METRICS_DAY_MINUTES * METRICS_COLUMNS),
    /* A machine without a clock battery starts with the time at which it was switched off. If its
     * clock is corrected within this time, the stored minutes are moved back to match. */
    METRICS_CLOCK_SET_MINUTES = 30
};

struct metrics_store {
    int64_t origin_ms; /* add it to an instant to get the time of the series */
    struct metrics_series *machine;
    uint32_t vm_count;
    struct metrics_series *vms[PPN_VMS_MAX];
    struct {
        bool loaded;
        int64_t minute;      /* when the file was loaded */
        int64_t unix_minute; /* when the file was written */
        int64_t off_minutes; /* between writing and loading, as far as known */
    } file;
};

enum ppn_error metrics_store_init(struct metrics_store *store, struct ppn_instant now,
                                  struct ppn_wall wall) PPN_CHECK;
void metrics_store_free(struct metrics_store *store);

/* Records a sample. VMs not in `vms` are dropped, and a new one is skipped if memory runs out. */
void metrics_store_take(struct metrics_store *store, const struct metrics_reading *machine,
                        const struct metrics_reading *vms, uint32_t vm_count,
                        struct ppn_instant now, struct ppn_wall wall);

/* Returns NULL if the VM has no series yet. */
struct metrics_series *metrics_store_vm(const struct metrics_store *store,
                                        const struct ppn_request_id *id);
/* The same, but it adds a missing series. Returns NULL if the store is full or memory runs out. */
struct metrics_series *metrics_store_add(struct metrics_store *store,
                                         const struct ppn_request_id *id);

/* These return the current minute on the store's own scale, its end, and its start in minutes since
 * 1970. */
int64_t metrics_store_minute(const struct metrics_store *store, struct ppn_instant now);
struct ppn_instant metrics_store_minute_end(const struct metrics_store *store,
                                            struct ppn_instant now);
int64_t metrics_store_unix_minute(const struct metrics_store *store, struct ppn_instant now,
                                  struct ppn_wall wall);

/* ---- metrics_file.c ---- */

/* A buffer size that is enough for metrics_store_write and metrics_file_add_checksum. */
size_t metrics_file_size(const struct metrics_store *store);
void metrics_store_write(const struct metrics_store *store, struct ppn_instant now,
                         struct ppn_wall wall, struct ppn_writer *writer);
/* Appends the checksum. It is a separate step so that a worker thread can do it. */
void metrics_file_add_checksum(struct ppn_writer *writer);

/* Loads a file into a new store. An error leaves the store unchanged. Returns VERSION if a later
 * release wrote the file, and CORRUPT if it is damaged. */
enum ppn_error metrics_store_load(struct metrics_store *store, struct ppn_slice file,
                                  struct ppn_instant now, struct ppn_wall wall) PPN_CHECK;
