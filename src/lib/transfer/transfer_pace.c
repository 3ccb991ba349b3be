// SPDX-License-Identifier: ISC
#include "lib/transfer/transfer_pace.h"

enum { WINDOW_FIRST = 32 * 1024, WINDOW_MAX = 1 << 30, DRAIN_MS = 6 * TRANSFER_PACE_TARGET_MS };

static const double target_s = (double)TRANSFER_PACE_TARGET_MS / 1e3;

static double seconds(struct ppn_duration duration)
{
    return (double)duration.ns / 1e9;
}

static double between(double low, double value, double high)
{
    if (value < low)
        return low;
    return value > high ? high : value;
}

static void begin(struct transfer_pace *pace, const struct transfer_sample *sample)
{
    *pace = (struct transfer_pace){
        .window_bytes = WINDOW_FIRST,
        .last = *sample,
        .base = {sample->round_trip, sample->round_trip},
        .base_until = ppn_after(sample->now, ppn_seconds(TRANSFER_PACE_BASE_S)),
        .drain_at = ppn_after(sample->now, ppn_seconds(TRANSFER_PACE_DRAIN_EVERY_S))};
}

static double queue_delay_s(struct transfer_pace *pace, const struct transfer_sample *sample)
{
    if (ppn_due(pace->base_until, sample->now)) {
        pace->base[1] = pace->base[0];
        pace->base[0] = sample->round_trip;
        pace->base_until = ppn_after(sample->now, ppn_seconds(TRANSFER_PACE_BASE_S));
    }
    if (sample->round_trip.ns < pace->base[0].ns)
        pace->base[0] = sample->round_trip;
    struct ppn_duration base = pace->base[pace->base[1].ns < pace->base[0].ns];
    return seconds(sample->round_trip) - seconds(base);
}

/* Returns the round trip plus the target delay, so that the tiny round trips of a LAN do not make
 * the rate oscillate. */
static double span_s(const struct transfer_sample *sample)
{
    return seconds(sample->round_trip) + target_s;
}

/* Adjusts the window once per round trip, because the last change has no visible effect before
 * then. */
static void adjust_window(struct transfer_pace *pace, const struct transfer_sample *sample,
                          double delay_s)
{
    double passed_s = seconds(ppn_between(pace->last.now, sample->now));
    if (passed_s <= 0 || passed_s < seconds(sample->round_trip))
        return;
    double acked = (double)(sample->acked_bytes - pace->last.acked_bytes), factor = 1;
    /* A window that is not used says nothing about the link, so it must not grow. */
    bool used = acked / passed_s > pace->window_bytes / span_s(sample) / 2;
    pace->last = *sample;
    pace->found_limit |= delay_s > target_s / 2;
    if (delay_s > target_s && acked > 0)
        factor = 1 - (delay_s - target_s) / span_s(sample) / 2;
    else if (used && pace->found_limit)
        factor = 1 + (target_s - delay_s) / target_s / 8;
    else if (used) /* slow start overshoots for two round trips, so be gentler with long ones */
        factor = seconds(sample->round_trip) < target_s ? 2 : 1.5;
    pace->window_bytes = between(TRANSFER_PACE_WINDOW_MIN, pace->window_bytes * factor, WINDOW_MAX);
}

uint64_t transfer_pace_step(struct transfer_pace *pace, const struct transfer_sample *sample)
{
    if (pace->window_bytes < (double)TRANSFER_PACE_WINDOW_MIN)
        begin(pace, sample);
    double delay_s = queue_delay_s(pace, sample), share = 1;
    if (ppn_due(pace->drain_at, sample->now)) {
        share = 0.5;
        pace->last = *sample;
        if (ppn_due(ppn_after(pace->drain_at, ppn_ms(DRAIN_MS)), sample->now))
            pace->drain_at = ppn_after(sample->now, ppn_seconds(TRANSFER_PACE_DRAIN_EVERY_S));
    }
    adjust_window(pace, sample, delay_s);
    return (uint64_t)(share * pace->window_bytes / span_s(sample)) + 1;
}
