// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <stdlib.h>

#include "lib/base/random.h"
#include "services/backup/core/backup_plan.h"

#define HOUR_MS   ((int64_t)BACKUP_HOUR_S * 1000)
#define DAY_MS    (24 * HOUR_MS)
#define MONDAY_MS INT64_C(1767571200000) /* 2026-01-05 00:00 UTC */

static struct backup_clock at(int64_t days, int64_t hours)
{
    return (struct backup_clock){.unix_ms = MONDAY_MS + days * DAY_MS + hours * HOUR_MS};
}

Test(plan, words)
{
    static const char *const good[] = {"hour", "day", "week", "6h", "36h", "2d", "52w", "never"};
    static const char *const bad[] = {"",       "0h",  "h",    "5m",   "367d",
                                      "99999d", "1 d", "days", "never"};
    static const char *const hours[] = {"", "3", "24:00", "3:60", "3:5", "003:00", "3:000", ":00"};
    char text[BACKUP_WORD_TEXT];
    uint32_t seconds = 0;
    for (size_t i = 0; i < sizeof(good) / sizeof(good[0]); i++) {
        cr_assert_eq(backup_every_parse(good[i], true, &seconds, NULL), PPN_OK);
        backup_every_text(seconds, text);
        cr_assert_str_eq(text, good[i]);
    }
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++)
        cr_assert_neq(backup_every_parse(bad[i], false, &seconds, NULL), PPN_OK, "%s", bad[i]);
    for (size_t i = 0; i < sizeof(hours) / sizeof(hours[0]); i++)
        cr_assert_neq(backup_hour_parse(hours[i], &seconds, NULL), PPN_OK, "%s", hours[i]);
    cr_assert_eq(backup_hour_parse("3:12", &seconds, NULL), PPN_OK);
    backup_hour_text(seconds, text);
    cr_assert_str_eq(text, "03:12");
}

/* Berlin in 2026: summer time from 29 March to 25 October, both at 01:00 UTC. */
static int32_t berlin(int64_t unix_ms)
{
    bool summer = unix_ms >= at(83, 1).unix_ms && unix_ms < at(293, 1).unix_ms;
    return (summer ? 2 : 1) * BACKUP_HOUR_S;
}

/* Also at 02:30, which is missing in one night and occurs twice in another. */
Test(plan, daylight_saving_neither_adds_a_backup_nor_moves_one)
{
    enum { STEP_MS = 1800000, HALF_HOUR_S = 1800 };
    static const uint32_t intervals[] = {BACKUP_HOUR_S, 6 * BACKUP_HOUR_S, BACKUP_DAY_S,
                                         BACKUP_WEEK_S};
    for (uint32_t run = 0; run < 4 * 9; run++) {
        struct backup_plan plan = {.every_s = intervals[run % 4], .at_s = run / 4 * HALF_HOUR_S};
        struct backup_clock now = {at(70, 12).unix_ms, berlin};
        int64_t last_ms = now.unix_ms, next_ms = backup_next_slot_ms(&plan, now);
        for (; now.unix_ms < at(310, 0).unix_ms; now.unix_ms += STEP_MS) {
            bool due = backup_due(&plan, now, last_ms);
            if (due != (now.unix_ms == next_ms) || backup_overdue(&plan, now, last_ms))
                cr_assert_fail("run %u: at %ld, and %ld was announced", run, now.unix_ms, next_ms);
            if (!due)
                continue;
            int64_t late_s = (backup_local_s(berlin, now.unix_ms) - plan.at_s) %
                             (plan.every_s < BACKUP_DAY_S ? plan.every_s : BACKUP_DAY_S);
            if (late_s != 0 && now.unix_ms != at(83, 1).unix_ms)
                cr_assert_fail("run %u: %ld is not the hour", run, now.unix_ms);
            last_ms = now.unix_ms;
            next_ms = backup_next_slot_ms(&plan, now);
            if (labs((next_ms - last_ms) / 1000 - plan.every_s) > BACKUP_HOUR_S)
                cr_assert_fail("run %u: %ld follows %ld", run, next_ms, last_ms);
        }
    }
}

Test(plan, slots_begin_at_the_local_hour_and_weeks_on_sunday)
{
    struct backup_plan plan = backup_plan_default();
    struct backup_clock now = at(0, 12);
    now.zone = berlin;
    cr_assert_eq(backup_next_slot_ms(&plan, now), at(1, 2).unix_ms);
    plan.every_s = BACKUP_WEEK_S;
    cr_assert_eq(backup_next_slot_ms(&plan, now), at(6, 2).unix_ms);
}

/* Each day, counted from 03:00, on which the pool was on gets exactly one backup, in its first hour. */
Test(plan, years_of_a_pool_that_is_switched_off)
{
    struct backup_plan plan = backup_plan_default();
    for (uint64_t seed = 1; seed <= 20; seed++) {
        struct ppn_random random;
        int64_t last_ms = 0, last_day = -1;
        bool on = true;
        ppn_random_init(&random, seed);
        for (int64_t hour = 3; hour < INT64_C(3) * 365 * 24; hour++) {
            on ^= ppn_random_below(&random, 4 * seed) == 0;
            if (!on)
                continue;
            int64_t day = (hour - 3) / 24;
            bool due = backup_due(&plan, at(0, hour), last_ms);
            bool late = last_ms != 0 && backup_overdue(&plan, at(0, hour), last_ms);
            if (due != (day != last_day) || late != (last_ms != 0 && day > last_day + 1))
                cr_assert_fail("seed %lu, hour %ld", seed, hour);
            last_ms = due ? at(0, hour).unix_ms : last_ms;
            last_day = day;
        }
    }
}

