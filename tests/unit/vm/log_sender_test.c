// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>

#include "lib/base/random.h"
#include "vm/write_log/core/write_log_sender.h"

enum { TIMEOUT = WRITE_LOG_TIMEOUT_MS, LARGE = 256 * 1024, BYTES_PER_MS_AT_100_MBIT = 11000 };

static struct write_log_sender sender;
static int64_t now;

static void order(uint64_t log, bool leased, uint64_t checkpoints)
{
    struct write_log_order next = {
        .log = log, .leased = leased, .checkpoints = checkpoints, .timeout_ms = TIMEOUT};
    (void)write_log_sender_order(&sender, &next, now);
}

static uint32_t step(void)
{
    struct write_log_sender_updates updates = write_log_sender_step(&sender, now);
    if (updates.heartbeat)
        write_log_sender_appended(&sender, WRITE_LOG_APPENDED_HEARTBEAT, 0, now);
    if (updates.checkpoint)
        write_log_sender_appended(&sender, WRITE_LOG_APPENDED_CHECKPOINT, 64, now);
    if (write_log_sender_deadline(&sender) <= now)
        cr_assert_fail("the sender would spin");
    return updates.flushes;
}

static void put(uint64_t bytes)
{
    write_log_sender_appended(&sender, WRITE_LOG_APPENDED_WRITE, bytes, now);
}

static void acknowledge(uint64_t position)
{
    write_log_sender_acknowledged(&sender, position, now);
}

static bool ended_as(enum write_log_end end)
{
    return !sender.status.live && sender.status.end == end;
}

/* The guest keeps the window full for ten minutes. Returns how long the log has lived. */
static int64_t stream(uint64_t bytes_per_ms, int64_t sync_ms, bool flushes)
{
    int64_t began = now;
    order(sender.order.log + 1, false, 0);
    while (sender.status.live && now - began < 600000) {
        while (write_log_sender_has_space(&sender))
            put(LARGE);
        if (flushes && sender.flush_count == 0)
            (void)write_log_sender_flush(&sender, now);
        now += sync_ms;
        acknowledge(sender.log.acknowledged + bytes_per_ms * (uint64_t)sync_ms);
        step();
    }
    return now - began;
}

/* Returns how many of 100 flushes the log has lived to see. */
static int stalls(int64_t wait_ms, int64_t pause_ms)
{
    int count = 0;
    for (order(sender.order.log + 1, false, 0); sender.status.live && count < 100; count++) {
        put(4096);
        (void)write_log_sender_flush(&sender, now);
        now += wait_ms;
        acknowledge(sender.status.position);
        cr_assert_eq(step(), 1);
        acknowledge(sender.status.position);
        now += pause_ms;
    }
    return count;
}

Test(log_sender, an_idle_log_lives_while_its_heartbeats_are_answered)
{
    for (order(1, false, 0); now < 10000; now = write_log_sender_deadline(&sender)) {
        step();
        acknowledge(0);
    }
    for (step(); sender.status.live; step())
        now = write_log_sender_deadline(&sender);
    cr_assert(ended_as(WRITE_LOG_SILENT) && now == 10000 + TIMEOUT);
}

Test(log_sender, repeating_a_position_is_no_progress)
{
    order(1, false, 0);
    for (put(4096); sender.status.live; step()) {
        now += 100;
        acknowledge(0);
    }
    cr_assert(ended_as(WRITE_LOG_SILENT) && now == TIMEOUT);
}

Test(log_sender, an_impossible_position_ends_the_log)
{
    for (uint64_t position = 99; position <= 101; position++) {
        order(position, false, 0);
        put(100);
        acknowledge(100);
        acknowledge(position);
        cr_assert_eq(ended_as(WRITE_LOG_FAILED), position != 100);
    }
}

Test(log_sender, large_writes_stay_in_step_at_100_mbit_also_beside_a_round)
{
    cr_assert_geq(stream(BYTES_PER_MS_AT_100_MBIT, 25, true), 600000);
    cr_assert_geq(stream(BYTES_PER_MS_AT_100_MBIT, 375, true), 600000);
    cr_assert_geq(stream(BYTES_PER_MS_AT_100_MBIT / 2, 100, true), 600000);
}

