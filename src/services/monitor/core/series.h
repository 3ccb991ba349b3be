// SPDX-License-Identifier: ISC
#pragma once

/* The time series of one machine or VM. It turns counter readings into rates, and keeps one mean per
 * minute for a day. Its time is in ms on any scale that is positive, never jumps and counts sleep. */

#include <stddef.h>

#include "lib/model/vm.h"
#include "services/monitor/core/metrics.h"

enum {
    METRICS_MINUTE_MS = 60000,
    METRICS_DAY_MINUTES = 1440,
    METRICS_COLUMNS = 9,     /* the metrics of which a day is kept */
    METRICS_SLOW_MS = 60000, /* how long a disk counts as slow after it was last seen to be */
    METRICS_GAP_MS = 90000   /* readings further apart give no rate, since the machine slept */
};

#define METRICS_NO_CELL UINT16_MAX

struct metrics_reading {
    struct ppn_request_id id; /* the VM's id */
    uint32_t cpus;
    uint64_t value[METRICS_COUNT]; /* or METRIC_UNKNOWN */
    /* Identifies what a counter counts, such as a process. No rate is computed across a change of it. */
    uint64_t source[METRICS_COUNT];

    struct ppn_io_limits io_limits;
    bool overdue; /* QEMU has left a query unanswered for seconds */
    bool stopped; /* by a signal */
    /* Identifies an uninterruptible sleep of one of QEMU's threads; 0 if there is none. */
    uint64_t blocked;
};

struct metrics_series {
    struct ppn_request_id id;
    enum metrics_subject subject;
    struct metrics metrics;
    int64_t read_ms;  /* 0 if never read */
    uint64_t blocked; /* as in the last reading */
    int64_t slow_until_ms;
    struct {
        uint64_t value, source;
        int64_t read_ms;    /* 0 if never read */
        double sum, weight; /* for the mean of the minute `newest` */
    } last[METRICS_COUNT];
    int64_t newest;                                       /* the newest minute */
    uint16_t cells[METRICS_DAY_MINUTES][METRICS_COLUMNS]; /* a ring */
};

/* Returns a reading in which all values are unknown. */
struct metrics_reading metrics_reading_unknown(void);

/* The metric that is kept in this column. The order is stored, so it must not change. */
enum metric metrics_column(enum metrics_subject subject, uint32_t column);

/* Returns NULL if memory runs out. Release the series with free(). */
struct metrics_series *metrics_series_new(const struct ppn_request_id *id,
                                          enum metrics_subject subject);

/* A reading that is not later than the one before is ignored. */
void metrics_series_take(struct metrics_series *series, const struct metrics_reading *reading,
                         int64_t now_ms);

/* Compresses a mean into 16 bits: it is exact up to 2047, and within a thousandth for larger
 * values. */
uint16_t metrics_cell(uint64_t value);
/* Returns METRIC_UNKNOWN for METRICS_NO_CELL. */
uint64_t metrics_cell_value(uint16_t cell);

/* Returns METRICS_NO_CELL for a gap, and outside the day that ends with the newest minute. */
uint16_t metrics_series_get(const struct metrics_series *series, int64_t minute, uint32_t column);
/* A minute after the newest advances the ring. A minute that is more than a day old is ignored. */
void metrics_series_put(struct metrics_series *series, int64_t minute, uint32_t column,
                        uint16_t cell);
