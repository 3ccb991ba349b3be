// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>

#include "lib/base/retry.h"

Test(base_retry, ever_more_rarely_up_to_an_hour)
{
    static const struct {
        uint32_t failures;
        int64_t wait_s;
    } cases[] = {{1, 30}, {2, 60}, {3, 120}, {4, 240}, {7, 1920}, {8, 3600}, {UINT32_MAX, 3600}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++)
        cr_expect_eq(ppn_to_ms(ppn_retry_after(cases[i].failures)), cases[i].wait_s * 1000, "%zu",
                     i);
}

Test(base_retry, a_child_that_ends_early_is_started_ever_later)
{
    static const struct {
        int64_t ran_ms, wait_ms;
    } cases[] = {{10, 200},  {10, 400},  {10, 800},    {60000, 1600},
                 {10, 3000}, {10, 3000}, {60001, 200}, {10, 400}};
    struct ppn_restarts restarts = {0};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct ppn_duration wait =
            ppn_restart_after(&restarts, ppn_ms(cases[i].ran_ms), ppn_ms(200), ppn_ms(3000));
        cr_expect_eq(ppn_to_ms(wait), cases[i].wait_ms, "line %zu", i);
    }
}

/* Each line: so long after the last repair something is broken again. */
Test(base_retry, a_repair_is_immediate_until_it_is_a_fight)
{
    static const struct {
        int64_t after_ms, wait_ms;
    } cases[] = {{0, 0},      {10, 0},     {10, 0},     {10, 0},        {10, 0},    {10, 0},
                 {10, 250},   {10, 500},   {10, 1000},  {10, 2000},     {10, 4000}, {10, 8000},
                 {10, 16000}, {10, 30000}, {10, 30000}, {59999, 30000}, {60000, 0}, {10, 0}};
    struct ppn_mends mends = {0};
    struct ppn_instant now = {12345};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        now = ppn_after(now, ppn_ms(cases[i].after_ms));
        struct ppn_duration wait = ppn_mend_after(&mends, now);
        cr_expect_eq(ppn_to_ms(wait), cases[i].wait_ms, "line %zu: %lld", i,
                     (long long)ppn_to_ms(wait));
        now = ppn_after(now, wait);
    }
}

Test(base_retry, a_streak_is_reported_once_its_failures_span_the_bound)
{
    struct ppn_streak streak = {0};
    cr_expect_not(ppn_streak_exceeds(&streak, ppn_seconds(0)));
    ppn_streak_fail(&streak, 70000);
    cr_expect_not(ppn_streak_exceeds(&streak, ppn_seconds(0)), "one failure may be transient");
    ppn_streak_fail(&streak, 74999);
    cr_expect_not(ppn_streak_exceeds(&streak, ppn_seconds(5)));
    ppn_streak_fail(&streak, 75000);
    cr_expect(ppn_streak_exceeds(&streak, ppn_seconds(5)));
}
