// SPDX-License-Identifier: ISC
#include "services/monitor/core/series.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/assert.h"
#include "services/monitor/core/bottleneck.h"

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
    for (uint32_t i = 0; i < METRICS_COUNT; i++)
        reading.value[i] = METRIC_UNKNOWN;
    return reading;
}

enum metric metrics_column(enum metrics_subject subject, uint32_t column)
{
    PPN_ASSERT(column < METRICS_COLUMNS);
    /* A VM has no sensors, so its waits take their columns. */
    if (metric_applies(subject, column))
        return (enum metric)column;
    return column == METRIC_TEMPERATURE ? METRIC_CPU_WAIT : METRIC_DISK_WAIT;
}

struct metrics_series *metrics_series_new(const struct ppn_request_id *id,
                                          enum metrics_subject subject)
{
    struct metrics_series *series = calloc(1, sizeof(*series));
    if (series == NULL)
        return NULL;
    series->id = *id;
    series->subject = subject;
    series->metrics = metrics_unknown();
    memset(series->cells, 0xff, sizeof(series->cells));
    return series;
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
        memset(series->cells[at % METRICS_DAY_MINUTES], 0xff, sizeof(series->cells[0]));
    for (uint32_t i = 0; i < METRICS_COUNT; i++)
        series->last[i].sum = series->last[i].weight = 0;
    series->newest = minute;
}

uint16_t metrics_series_get(const struct metrics_series *series, int64_t minute, uint32_t column)
{
    PPN_ASSERT(column < METRICS_COLUMNS);
    return has_minute(series, minute) ? series->cells[minute % METRICS_DAY_MINUTES][column]
                                      : METRICS_NO_CELL;
}

void metrics_series_put(struct metrics_series *series, int64_t minute, uint32_t column,
                        uint16_t cell)
{
    PPN_ASSERT(column < METRICS_COLUMNS);
    advance(series, minute);
    if (has_minute(series, minute))
        series->cells[minute % METRICS_DAY_MINUTES][column] = cell;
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
    uint32_t shares = metric == METRIC_CPU || metric == METRIC_CPU_WAIT ? reading->cpus : 1;
    if (passed_ms > METRICS_GAP_MS || shares == 0)
        return METRIC_UNKNOWN;
    return bounded(metric, (double)(value - before) * 1000 / (double)passed_ms / shares);
}

/* It uses the totals, because a rate of less than one request a second is rounded. Without a
 * completed request the wait is unknown, since the guest may be idle or its disk may hang. */
static uint64_t disk_wait(const struct metrics *before, const struct metrics *after)
{
    if (after->now[METRIC_DISK_TIME] == METRIC_UNKNOWN ||
        after->now[METRIC_DISK_REQUESTS] == METRIC_UNKNOWN)
        return METRIC_UNKNOWN;

    uint64_t us = (after->total[METRIC_DISK_TIME] - before->total[METRIC_DISK_TIME]) & METRIC_MAX;
    uint64_t requests =
        (after->total[METRIC_DISK_REQUESTS] - before->total[METRIC_DISK_REQUESTS]) & METRIC_MAX;
    return requests > 0 ? us / requests : METRIC_UNKNOWN;
}

/* QEMU counts only completed requests, so a disk that hangs shows in other ways: QEMU does not
 * answer, or a thread is in the same sleep as at the last reading. A very slow disk completes a
 * request only in some samples, so the verdict is kept, unless the VM's own limit explains it. */
static uint64_t disk_slow(struct metrics_series *series, const struct metrics_reading *reading,
                          int64_t now_ms)
{
    struct bottleneck_disk found = bottleneck_of_disk(&series->metrics, &reading->io_limits);
    bool hangs = (reading->overdue && !reading->stopped) ||
                 (reading->blocked != 0 && reading->blocked == series->blocked);
    series->blocked = reading->blocked;

    if (hangs || found.slow == BOTTLENECK_YES)
        series->slow_until_ms = now_ms + METRICS_SLOW_MS;
    else if (found.at_limit == BOTTLENECK_YES)
        series->slow_until_ms = 0;

    if (now_ms < series->slow_until_ms)
        return 1;
    return found.slow == BOTTLENECK_NO ? 0 : METRIC_UNKNOWN;
}

static void update_metrics(struct metrics_series *series, const struct metrics_reading *reading,
                           int64_t now_ms)
{
    const struct metrics before = series->metrics;

    for (uint32_t i = 0; i < METRICS_COUNT; i++) {
        uint64_t value = metric_applies(series->subject, i) ? reading->value[i] : METRIC_UNKNOWN;
        if (value != METRIC_UNKNOWN)
            value = metric_is_counter(i) ? count(series, reading, i, now_ms)
                                         : bounded(i, (double)value);
        series->metrics.now[i] = value;
    }
    series->metrics.now[METRIC_DISK_WAIT] = disk_wait(&before, &series->metrics);
    series->metrics.now[METRIC_DISK_SLOW] = disk_slow(series, reading, now_ms);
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
    update_metrics(series, reading, now_ms);
    for (uint32_t column = 0; column < METRICS_COLUMNS; column++) {
        uint32_t i = metrics_column(series->subject, column);
        if (series->metrics.now[i] == METRIC_UNKNOWN)
            continue;
        series->last[i].sum += (double)series->metrics.now[i] * weight;
        series->last[i].weight += weight;
        metrics_series_put(series, minute, column,
                           metrics_cell(bounded(i, series->last[i].sum / series->last[i].weight)));
    }
}
