// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>

#include "lib/base/random.h"
#include "lib/transfer/transfer_pace.h"

/* One link with a queue that never drops, in steps of a millisecond. */
enum { HISTORY_MS = 4096 };

struct link {
    double bytes_per_ms, other_bytes_per_ms;
    int64_t base_ms, now_ms;
    int64_t acked_ms; /* what was sent then is acknowledged now */
    double queue_bytes, rate_bytes_per_ms, sent_bytes, smoothed_ms;
    double sent_then[HISTORY_MS], delay_then[HISTORY_MS]; /* the sender learns both late */
    struct transfer_pace pace;
};

struct result {
    double share, mean_ms, worst_ms;
};

static struct result run(struct link *link, int64_t seconds)
{
    struct result result = {0};
    double before = link->sent_bytes, steps = (double)seconds * 1000;
    for (int64_t end = link->now_ms + seconds * 1000; link->now_ms < end; link->now_ms++) {
        double offered = link->rate_bytes_per_ms + link->other_bytes_per_ms;
        link->queue_bytes += offered;
        double out =
            link->queue_bytes < link->bytes_per_ms ? link->queue_bytes : link->bytes_per_ms;
        link->queue_bytes -= out;
        link->sent_bytes += offered > 0 ? out * link->rate_bytes_per_ms / offered : 0;
        double delay_ms = link->queue_bytes / link->bytes_per_ms;
        link->sent_then[link->now_ms % HISTORY_MS] = link->sent_bytes;
        link->delay_then[link->now_ms % HISTORY_MS] = delay_ms;
        result.mean_ms += delay_ms / steps;
        result.worst_ms = delay_ms > result.worst_ms ? delay_ms : result.worst_ms;
        int64_t then = (link->now_ms + HISTORY_MS - link->base_ms) % HISTORY_MS;
        while ((double)(link->acked_ms + link->base_ms) +
                   link->delay_then[link->acked_ms % HISTORY_MS] <
               (double)link->now_ms)
            link->acked_ms++;
        double seen_ms =
            0.1 + (double)link->base_ms + link->delay_then[link->acked_ms % HISTORY_MS];
        link->smoothed_ms += (seen_ms - link->smoothed_ms) / (link->now_ms == 0 ? 1 : 8);
        if (link->now_ms % TRANSFER_PACE_TICK_MS != 0)
            continue;
        struct transfer_sample sample = {{ppn_ms(link->now_ms + 1).ns},
                                         ppn_ns((int64_t)(link->smoothed_ms * 1e6)),
                                         (uint64_t)link->sent_then[then]};
        link->rate_bytes_per_ms = (double)transfer_pace_step(&link->pace, &sample) / 1000.0;
    }
    result.share = (link->sent_bytes - before) / steps / link->bytes_per_ms;
    return result;
}

Test(pace, fills_any_idle_link_and_keeps_its_queue_short)
{
    static struct link link;
    struct ppn_random random;
    ppn_random_init(&random, 1);
    for (int round = 0; round < 40; round++) {
        int mbit = 2 << ppn_random_below(&random, 11);
        link = (struct link){.bytes_per_ms = mbit * 125.0,
                             .base_ms = (int64_t)ppn_random_below(&random, round % 2 ? 3 : 200)};
        struct result start = run(&link, 10), later = run(&link, 200);
        cr_expect_lt(start.worst_ms, 500, "%d Mbit/s, %ld ms: %f", mbit, link.base_ms,
                     start.worst_ms);
        cr_expect_gt(later.share, 0.95, "%d Mbit/s, %ld ms: %f", mbit, link.base_ms, later.share);
        cr_expect_lt(later.mean_ms, 1.5 * TRANSFER_PACE_TARGET_MS, "%d Mbit/s, %ld ms: %f", mbit,
                     link.base_ms, later.mean_ms);
    }
}

Test(pace, yields_to_other_traffic_and_comes_back)
{
    static struct link link = {.bytes_per_ms = 1250, .base_ms = 20};
    (void)run(&link, 10);
    link.other_bytes_per_ms = 0.8 * link.bytes_per_ms;
    (void)run(&link, 3);
    struct result shared = run(&link, 30);
    cr_expect_lt(shared.share, 0.21);
    cr_expect_lt(shared.mean_ms, 2 * TRANSFER_PACE_TARGET_MS);
    link.other_bytes_per_ms = 0;
    (void)run(&link, 3);
    cr_expect_gt(run(&link, 10).share, 0.95);
}

Test(pace, learns_a_longer_path)
{
    static struct link link = {.bytes_per_ms = 12500, .base_ms = 1};
    (void)run(&link, 10);
    link.base_ms = 120;
    (void)run(&link, 2 * TRANSFER_PACE_BASE_S + 10);
    cr_expect_gt(run(&link, 10).share, 0.9);
}
