// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>

#include "vm/replica/core/replica_choice.h"

static const struct ppn_node_id target = {{1}};
static const struct replica_candidate candidate = {{{1}}, REPLICA_FITS, true};
static const struct replica_point none, point = {{5}};
static struct replica_source source;

static struct replica_action next(int64_t now_ms)
{
    struct replica_action action = replica_source_next(&source, now_ms);
    if (action.work != REPLICA_SOURCE_SAVE)
        return action;
    replica_source_saved(&source, true, now_ms);
    return replica_source_next(&source, now_ms);
}

static void answer(enum replica_answer what, bool complete, int64_t now_ms)
{
    struct replica_state state = {
        .answer = what, .round = source.round, .ticket = 9, .point = none, .complete = complete};
    replica_source_state(&source, &target, &state, now_ms);
}

/* The first increment is being taken since 10 ms. */
static void begin(void)
{
    replica_source_init(&source, 1, 7, 0);
    replica_choose(&source, &candidate, 1, 0);
    cr_assert_eq(next(0).order.kind, REPLICA_ASK);
    cr_assert_null(replica_source_outdated(&source, 5), "nothing is there to be taken over");
    answer(REPLICA_IDLE, false, 10);
    cr_assert_eq(next(10).work, REPLICA_SOURCE_TAKE);
}

TestSuite(source, .init = begin);

Test(source, a_replica_has_only_the_changes_from_before_its_increment_was_taken)
{
    cr_assert_null(replica_source_outdated(&source, 9));
    cr_assert_not_null(replica_source_outdated(&source, 11), "the first copy may still arrive");
    replica_source_taken(&source, &none, &point, 20);
    answer(REPLICA_UPDATED, true, 30);
    cr_assert_null(replica_source_outdated(&source, 9));
    cr_assert(ppn_node_id_equal(replica_source_outdated(&source, 10), &target));
}

Test(source, a_replica_that_is_not_wanted_counts_until_its_target_says_that_it_is_gone)
{
    replica_source_taken(&source, &none, &point, 20);
    answer(REPLICA_UPDATED, true, 30);
    replica_choose(&source, &(struct replica_candidate){target, REPLICA_FORBIDDEN, true}, 1, 40);
    cr_assert_not_null(replica_source_outdated(&source, 40));
    replica_source_state(&source, &target, &(struct replica_state){.answer = REPLICA_ABSENT}, 50);
    cr_assert_null(replica_source_outdated(&source, 40));
}

Test(source, a_move_gets_a_round_from_after_its_start_and_then_a_pause)
{
    cr_assert_not(replica_source_catch_up(&source, 15, 15));
    replica_source_taken(&source, &none, &point, 20);
    source.every_ms = 60000;
    answer(REPLICA_UPDATED, true, 30);
    cr_assert_eq(next(30).work, REPLICA_SOURCE_CONFIRM);
    cr_assert_eq(next(30).work, REPLICA_SOURCE_NOTHING);
    cr_assert(replica_source_catch_up(&source, 10, 30));

    cr_assert_not(replica_source_catch_up(&source, 15, 40), "that increment was taken too early");
    cr_assert_eq(next(40).work, REPLICA_SOURCE_SEND);
    answer(REPLICA_IDLE, true, 50);
    cr_assert_eq(next(50).work, REPLICA_SOURCE_TAKE);
    cr_assert_not(replica_source_catch_up(&source, 15, 60));
    replica_source_taken(&source, &point, &point, 60);
    answer(REPLICA_UPDATED, true, 70);
    source.every_ms = 1;
    cr_assert_eq(next(80).work, REPLICA_SOURCE_CONFIRM);
    cr_assert_eq(next(80).work, REPLICA_SOURCE_NOTHING, "the next round is due, but waits");
    cr_assert(replica_source_catch_up(&source, 15, 80));
}

Test(source, a_restart_sends_nothing_under_the_old_ask)
{
    uint64_t round = source.round;
    replica_source_restart(&source, 20);
    cr_assert_eq(next(20).work, REPLICA_SOURCE_CANCEL);
    replica_source_needs_checksums(&source, 21);
    struct replica_action action = next(21);
    cr_assert_eq(action.work, REPLICA_SOURCE_SEND);
    cr_assert_eq(action.order.kind, REPLICA_ASK);
    cr_assert_neq(action.order.round, round);
}

Test(source, a_target_that_was_too_busy_to_drop_is_asked_again_soon_and_then_ever_less)
{
    int64_t times_ms[16];
    size_t count = 0;
    replica_source_taken(&source, &none, &point, 20);
    replica_choose(&source, &(struct replica_candidate){target, REPLICA_FORBIDDEN, true}, 1, 100);
    for (int64_t now_ms = 100; now_ms <= 100000; now_ms += 100) {
        for (struct replica_action action; (action = next(now_ms)).work;) {
            if (action.work != REPLICA_SOURCE_SEND || action.order.kind != REPLICA_PROBE)
                continue;
            cr_assert_lt(count, 16);
            times_ms[count++] = now_ms;
            /* It gives no ticket while it applies an increment. */
            struct replica_state busy = {.answer = REPLICA_IDLE, .round = action.order.round};
            replica_source_state(&source, &target, &busy, now_ms);
        }
    }
    cr_assert_geq(count, 2);
    cr_assert_leq(times_ms[1] - times_ms[0], 1000);
    cr_assert_eq(times_ms[count - 1] - times_ms[count - 2], 20000);
}

