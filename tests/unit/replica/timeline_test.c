// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>

#include "lib/base/random.h"
#include "vm/replica/core/replica_codec.h"

enum { EPOCH = 3, EVERY_MS = 30 * 1000 };

static struct replica_generation advance(struct replica_timeline *timeline, uint64_t branch)
{
    replica_timeline_advance(timeline, branch);
    return replica_timeline_newest(timeline);
}

Test(timeline, a_restore_is_detected_even_after_the_old_disk_has_overtaken_the_replica)
{
    struct replica_timeline timeline = {.epoch = EPOCH};
    struct replica_generation monday = advance(&timeline, 1);
    struct replica_timeline saved = timeline;
    struct replica_generation friday = advance(&timeline, 1);
    cr_expect_not(replica_is_ahead(&timeline, EPOCH, friday));

    for (int i = 0; i < 5; i++, advance(&saved, 2)) {
        cr_expect(replica_is_ahead(&saved, EPOCH, friday));
        cr_expect_not(replica_is_ahead(&saved, EPOCH, monday));
    }
}

Test(timeline, only_a_generation_of_a_covered_epoch_can_be_ahead)
{
    struct replica_timeline empty = {.epoch = EPOCH}, absent = {0};
    struct replica_generation generation = {7, 1};

    cr_expect(replica_is_ahead(&empty, EPOCH, generation));
    cr_expect_not(replica_is_ahead(&empty, EPOCH - 1, generation));
    cr_expect_not(replica_is_ahead(&absent, EPOCH, generation));
    cr_expect_not(replica_is_ahead(&empty, EPOCH, (struct replica_generation){0}));
}

Test(timeline, a_move_keeps_the_generations_of_earlier_epochs_comparable)
{
    struct replica_timeline timeline = {.epoch = EPOCH};
    struct replica_generation monday = advance(&timeline, 1), friday = {1, 2};

    for (uint64_t branch = 2; branch < 5; branch++) {
        timeline = replica_timeline_moved(timeline);
        struct replica_generation there = advance(&timeline, branch);

        cr_expect(replica_is_ahead(&timeline, EPOCH, friday));
        cr_expect_not(replica_is_ahead(&timeline, EPOCH, monday));
        cr_expect_not(replica_is_ahead(&timeline, timeline.epoch, there));
        cr_expect_not(replica_is_ahead(&timeline, EPOCH - 1, friday), "from before a failover");
    }
}

Test(timeline, a_forged_timeline_cannot_use_up_the_numbers)
{
    struct replica_timeline timeline = {.epoch = EPOCH};
    cr_expect(replica_timeline_can_continue(&timeline));

    timeline.forgotten = 5;
    cr_expect_not(replica_timeline_can_continue(&timeline));
    timeline = (struct replica_timeline){.epoch = EPOCH, .count = 1, .ends = {{1, INT64_MAX}}};
    cr_expect_not(replica_timeline_can_continue(&timeline));
}

static struct replica_timeline through_file(const struct replica_timeline *timeline)
{
    uint8_t bytes[WIRE_REPLICA_TIMELINE_MAX];
    struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
    struct replica_timeline read;

    cr_assert_eq(wire_replica_timeline_encode(timeline, &writer), PPN_OK);
    cr_assert_eq(wire_replica_timeline_decode(ppn_written(&writer), &read), PPN_OK);
    cr_assert(replica_timeline_equal(timeline, &read));
    return read;
}

/* The model keeps every generation that was ever made, and whether the disk descends from it. */
enum { STEPS = 300 };
struct machine {
    struct replica_timeline timeline;
    bool descends[STEPS];
};

static void run_history(uint64_t seed)
{
    struct ppn_random random;
    struct machine now = {.timeline.epoch = EPOCH}, saved = now;
    struct replica_generation made[STEPS] = {0};
    uint64_t branch = 1;
    ppn_random_init(&random, seed);

    for (int step = 0; step < STEPS; step++) {
        uint64_t event = ppn_random_below(&random, 40);
        if (event == 0)
            saved = now;
        if (event == 1)
            now = saved;
        if (event == 2)
            now.timeline = replica_timeline_moved(now.timeline);
        if (event < 12) { /* the daemon starts again */
            now.timeline = through_file(&now.timeline);
            branch++;
        } else {
            made[step] = advance(&now.timeline, branch);
            now.descends[step] = true;
        }

        for (int i = 0; i <= step; i++) {
            bool lost = !now.descends[i] && made[i].number > now.timeline.forgotten;
            if (replica_is_ahead(&now.timeline, EPOCH, made[i]) != lost)
                cr_assert_fail("seed %d, step %d, generation %d", (int)seed, step, i);
        }
    }
}

