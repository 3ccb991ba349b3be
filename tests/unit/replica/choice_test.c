// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>

#include "vm/replica/core/replica_choice.h"
#include "vm/replica/core/replica_report.h"

static const struct ppn_node_id first = {{1}}, second = {{2}};

Test(choice, the_time_between_updates)
{
    cr_assert_eq(replica_every_ms(0, false, false), 30000);
    cr_assert_eq(replica_every_ms(0, false, true), 180000);
    cr_assert_eq(replica_every_ms(0, true, true), 300000);
    cr_assert_eq(replica_every_ms(5, true, true), 5000);
}

/* Returns when the routine round after one at `round_ms` begins. */
static int64_t next_routine_ms(int64_t every_ms, int64_t round_ms)
{
    struct replica_source source = {.every_ms = every_ms, .round_ms = round_ms, .confirmed = true};
    int64_t now_ms = round_ms;
    while (!replica_routine_is_due(&source, now_ms))
        now_ms += 100;
    return now_ms;
}

Test(choice, routine_rounds_fall_into_step_and_are_never_late)
{
    static const int64_t intervals_ms[] = {1000, 30000, 45000, 180000};
    for (size_t i = 0; i < sizeof(intervals_ms) / sizeof(intervals_ms[0]); i++) {
        int64_t every_ms = intervals_ms[i];
        for (int64_t start_ms = 0; start_ms < every_ms; start_ms += 700) {
            int64_t next_ms = next_routine_ms(every_ms, start_ms);
            cr_assert(next_ms - start_ms >= every_ms / 2 && next_ms - start_ms <= every_ms);

            next_ms = next_routine_ms(every_ms, next_ms);
            cr_assert_eq(next_ms % (every_ms < 60000 ? every_ms : 30000), 0);
            cr_assert_eq(next_routine_ms(every_ms, next_ms), next_ms + every_ms);
        }
    }
}

Test(choice, a_round_after_changes_is_not_routine)
{
    struct replica_source source = {.every_ms = 30000, .confirmed = true, .point = {{1}}};
    cr_assert_not(replica_routine_is_due(&source, 30000));
}

Test(choice, only_a_large_increment_measures_the_line)
{
    cr_assert(replica_link_is_slow(false, 10 << 20, 80000));
    cr_assert_not(replica_link_is_slow(true, 10 << 20, 2000));
    cr_assert_not(replica_link_is_slow(false, 1 << 20, 80000));
    cr_assert(replica_link_is_slow(true, 1 << 20, 10));
}

Test(choice, a_complete_replica_comes_before_a_better_machine)
{
    struct replica_source source;
    const struct replica_candidate candidates[] = {{first, REPLICA_FITS, true},
                                                   {second, REPLICA_KEEPS, true}};
    replica_source_init(&source, 2, 7, 0);
    replica_choose(&source, candidates, 2, 0);
    cr_assert(ppn_node_id_equal(&source.target, &first));
    replica_source_state(&source, &second,
                         &(struct replica_state){.point = {{9}}, .complete = true}, 1);
    replica_choose(&source, candidates, 2, 1);
    cr_assert(ppn_node_id_equal(&source.target, &second));
}

Test(choice, a_target_that_suits_no_more_stays_until_there_is_another)
{
    struct replica_source source;
    struct replica_candidate candidates[] = {{first, REPLICA_FITS, true},
                                             {second, REPLICA_FITS, false}};
    replica_source_init(&source, 1, 7, 0);
    replica_choose(&source, candidates, 2, 0);
    source.good = first;
    candidates[0].fit = REPLICA_UNSUITED;
    replica_choose(&source, candidates, 2, 1);
    cr_assert(ppn_node_id_equal(&source.target, &first));
    candidates[1].alive = true;
    replica_choose(&source, candidates, 2, 2);
    cr_assert(ppn_node_id_equal(&source.target, &second));
    cr_assert(ppn_node_id_equal(&source.good, &first));
}

Test(choice, each_machine_that_may_suit_sync_is_tried_once)
{
    struct replica_source source;
    const struct replica_candidate candidates[] = {{{{3}}, REPLICA_FITS, true},
                                                   {{{4}}, REPLICA_FITS_SYNC, false},
                                                   {first, REPLICA_FITS_SYNC, true},
                                                   {second, REPLICA_FITS_SYNC, true}};
    replica_source_init(&source, 1, 7, 0);
    replica_choose(&source, candidates, 4, 0);
    cr_assert(ppn_node_id_equal(&source.target, &first));
    cr_assert_not(replica_choose_for_sync(&source, candidates, 4, 1), "a first copy comes first");
    source.good = first;
    replica_source_peer(&source, &first, false)->complete = true;
    cr_assert(replica_choose_for_sync(&source, candidates, 4, 2));
    replica_choose(&source, candidates, 4, 3);
    cr_assert(ppn_node_id_equal(&source.target, &second));
    cr_assert(ppn_node_id_equal(&source.good, &first));
    source.good = second;
    cr_assert_not(replica_choose_for_sync(&source, candidates, 4, 4));
}