Test(log_sender, a_trickle_is_slow)
{
    cr_assert(stream(1000, 100, true) == TIMEOUT && ended_as(WRITE_LOG_SLOW));
    cr_assert(stream(1000, 100, false) < INT64_C(3) * TIMEOUT && ended_as(WRITE_LOG_SLOW));
}

Test(log_sender, the_timeout_includes_the_wait_for_the_window)
{
    for (uint64_t log = 1; log <= 2; log++) {
        order(log, false, 0);
        put(WRITE_LOG_WINDOW + 1);
        now += TIMEOUT - 1;
        acknowledge(log); /* only the second frees space, so that a flush is read */
        if (write_log_sender_has_space(&sender))
            (void)write_log_sender_flush(&sender, now);
        cr_assert(step() == 0 && sender.status.live);
        now++;
        cr_assert(step() == log - 1 && ended_as(WRITE_LOG_SLOW));
    }
}

Test(log_sender, only_recurring_long_waits_are_slow)
{
    cr_assert(stalls(1000, 0) == 4 && ended_as(WRITE_LOG_SLOW));
    cr_assert(stalls(1000, 10000) == 6 && ended_as(WRITE_LOG_SLOW));
    cr_assert_eq(stalls(1000, 30000), 100);
    cr_assert_eq(stalls(TIMEOUT / 4, 0), 100);
    cr_assert_eq(stalls(60000, 0), 100, "an answer that waited to be read was in time");
}

Test(log_sender, a_checkpoint_waits_for_space_and_counts_when_it_is_acknowledged)
{
    order(1, false, 0);
    put(WRITE_LOG_WINDOW);
    order(1, false, 1);
    step();
    cr_assert_eq(sender.status.position, WRITE_LOG_WINDOW);
    acknowledge(1);
    step();
    acknowledge(WRITE_LOG_WINDOW);
    cr_assert_eq(sender.status.checkpoints, 0);
    acknowledge(WRITE_LOG_WINDOW + 64);
    cr_assert(write_log_sender_step(&sender, now).status && sender.status.checkpoints == 1);
}

/* The model counts the bytes that the guest has written, across all logs. */
static struct {
    uint64_t written, log_start, synced, leased_log;
    struct write_log_wait flushes[WRITE_LOG_FLUSHES_MAX];
    uint32_t asked, answered;
} model;

static void act(struct ppn_random *random)
{
    uint64_t choice = ppn_random_below(random, 40), log = sender.order.log;
    if (choice == 0) {
        order(log + 1, model.leased_log != 0, 0);
        model.log_start = model.synced = model.written;
    } else if (choice == 1) {
        model.leased_log = model.leased_log ? 0 : log;
        order(log, model.leased_log != 0, 0);
    } else if (choice == 2) {
        write_log_sender_end(&sender, WRITE_LOG_CLOSED);
    } else if (choice < 15 && write_log_sender_has_space(&sender)) {
        model.written += LARGE;
        if (sender.status.live)
            put(LARGE);
    } else if (choice < 22 && write_log_sender_flush(&sender, now)) {
        model.flushes[model.asked++ % WRITE_LOG_FLUSHES_MAX] =
            (struct write_log_wait){model.written, now};
    } else if (choice < 34 && sender.status.live) {
        model.synced += model.synced < model.written ? LARGE : 0;
        acknowledge(model.synced - model.log_start);
    } else {
        now += (int64_t)ppn_random_below(random, 500);
    }
}

Test(log_sender, a_flush_returns_exactly_when_it_may)
{
    struct ppn_random random;
    ppn_random_init(&random, 1);
    for (int i = 0; i < 500000; i++) {
        act(&random);
        uint32_t got = step(), before = model.answered;
        bool live = sender.status.live;
        bool held = model.leased_log != 0 && !(live && model.leased_log == sender.order.log);
        for (; !held && model.answered < model.asked; model.answered++) {
            struct write_log_wait flush = model.flushes[model.answered % WRITE_LOG_FLUSHES_MAX];
            if (live && flush.position > model.synced && now - flush.since_ms >= TIMEOUT)
                cr_assert_fail("step %d: a flush waits beyond the timeout", i);
            if (live && flush.position > model.synced)
                break;
        }
        if (got != model.answered - before)
            cr_assert_fail("step %d: %u flushes return, not %u", i, got, model.answered - before);
    }
    cr_assert_gt(model.answered, 10000);
}
