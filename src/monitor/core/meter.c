// SPDX-License-Identifier: ISC
#include "monitor/core/meter.h"

#include <stdlib.h>
#include <string.h>

#include "base/assert.h"

/* A cell is an unsigned float: 6 bits of exponent, and 11 of mantissa with the first one implied. A
 * standard half float ends at 65504, which is too little for disks of terabytes. */
enum { MANTISSA_BITS = 10, MANTISSA_ONE = 1 << MANTISSA_BITS, SHIFT_MAX = 43 };

uint16_t figures_cell(uint64_t value)
{
    uint32_t shift = 0;
    PPN_ASSERT(value <= FIGURE_MAX);
    while (value >> shift >= 2 * (uint64_t)MANTISSA_ONE)
        shift++;
    uint64_t rounded = (value + (UINT64_C(1) << shift >> 1)) >> shift;
    return (uint16_t)((shift << MANTISSA_BITS) + rounded);
}

uint64_t figures_cell_value(uint16_t cell)
{
    if (cell == FIGURES_NO_CELL)
        return FIGURE_UNKNOWN;
    if (cell < MANTISSA_ONE)
        return cell;
    uint32_t shift = ((uint32_t)cell >> MANTISSA_BITS) - 1;
    return shift >= SHIFT_MAX ? FIGURE_MAX
                              : (uint64_t)(cell % MANTISSA_ONE + MANTISSA_ONE) << shift;
}

struct figures_reading figures_reading_unknown(void)
{
    struct figures_reading reading = {.cpus = 0};
    for (uint32_t i = 0; i < FIGURES_OF_MACHINE; i++)
        reading.value[i] = FIGURE_UNKNOWN;
    return reading;
}

size_t figures_meter_size(uint32_t columns)
{
    return sizeof(struct figures_meter) + sizeof(uint16_t) * FIGURES_DAY_MINUTES * columns;
}

struct figures_meter *figures_meter_new(const struct ppn_request_id *id, uint32_t columns)
{
    PPN_ASSERT(columns <= FIGURES_OF_MACHINE);
    struct figures_meter *meter = malloc(figures_meter_size(columns));
    if (meter == NULL)
        return NULL;
    *meter = (struct figures_meter){.id = *id, .columns = columns, .figures = figures_unknown()};
    memset(meter->cells, 0xff, figures_meter_size(columns) - sizeof(*meter));
    return meter;
}

static size_t row_of(const struct figures_meter *meter, int64_t minute)
{
    return (size_t)(minute % FIGURES_DAY_MINUTES) * meter->columns;
}

static bool has_minute(const struct figures_meter *meter, int64_t minute)
{
    return minute >= 0 && minute <= meter->newest && meter->newest - minute < FIGURES_DAY_MINUTES;
}

static void advance(struct figures_meter *meter, int64_t minute)
{
    if (minute <= meter->newest)
        return;
    for (int64_t at = minute; at > meter->newest && minute - at < FIGURES_DAY_MINUTES; at--)
        memset(&meter->cells[row_of(meter, at)], 0xff, sizeof(uint16_t) * meter->columns);
    for (uint32_t i = 0; i < meter->columns; i++)
        meter->last[i].sum = meter->last[i].weight = 0;
    meter->newest = minute;
}

uint16_t figures_meter_get(const struct figures_meter *meter, int64_t minute, uint32_t figure)
{
    return figure < meter->columns && has_minute(meter, minute)
               ? meter->cells[row_of(meter, minute) + figure]
               : FIGURES_NO_CELL;
}

void figures_meter_put(struct figures_meter *meter, int64_t minute, uint32_t figure, uint16_t cell)
{
    PPN_ASSERT(figure < meter->columns);
    advance(meter, minute);
    if (has_minute(meter, minute))
        meter->cells[row_of(meter, minute) + figure] = cell;
}

static uint64_t bounded(uint32_t figure, double value)
{
    return value < (double)figure_max(figure) ? (uint64_t)(value + 0.5) : figure_max(figure);
}

/* A counter that was not read keeps its last value, so the next rate covers both intervals. */
static uint64_t count(struct figures_meter *meter, const struct figures_reading *reading,
                      uint32_t figure, int64_t now_ms)
{
    uint64_t value = reading->value[figure], before = meter->last[figure].value;
    uint64_t *total = &meter->figures.total[figure];
    int64_t passed_ms = now_ms - meter->last[figure].read_ms;
    bool follows = meter->last[figure].read_ms != 0 && value >= before &&
                   meter->last[figure].source == reading->source[figure];
    meter->last[figure].value = value;
    meter->last[figure].source = reading->source[figure];
    meter->last[figure].read_ms = now_ms;
    if (*total == FIGURE_UNKNOWN)
        *total = 0;
    if (!follows)
        return FIGURE_UNKNOWN;
    *total = (*total + (value - before)) & FIGURE_MAX;
    uint32_t shares = figure == FIGURE_CPU ? reading->cpus : 1;
    if (passed_ms > FIGURES_GAP_MS || shares == 0)
        return FIGURE_UNKNOWN;
    return bounded(figure, (double)(value - before) * 1000 / (double)passed_ms / shares);
}

void figures_meter_take(struct figures_meter *meter, const struct figures_reading *reading,
                        int64_t now_ms)
{
    int64_t passed_ms = now_ms - meter->read_ms;
    if (passed_ms <= 0)
        return;
    int64_t window_ms = meter->read_ms != 0 && passed_ms <= FIGURES_GAP_MS ? passed_ms : 0;
    double weight = window_ms > 0 ? (double)window_ms : 1;
    /* A reading comes just after each full minute, and belongs to the minute before. */
    int64_t minute = (now_ms - window_ms / 2) / FIGURES_MINUTE_MS;
    meter->read_ms = now_ms;
    meter->figures.window_ms = (uint32_t)window_ms;
    advance(meter, minute);
    for (uint32_t i = 0; i < meter->columns; i++) {
        uint64_t value = reading->value[i];
        if (value != FIGURE_UNKNOWN)
            value =
                figure_is_counter(i) ? count(meter, reading, i, now_ms) : bounded(i, (double)value);
        meter->figures.now[i] = value;
        if (value == FIGURE_UNKNOWN)
            continue;
        meter->last[i].sum += (double)value * weight;
        meter->last[i].weight += weight;
        figures_meter_put(meter, minute, i,
                          figures_cell(bounded(i, meter->last[i].sum / meter->last[i].weight)));
    }
}