Test(plan, a_jump_either_way_costs_one_backup)
{
    struct backup_plan plan = backup_plan_default();
    const int64_t times[] = {at(0, 4).unix_ms, at(3650, 4).unix_ms, 1000, at(0, 5).unix_ms};
    for (size_t i = 1; i < sizeof(times) / sizeof(times[0]); i++) {
        cr_assert(backup_due(&plan, (struct backup_clock){times[i], 0}, times[i - 1]));
        cr_assert_not(backup_due(&plan, (struct backup_clock){times[i] + 60000, 0}, times[i]));
    }
    cr_assert_not(backup_due(&plan, at(0, 2), at(0, 3).unix_ms), "another machine is ahead");
}

Test(plan, proofs)
{
    struct backup_plan plan = backup_plan_default();
    struct backup_test_history past = {0};
    cr_assert_eq(backup_test_due(&plan, at(0, 4), &past), BACKUP_TEST_NOT_DUE);
    past.first_backup_ms = at(0, 3).unix_ms;
    cr_assert_eq(backup_test_due(&plan, at(0, 4), &past), BACKUP_TEST_WHEN_IDLE);
    cr_assert_eq(backup_test_due(&plan, at(1, 4), &past), BACKUP_TEST_NOW);
    past.tried_ms = at(1, 4).unix_ms;
    past.newer_backup = true;
    cr_assert_eq(backup_test_due(&plan, at(5, 4), &past), BACKUP_TEST_NOT_DUE);
    cr_assert_eq(backup_test_due(&plan, at(6, 4), &past), BACKUP_TEST_WHEN_IDLE);
    cr_assert_eq(backup_test_due(&plan, at(9, 4), &past), BACKUP_TEST_NOW);
    cr_assert_eq(backup_test_due(&plan, at(-400, 4), &past), BACKUP_TEST_NOW);
    past.failed = true;
    cr_assert_eq(backup_test_due(&plan, at(1, 9), &past), BACKUP_TEST_NOT_DUE);
    cr_assert_eq(backup_test_due(&plan, at(2, 4), &past), BACKUP_TEST_WHEN_IDLE);
    past.newer_backup = false;
    cr_assert_eq(backup_test_due(&plan, at(2, 4), &past), BACKUP_TEST_NOT_DUE);
    plan.restore_test_s = 0;
    cr_assert_eq(backup_test_due(&plan, at(99, 4), &past), BACKUP_TEST_NOT_DUE);
}

Test(plan, prunes_are_rare)
{
    int64_t last_ms = at(0, 4).unix_ms;
    cr_assert_not(backup_prune_due(at(6, 4), last_ms, true, false));
    cr_assert_not(backup_prune_due(at(-1, 4), last_ms, true, false));
    cr_assert_not(backup_prune_due(at(70, 4), last_ms, false, false));
    cr_assert_not(backup_prune_due(at(0, 9), last_ms, true, true));
    cr_assert(backup_prune_due(at(7, 4), last_ms, true, false));
    cr_assert(backup_prune_due(at(1, 4), last_ms, false, true));
    cr_assert(backup_prune_due(at(-400, 4), last_ms, true, false));
}

Test(plan, every_node_chooses_the_same_machine_and_a_fit_one)
{
    enum { COUNT = 5 };
    struct ppn_random random;
    ppn_random_init(&random, 1);
    for (int round = 0; round < 2000; round++) {
        struct backup_machine seen[COUNT], reversed[COUNT];
        enum backup_urgency urgency = round % 2 ? BACKUP_TEST_NOW : BACKUP_TEST_WHEN_IDLE;
        bool any_alive = false, any_able = false, able[COUNT + 1] = {0};
        for (size_t i = 0; i < COUNT; i++) {
            uint64_t bits = ppn_random_u64(&random);
            struct backup_machine *m = &seen[i];
            *m = (struct backup_machine){{{(uint8_t)(bits >> 8), (uint8_t)i}},
                                         bits & 1,
                                         bits & 2,
                                         bits & 4,
                                         bits & 8,
                                         bits & 16,
                                         bits & 32 ? 900 : 0,
                                         bits & 64};
            reversed[COUNT - 1 - i] = *m;
            able[i] = m->alive && m->fits && (round % 2 || (!m->on_battery && !m->load_per_mille));
            any_alive |= m->alive;
            any_able |= able[i];
        }
        size_t runner = backup_choose_runner(seen, COUNT);
        size_t prover = backup_choose_tester(seen, COUNT, urgency);
        cr_assert((runner < COUNT && seen[runner].alive) == any_alive && able[prover] == any_able);
        cr_assert(!any_alive || backup_choose_runner(reversed, COUNT) == COUNT - 1 - runner);
        cr_assert(!any_able ||
                  backup_choose_tester(reversed, COUNT, urgency) == COUNT - 1 - prover);
    }
}

Test(plan, the_machine_with_the_destination_tests_unless_another_is_better)
{
    const struct backup_machine good = {.alive = true, .fits = true, .kvm = true};
    struct backup_machine pair[2] = {good, good};
    pair[1].id.bytes[0] = 1;
    pair[1].has_repo = pair[1].runs_vm = true;
    const struct backup_machine host = pair[1];
    for (enum backup_urgency urgency = BACKUP_TEST_WHEN_IDLE; urgency <= BACKUP_TEST_NOW;
         urgency++) {
        for (int flaw = 0; flaw <= 4; flaw++) {
            pair[1] = host;
            pair[1].fits = flaw != 1;
            pair[1].kvm = flaw != 2;
            pair[1].on_battery = flaw == 3;
            pair[1].load_per_mille = flaw == 4 ? BACKUP_IDLE_PER_MILLE : 0;
            cr_assert_eq(backup_choose_tester(pair, 2, urgency), flaw == 0, "flaw %d", flaw);
        }
    }
}
