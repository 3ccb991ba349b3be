// SPDX-License-Identifier: ISC
#pragma once

/* The time series of one machine or VM. It turns counter readings into rates, and keeps one mean per
 * minute for a day. Its time is in ms on any scale that is positive, never jumps and counts sleep. */

#include <stddef.h>

#include "monitor/core/figures.h"

enum {
    FIGURES_MINUTE_MS = 60000,
    FIGURES_DAY_MINUTES = 1440,
    FIGURES_GAP_MS = 90000 /* readings further apart give no rate: the machine slept */
};

#define FIGURES_NO_CELL UINT16_MAX

struct figures_reading {
    struct ppn_request_id id; /* of a VM */
    uint32_t cpus;
    uint64_t value[FIGURES_OF_MACHINE]; /* or FIGURE_UNKNOWN */
    /* Identifies what a counter counts, such as a process. No rate is computed across a change of it. */
    uint64_t source[FIGURES_OF_MACHINE];
};

struct figures_meter {
    struct ppn_request_id id;
    uint32_t columns; /* FIGURES_OF_VM or FIGURES_OF_MACHINE */
    struct figures figures;
    int64_t read_ms; /* 0: never */
    struct {
        uint64_t value, source;
        int64_t read_ms;    /* 0: never */
        double sum, weight; /* of the minute `newest` */
    } last[FIGURES_OF_MACHINE];
    int64_t newest;   /* minute */
    uint16_t cells[]; /* a ring of FIGURES_DAY_MINUTES rows */
};

/* All values are unknown. */
struct figures_reading figures_reading_unknown(void);

size_t figures_meter_size(uint32_t columns);
/* NULL: out of memory. Release it with free(). */
struct figures_meter *figures_meter_new(const struct ppn_request_id *id, uint32_t columns);

/* A reading that is not later than the one before is ignored. */
void figures_meter_take(struct figures_meter *meter, const struct figures_reading *reading,
                        int64_t now_ms);

/* Compresses a mean into 16 bits: exact up to 2047, and within a thousandth above. */
uint16_t figures_cell(uint64_t value);
/* FIGURE_UNKNOWN for FIGURES_NO_CELL. */
uint64_t figures_cell_value(uint16_t cell);

/* FIGURES_NO_CELL for a gap, and outside the day that ends with the newest minute. */
uint16_t figures_meter_get(const struct figures_meter *meter, int64_t minute, uint32_t figure);
/* A minute after the newest advances the ring. One that is more than a day old is ignored. */
void figures_meter_put(struct figures_meter *meter, int64_t minute, uint32_t figure, uint16_t cell);