Test(choice, a_better_target_that_fails_gives_way_to_the_complete_replica)
{
    const struct replica_candidate candidates[] = {{second, REPLICA_FITS_SYNC, true},
                                                   {{{3}}, REPLICA_FITS_SYNC, true},
                                                   {first, REPLICA_FITS, true}};
    for (int for_sync = 0; for_sync < 2; for_sync++) {
        struct replica_source source;
        replica_source_init(&source, 1, 7, 0);
        replica_source_switch(&source, &first, 0);
        source.good = first;
        replica_source_peer(&source, &first, false)->complete = true;
        source.confirmed = true;
        if (for_sync)
            cr_assert(replica_choose_for_sync(&source, candidates, 3, 1));
        else
            replica_choose_for_failover(&source, candidates, 2, 1);
        source.filled_bytes = 1;
        source.fault = REPLICA_REFUSING;
        for (int64_t now_s = 1; now_s <= REPLICA_GRACE_S; now_s++) {
            cr_assert(ppn_node_id_equal(&source.target, &second));
            replica_choose(&source, candidates, 3, now_s * 1000);
        }
        cr_expect(ppn_node_id_equal(&source.target, &first));
        replica_choose_for_failover(&source, candidates, 2, source.chosen_ms);
        cr_expect(ppn_node_id_equal(&source.target, &first), "it has had no round yet");
    }
}

static bool unfit_after(struct replica_source *source, int64_t minutes, enum ppn_sync_state state,
                        enum ppn_cause cause)
{
    const struct replica_candidate target = {source->target, REPLICA_FITS, true};
    bool unfit = false;
    for (int64_t i = 0; i < minutes * 60; i++) {
        unfit = replica_stays_unfit(source, state, cause, source->chosen_ms + 1000);
        replica_choose(source, &target, 1, source->chosen_ms + 1000);
    }
    return unfit;
}

Test(choice, only_the_time_in_which_a_target_is_unfit_counts_against_it)
{
    struct replica_source source;
    replica_source_init(&source, 1, 7, 0);
    replica_source_switch(&source, &first, 0);
    cr_assert_not(unfit_after(&source, 60, PPN_SYNC_CATCHING_UP, PPN_CAUSE_NONE));
    cr_assert_not(unfit_after(&source, 6, PPN_SYNC_DEGRADED, PPN_CAUSE_SYNC_SLOW_DISK));
    cr_assert_not(unfit_after(&source, 12, PPN_SYNC_DEGRADED, PPN_CAUSE_SYNC_SILENT));
    cr_assert(unfit_after(&source, 6, PPN_SYNC_DEGRADED, PPN_CAUSE_SYNC_TOO_FAR));
    replica_source_switch(&source, &second, source.chosen_ms);
    cr_assert_not(unfit_after(&source, 6, PPN_SYNC_DEGRADED, PPN_CAUSE_SYNC_SLOW_DISK));
    cr_assert_not(unfit_after(&source, 1, PPN_SYNC_IN_STEP, PPN_CAUSE_NONE));
    cr_assert_not(unfit_after(&source, 6, PPN_SYNC_DEGRADED, PPN_CAUSE_SYNC_SLOW_DISK));
    int64_t after_sleep_ms = source.chosen_ms + 3600000;
    cr_assert_not(
        replica_stays_unfit(&source, PPN_SYNC_DEGRADED, PPN_CAUSE_SYNC_SLOW_DISK, after_sleep_ms));
}

Test(choice, a_machine_that_refuses_to_relieve_a_target_without_vms_is_seldom_asked)
{
    struct replica_source source;
    struct replica_candidate candidates[] = {{first, REPLICA_FITS, false},
                                             {second, REPLICA_FITS, true}};
    replica_source_init(&source, 1, 7, 0);
    replica_choose(&source, candidates, 2, 0);
    source.good = second;
    replica_source_peer(&source, &second, false)->complete = true;
    source.confirmed = true;
    replica_choose_for_failover(&source, candidates, 1, 1);
    cr_assert(ppn_node_id_equal(&source.target, &second));

    candidates[0].alive = true;
    replica_choose_for_failover(&source, candidates, 1, 2);
    replica_choose(&source, candidates, 2, 3);
    cr_assert(ppn_node_id_equal(&source.target, &first));
    cr_assert(ppn_node_id_equal(&source.good, &second));

    source.fault = REPLICA_REFUSING;
    replica_choose(&source, candidates, 2, 4);
    source.confirmed = true;
    replica_choose_for_failover(&source, candidates, 1, 300000);
    cr_assert(ppn_node_id_equal(&source.target, &second));
    replica_choose_for_failover(&source, candidates, 1, 900000);
    cr_assert(ppn_node_id_equal(&source.target, &first));
}

Test(choice, a_replica_is_behind_after_three_rounds_and_half_a_minute)
{
    struct replica_source source;
    replica_source_init(&source, 1, 7, 0);
    source.every_ms = 30000;
    cr_assert_eq(replica_shown(&source, 0), PPN_REPLICA_NONE);
    replica_source_switch(&source, &first, 0);
    cr_assert_eq(replica_shown(&source, 0), PPN_REPLICA_NONE);
    source.accepted = true;
    cr_assert_eq(replica_shown(&source, 0), PPN_REPLICA_FIRST);
    source.good = first;
    cr_assert_eq(replica_shown(&source, 120000), PPN_REPLICA_CURRENT);
    cr_assert_eq(replica_shown(&source, 120001), PPN_REPLICA_BEHIND);
}
