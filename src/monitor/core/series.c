// SPDX-License-Identifier: ISC
#include "monitor/core/series.h"

#include <stdlib.h>
#include <string.h>

#include "base/assert.h"

/* A cell is an unsigned float: 6 bits of exponent, and 11 of mantissa with the first one implied. A
 * standard half float ends at 65504, which is too little for disks of terabytes. */
enum { MANTISSA_BITS = 10, MANTISSA_ONE = 1 << MANTISSA_BITS, SHIFT_MAX = 43 };

uint16_t metrics_cell(uint64_t value)
{
    uint32_t shift = 0;
    PPN_ASSERT(value <= METRIC_MAX);
    while (value >> shift >= 2 * (uint64_t)MANTISSA_ONE)
        shift++;
    uint64_t rounded = (value + (UINT64_C(1) << shift >> 1)) >> shift;
    return (uint16_t)((shift << MANTISSA_BITS) + rounded);
}

uint64_t metrics_cell_value(uint16_t cell)
{
    if (cell == METRICS_NO_CELL)
        return METRIC_UNKNOWN;
    if (cell < MANTISSA_ONE)
        return cell;
    uint32_t shift = ((uint32_t)cell >> MANTISSA_BITS) - 1;
    return shift >= SHIFT_MAX ? METRIC_MAX
                              : (uint64_t)(cell % MANTISSA_ONE + MANTISSA_ONE) << shift;
}

struct metrics_reading metrics_reading_unknown(void)
{
    struct metrics_reading reading = {.cpus = 0};
    for (uint32_t i = 0; i < METRICS_OF_MACHINE; i++)
        reading.value[i] = METRIC_UNKNOWN;
    return reading;
}

size_t metrics_series_size(uint32_t columns)
{
    return sizeof(struct metrics_series) + sizeof(uint16_t) * METRICS_DAY_MINUTES * columns;
}

struct metrics_series *metrics_series_new(const struct ppn_request_id *id, uint32_t columns)
{
    PPN_ASSERT(columns <= METRICS_OF_MACHINE);
    struct metrics_series *series = malloc(metrics_series_size(columns));
    if (series == NULL)
        return NULL;
    *series = (struct metrics_series){.id = *id, .columns = columns, .metrics = metrics_unknown()};
    memset(series->cells, 0xff, metrics_series_size(columns) - sizeof(*series));
    return series;
}

static size_t row_of(const struct metrics_series *series, int64_t minute)
{
    return (size_t)(minute % METRICS_DAY_MINUTES) * series->columns;
}

static bool has_minute(const struct metrics_series *series, int64_t minute)
{
    return minute >= 0 && minute <= series->newest && series->newest - minute < METRICS_DAY_MINUTES;
}

static void advance(struct metrics_series *series, int64_t minute)
{
    if (minute <= series->newest)
        return;
    for (int64_t at = minute; at > series->newest && minute - at < METRICS_DAY_MINUTES; at--)
        memset(&series->cells[row_of(series, at)], 0xff, sizeof(uint16_t) * series->columns);
    for (uint32_t i = 0; i < series->columns; i++)
        series->last[i].sum = series->last[i].weight = 0;
    series->newest = minute;
}

uint16_t metrics_series_get(const struct metrics_series *series, int64_t minute, uint32_t metric)
{
    return metric < series->columns && has_minute(series, minute)
               ? series->cells[row_of(series, minute) + metric]
               : METRICS_NO_CELL;
}

void metrics_series_put(struct metrics_series *series, int64_t minute, uint32_t metric,
                        uint16_t cell)
{
    PPN_ASSERT(metric < series->columns);
    advance(series, minute);
    if (has_minute(series, minute))
        series->cells[row_of(series, minute) + metric] = cell;
}

static uint64_t bounded(uint32_t metric, double value)
{
    return value < (double)metric_max(metric) ? (uint64_t)(value + 0.5) : metric_max(metric);
}

/* A counter that was not read keeps its last value, so the next rate covers both intervals. */
static uint64_t count(struct metrics_series *series, const struct metrics_reading *reading,
                      uint32_t metric, int64_t now_ms)
{
    uint64_t value = reading->value[metric], before = series->last[metric].value;
    uint64_t *total = &series->metrics.total[metric];
    int64_t passed_ms = now_ms - series->last[metric].read_ms;
    bool follows = series->last[metric].read_ms != 0 && value >= before &&
                   series->last[metric].source == reading->source[metric];
    series->last[metric].value = value;
    series->last[metric].source = reading->source[metric];
    series->last[metric].read_ms = now_ms;
    if (*total == METRIC_UNKNOWN)
        *total = 0;
    if (!follows)
        return METRIC_UNKNOWN;
    *total = (*total + (value - before)) & METRIC_MAX;
    uint32_t shares = metric == METRIC_CPU ? reading->cpus : 1;
    if (passed_ms > METRICS_GAP_MS || shares == 0)
        return METRIC_UNKNOWN;
    return bounded(metric, (double)(value - before) * 1000 / (double)passed_ms / shares);
}

void metrics_series_take(struct metrics_series *series, const struct metrics_reading *reading,
                         int64_t now_ms)
{
    int64_t passed_ms = now_ms - series->read_ms;
    if (passed_ms <= 0)
        return;
    int64_t window_ms = series->read_ms != 0 && passed_ms <= METRICS_GAP_MS ? passed_ms : 0;
    double weight = window_ms > 0 ? (double)window_ms : 1;
    /* A reading is taken just after each full minute, and belongs to the minute before. */
    int64_t minute = (now_ms - window_ms / 2) / METRICS_MINUTE_MS;
    series->read_ms = now_ms;
    series->metrics.window_ms = (uint32_t)window_ms;
    advance(series, minute);
    const uint32_t columns = series->columns;
    PPN_ASSERT(columns <= METRICS_OF_MACHINE);
    for (uint32_t i = 0; i < columns; i++) {
        uint64_t value = reading->value[i];
        if (value != METRIC_UNKNOWN)
            value = metric_is_counter(i) ? count(series, reading, i, now_ms)
                                         : bounded(i, (double)value);
        series->metrics.now[i] = value;
        if (value == METRIC_UNKNOWN)
            continue;
        series->last[i].sum += (double)value * weight;
        series->last[i].weight += weight;
        metrics_series_put(series, minute, i,
                           metrics_cell(bounded(i, series->last[i].sum / series->last[i].weight)));
    }
}