Test(timeline, exactly_the_generations_that_a_restore_has_lost_are_ahead)
{
    for (uint64_t seed = 1; seed <= 20; seed++)
        run_history(seed);
}

Test(timeline, a_busy_guest_costs_one_sync_in_ten_rounds_and_an_idle_one_none)
{
    struct replica_timeline_pace pace = {0};
    int syncs = 0;

    for (int64_t round = 0; round < 200; round++) {
        struct replica_timeline_round taken = {.has_data = round < 95, .every_ms = EVERY_MS};
        bool due = replica_timeline_is_due(&pace, &taken, round * EVERY_MS);
        cr_expect_eq(due, round % 10 == 0 && round <= 100, "round %d", (int)round);
        if (due)
            replica_timeline_stored(&pace, round * EVERY_MS);
        syncs += due;
    }
    cr_expect_eq(syncs, 11);
}

Test(timeline, an_awaited_round_covers_the_data_of_earlier_rounds)
{
    struct replica_timeline_round regular = {.has_data = true, .every_ms = EVERY_MS};
    struct replica_timeline_round awaited = {.urgent = true, .every_ms = EVERY_MS};
    struct replica_timeline_pace pace;
    replica_timeline_stored(&pace, 0);

    cr_expect_not(replica_timeline_is_due(&pace, &awaited, 1));
    cr_expect_not(replica_timeline_is_due(&pace, &regular, 2));
    cr_expect(replica_timeline_is_due(&pace, &awaited, 3));
}

Test(timeline, orders_and_snapshots_carry_a_full_timeline)
{
    struct wire_replica sent = {.is_order = true, .order = {.epoch = EPOCH, .round = 1}}, read;
    sent.timeline.epoch = EPOCH;
    for (uint64_t i = 0; i <= REPLICA_BRANCHES_MAX; i++)
        advance(&sent.timeline, INT64_MAX - i);

    for (int snapshots = 0; snapshots < 2; snapshots++) {
        uint8_t bytes[WIRE_REPLICA_MAX];
        struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
        sent.has_snapshots = snapshots;
        cr_assert_eq(wire_replica_encode(&sent, &writer), PPN_OK);
        cr_assert_eq(wire_replica_decode(ppn_written(&writer), &read), PPN_OK);
        cr_expect(replica_timeline_equal(&sent.timeline, &read.timeline) && read.write_log == 0);
    }
}

/* ---- a replica's machine that went back ---- */

static struct replica_source source_after(const struct replica_state *report)
{
    static const struct ppn_node_id target = {{1}};
    struct replica_source source;
    replica_source_init(&source, EPOCH, 1, 0);
    replica_source_switch(&source, &target, 0);
    source.good = target;
    source.base = (struct replica_point){{1}};
    source.point = (struct replica_point){{2}};
    source.data_ms = 900000;
    source.confirmed = true;
    source.update_now = false;

    replica_source_state(&source, &target, report, 1000000);
    return source;
}

Test(timeline, a_replica_that_is_older_than_it_was_counts_with_its_real_age)
{
    struct replica_state report = {.point = {{1}}, .complete = true, .age_ms = 700000};
    struct replica_source source = source_after(&report);
    cr_expect(source.data_ms == 300000 && source.update_now);

    report.age_ms = 1; /* it cannot make itself newer */
    cr_expect_eq(source_after(&report).data_ms, 900000);

    /* After a crash, the target may have forgotten that its point was confirmed again. */
    report = (struct replica_state){.point = {{2}}, .complete = true, .age_ms = 700000};
    source = source_after(&report);
    cr_expect(source.data_ms == 900000 && !source.update_now);
}
