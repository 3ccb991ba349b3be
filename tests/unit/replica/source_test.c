// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>

#include "replica/core/replica_choice.h"

static const struct ppn_node_id holder = {{1}};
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

static void answer(enum replica_answer what, bool whole, int64_t now_ms)
{
    struct replica_state state = {
        .answer = what, .round = source.round, .ticket = 9, .point = none, .whole = whole};
    replica_source_state(&source, &holder, &state, now_ms);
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

Test(source, a_copy_has_only_the_changes_from_before_its_increment_was_taken)
{
    cr_assert_null(replica_source_outdated(&source, 9));
    cr_assert_not_null(replica_source_outdated(&source, 11), "the first copy may still arrive");
    replica_source_taken(&source, &none, &point, 20);
    answer(REPLICA_UPDATED, true, 30);
    cr_assert_null(replica_source_outdated(&source, 9));
    cr_assert(ppn_node_id_equal(replica_source_outdated(&source, 10), &holder));
}

Test(source, a_copy_that_is_not_wanted_counts_until_its_holder_says_that_it_is_gone)
{
    replica_source_taken(&source, &none, &point, 20);
    answer(REPLICA_UPDATED, true, 30);
    replica_choose(&source, &(struct replica_candidate){holder, REPLICA_FORBIDDEN, true}, 1, 40);
    cr_assert_not_null(replica_source_outdated(&source, 40));
    replica_source_state(&source, &holder, &(struct replica_state){.answer = REPLICA_ABSENT}, 50);
    cr_assert_null(replica_source_outdated(&source, 40));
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

Test(source, a_holder_that_was_too_busy_to_drop_is_asked_again_soon_and_then_ever_less)
{
    int64_t times_ms[16];
    size_t count = 0;
    replica_source_taken(&source, &none, &point, 20);
    replica_choose(&source, &(struct replica_candidate){holder, REPLICA_FORBIDDEN, true}, 1, 100);
    for (int64_t now_ms = 100; now_ms <= 100000; now_ms += 100) {
        for (struct replica_action action; (action = next(now_ms)).work;) {
            if (action.work != REPLICA_SOURCE_SEND || action.order.kind != REPLICA_PROBE)
                continue;
            cr_assert_lt(count, 16);
            times_ms[count++] = now_ms;
            /* It gives no ticket while it applies an increment. */
            struct replica_state busy = {.answer = REPLICA_IDLE, .round = action.order.round};
            replica_source_state(&source, &holder, &busy, now_ms);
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
    source.hurry = true;
    cr_assert_eq(next(62000).work, REPLICA_SOURCE_CONFIRM);
    cr_assert_eq(next(62000).order.kind, REPLICA_ASK);
    cr_assert_not(replica_source_round_is_long(&source, 62000));
}