Test(source, only_a_round_that_is_still_under_way_after_a_minute_is_long)
{
    replica_source_taken(&source, &none, &point, 20);
    cr_assert_not(replica_source_round_is_long(&source, 59000));
    cr_assert(replica_source_round_is_long(&source, 61000));
    answer(REPLICA_UPDATED, true, 62000);
    cr_assert_not(replica_source_round_is_long(&source, 62000));
    source.update_now = true;
    cr_assert_eq(next(62000).work, REPLICA_SOURCE_CONFIRM);
    cr_assert_eq(next(62000).order.kind, REPLICA_ASK);
    cr_assert_not(replica_source_round_is_long(&source, 62000));
}

Test(source, a_full_machine_tries_rounds_until_one_is_refused_and_again_once_it_has_space)
{
    static const struct ppn_failure full = {.code = PPN_ERROR_NO_SPACE};
    source.every_ms = 3600000;
    replica_source_taken(&source, &none, &point, 20);
    answer(REPLICA_UPDATED, true, 30);
    cr_assert_eq(next(30).work, REPLICA_SOURCE_CONFIRM);

    replica_source_space(&source, false, 20000);
    cr_assert_eq(next(20000).work, REPLICA_SOURCE_NOTHING);
    replica_source_space(&source, true, 20000);
    cr_assert_eq(next(20000).work, REPLICA_SOURCE_SEND);

    answer(REPLICA_IDLE, true, 20010);
    cr_assert_eq(next(20010).work, REPLICA_SOURCE_TAKE);
    replica_source_failed(&source, &full, 20020);
    replica_source_space(&source, true, 20030);
    cr_assert_eq(next(20030).work, REPLICA_SOURCE_NOTHING, "the backoff still applies");
    replica_source_space(&source, false, 20040);
    cr_assert_eq(next(20040).work, REPLICA_SOURCE_SEND);
}

/* The VM came here at 100 s. Its replica is 30 s old. */
static struct replica_state older = {.point = {{5}}, .complete = true, .age_ms = 30000};

static void arrive(void)
{
    replica_source_init(&source, 2, 7, 100000);
    source.every_ms = 60000;
}

static void answer_older(uint64_t round, int64_t now_ms)
{
    older.round = round;
    older.ticket = round != 0 ? 9 : 0;
    replica_source_state(&source, &target, &older, now_ms);
}

TestSuite(inherited, .init = arrive);

Test(inherited, a_reported_replica_counts_with_its_age_from_before_the_question)
{
    answer_older(0, 101000);
    struct replica_action probe = next(101000);
    cr_assert_eq(probe.order.kind, REPLICA_PROBE);
    answer_older(probe.order.round, 105000);

    cr_expect_eq(source.data_ms, 71000);
    cr_expect_eq(replica_shown(&source, 105000), PPN_REPLICA_CURRENT);
    cr_expect_eq(replica_shown(&source, 3600000), PPN_REPLICA_BEHIND);
    cr_expect_eq(next(105000).work, REPLICA_SOURCE_NOTHING, "it is not dropped");
}

Test(inherited, it_is_behind_if_no_machine_can_be_chosen_for_updates)
{
    answer_older(0, 101000);
    answer_older(next(101000).order.round, 105000);

    (void)next(140000);
    cr_expect_eq(replica_shown(&source, 140000), PPN_REPLICA_BEHIND);
}

Test(inherited, it_gets_no_lease_and_lacks_every_change_until_it_is_updated)
{
    older.age_ms = 1;
    replica_choose(&source, &candidate, 1, 110000);
    answer_older(next(110000).order.round, 110010);

    struct ppn_node_id updated = replica_source_updated(&source);
    cr_assert(ppn_node_id_equal(&source.good, &target));
    cr_expect(ppn_node_id_is_zero(&updated));
    cr_expect_not_null(replica_source_outdated(&source, 100000));

    cr_assert_eq(next(110010).work, REPLICA_SOURCE_TAKE);
    replica_source_taken(&source, &point, &point, 110020);
    answer(REPLICA_UPDATED, true, 110030);
    updated = replica_source_updated(&source);
    cr_expect(ppn_node_id_equal(&updated, &target));
    cr_expect_null(replica_source_outdated(&source, 100000));
}

Test(inherited, a_replica_of_unknown_age_counts_only_if_it_is_the_old_disk)
{
    older.age_ms = 0;
    replica_choose(&source, &candidate, 1, 100000);
    answer_older(next(100000).order.round, 100010);
    cr_expect_eq(replica_shown(&source, 100010), PPN_REPLICA_FIRST);

    replica_source_swapped(&source, &target, 99000, 100020);
    answer_older(0, 100030);
    cr_expect_eq(replica_shown(&source, 100030), PPN_REPLICA_CURRENT);
    cr_expect_eq(source.data_ms, 99000);
}
