// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/random.h"
#include "services/selftest/core/plan.h"

/* Plays a plan in which the checks that `failing` lists fail. A check is a letter and a machine's number,
 * and a skipped one is in brackets. */
static const char *play(uint32_t machines, const char *failing)
{
    static char trace[512];
    struct selftest_plan plan = {.machine_count = machines};
    size_t size = 0;

    selftest_plan_advance(&plan, SELFTEST_PASSED);
    while (plan.check != SELFTEST_CLEANUP) {
        const char name[] = {"-bnsrcmBR"[plan.check], (char)('0' + plan.machine), '\0'};
        bool skipped = selftest_plan_obstacle(&plan) != NULL;
        size +=
            (size_t)snprintf(trace + size, sizeof(trace) - size, skipped ? "[%s] " : "%s ", name);
        selftest_plan_advance(&plan, skipped                         ? SELFTEST_SKIPPED
                                     : strstr(failing, name) != NULL ? SELFTEST_FAILED
                                                                     : SELFTEST_PASSED);
    }
    return trace;
}

Test(plan, the_vm_travels_to_each_machine)
{
    cr_assert_str_eq(play(3, ""), "b0 b1 b2 n0 n1 n2 s0 r1 c1 m1 r2 c2 m2 B0 R0 ");
}

Test(plan, one_machine_skips_what_needs_two)
{
    cr_assert_str_eq(play(1, ""), "b0 [n0] s0 [r0] [c0] [m0] B0 R0 ");
    cr_assert_str_eq(play(2, "b1"), "b0 b1 [n0] s0 [r0] [c0] [m0] B0 R0 ");
}

Test(plan, a_failure_skips_only_what_depends_on_it)
{
    cr_assert_str_eq(play(2, "r1 B0"), "b0 b1 n0 n1 s0 r1 [c1] m1 B0 [R0] ");
    cr_assert_str_eq(play(3, "m1"), "b0 b1 b2 n0 n1 n2 s0 r1 c1 m1 [r2] [c2] [m2] [B0] [R0] ");
    cr_assert_str_eq(play(3, "b0"), "b0 b1 b2 n1 n2 s1 r2 c2 m2 B0 [R0] ");
    cr_assert_str_eq(play(2, "b0 b1"), "b0 b1 ");
}

Test(plan, any_results_lead_to_the_cleanup, .timeout = 10)
{
    for (uint64_t seed = 0; seed < 2000; seed++) {
        struct ppn_random random;
        ppn_random_init(&random, seed);
        struct selftest_plan plan = {
            .machine_count = 1 + (uint32_t)ppn_random_below(&random, SELFTEST_MACHINES_MAX)};

        for (uint32_t steps = 0; plan.check != SELFTEST_CLEANUP; steps++) {
            bool runs = selftest_plan_obstacle(&plan) == NULL;
            bool needs_vm = plan.check >= SELFTEST_NETWORK && plan.check != SELFTEST_BACKUP;
            cr_assert(steps <= 5 * plan.machine_count + 4 && plan.machine < plan.machine_count);
            cr_assert(!runs || !needs_vm || plan.booted[plan.machine], "seed %lu", seed);
            cr_assert(!runs || plan.check != SELFTEST_MOVE || plan.machine != plan.home);

            bool passes = ppn_random_below(&random, 4) > 0;
            selftest_plan_advance(&plan, !runs    ? SELFTEST_SKIPPED
                                         : passes ? SELFTEST_PASSED
                                                  : SELFTEST_FAILED);
        }
    }
}
