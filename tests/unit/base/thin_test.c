// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>

#include "lib/base/number.h"
#include "lib/base/random.h"
#include "lib/model/disk.h"
#include "lib/model/thin.h"

#define GIB (UINT64_C(1) << 30)

Test(thin, reserves_data_and_headroom_but_no_more_than_the_disk)
{
    cr_expect_eq(ppn_thin_need(100 * GIB, 200 * GIB, GIB), 3 * GIB);
    cr_expect_eq(ppn_thin_need(100 * GIB, 200 * GIB, 199 * GIB), 200 * GIB);
    cr_expect_eq(ppn_thin_need(100 * GIB, GIB, UINT64_MAX), GIB);
}

Test(thin, headroom_is_granted_kept_and_withdrawn)
{
    struct ppn_thin_facts facts = {.total_bytes = 100 * GIB,
                                   .free_bytes = 50 * GIB,
                                   .length_bytes = 10 * GIB,
                                   .used_bytes = 10 * GIB,
                                   .growth_bytes = 190 * GIB,
                                   .limit_bytes = 11 * GIB};
    cr_expect_eq(ppn_thin_limit(&facts), 12 * GIB);

    facts.free_bytes = 5 * GIB;
    cr_expect_eq(ppn_thin_limit(&facts), 11 * GIB);

    facts.urgent = true;
    cr_expect_eq(ppn_thin_limit(&facts), 12 * GIB);

    facts.free_bytes = 2 * GIB;
    cr_expect_eq(ppn_thin_limit(&facts), 11 * GIB);

    facts.free_bytes = GIB;
    cr_expect_eq(ppn_thin_limit(&facts), 10 * GIB);
}

Test(thin, a_limit_is_stable_and_never_reaches_into_the_space_of_others)
{
    struct ppn_random random;
    ppn_random_init(&random, 1);

    for (int round = 0; round < 10000; round++) {
        struct ppn_thin_facts facts = {
            .total_bytes = 100 * GIB, .urgent = round % 2 == 0, .paused = round % 3 == 0};
        facts.free_bytes = ppn_random_below(&random, 10 * GIB);
        facts.used_bytes = 1 + ppn_random_below(&random, 10 * GIB);
        facts.length_bytes = facts.used_bytes + ppn_random_below(&random, 2 * GIB);
        facts.growth_bytes = ppn_random_below(&random, 20 * GIB);
        facts.limit_bytes = ppn_random_below(&random, 14 * GIB);

        facts.limit_bytes = ppn_thin_limit(&facts);
        uint64_t taken = ppn_min(facts.limit_bytes - facts.used_bytes, facts.growth_bytes);
        cr_assert(facts.limit_bytes == facts.length_bytes || taken + GIB <= facts.free_bytes);
        cr_assert_eq(ppn_thin_limit(&facts), facts.limit_bytes);
    }
}
