// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>

#include "lib/base/random.h"
#include "services/move/core/move_budget.h"

#define MIB (UINT64_C(1) << 20)
#define GIB (UINT64_C(1) << 30)

enum { ROUNDS = 10000 };

static struct move_budget full_machine(void)
{
    return (struct move_budget){
        .disk.total_bytes = 40 * GIB, .reserve_bytes = 64 * MIB, .full_bytes = 64 * MIB};
}

/* The guest of a cancelled shutdown has taken all free space. */
Test(move_budget, no_shutdown_takes_the_space_of_other_moves)
{
    struct ppn_random random;
    ppn_random_init(&random, 1);

    for (unsigned round = 0; round < ROUNDS; round++) {
        struct move_budget budget = full_machine();
        budget.reserve_bytes = ppn_random_below(&random, (64 * MIB) + 1);
        budget.disk.free_bytes = ppn_random_below(&random, 64 * MIB);
        uint64_t all = budget.reserve_bytes + budget.disk.free_bytes;
        uint64_t left = move_budget_reserve(&budget, MOVE_NEED_SHUTDOWN);

        if (move_budget_shortage(&budget, MOVE_NEED_SHUTDOWN) == 0)
            cr_assert(left >= MOVE_KEPT_BYTES && left + MOVE_STEP_BYTES <= all);
        if (move_budget_shortage(&budget, MOVE_NEED_PLANNED_SHUTDOWN) == 0)
            cr_assert_leq(left + MOVE_SHUTDOWN_BYTES, all);
    }
}

Test(move_budget, the_reserve_covers_one_failed_shutdown_and_then_other_moves)
{
    struct move_budget budget = full_machine();
    cr_assert_eq(move_budget_shortage(&budget, MOVE_NEED_PLANNED_SHUTDOWN), 0);

    budget.reserve_bytes = move_budget_reserve(&budget, MOVE_NEED_SHUTDOWN);
    cr_expect_eq(move_budget_shortage(&budget, MOVE_NEED_PLANNED_SHUTDOWN), 16 * MIB);
    cr_expect_eq(move_budget_shortage(&budget, MOVE_NEED_STEP), 0);

    budget.reserve_bytes = 0;
    cr_expect_eq(move_budget_shortage(&budget, MOVE_NEED_STEP), MIB);
}

/* Each guest that has failed over takes all free space. */
Test(move_budget, failovers_leave_the_space_for_moves)
{
    struct move_budget budget = full_machine();
    cr_expect_eq(move_budget_reserve(&budget, MOVE_NEED_FAILOVER), 56 * MIB);

    for (int i = 0; i < 10; i++)
        budget.reserve_bytes = move_budget_reserve(&budget, MOVE_NEED_FAILOVER);
    cr_expect_eq(budget.reserve_bytes, MOVE_KEPT_BYTES);

    budget.reserve_bytes = 0;
    budget.disk.free_bytes = 4 * MIB;
    cr_expect_eq(move_budget_reserve(&budget, MOVE_NEED_FAILOVER), 0, "it gives no space back");
}

Test(move_budget, only_a_small_deficit_of_root_is_repaid)
{
    struct move_budget budget = full_machine();

    budget.disk.root_bytes = 2 * GIB;
    budget.disk.deficit_bytes = MIB;
    cr_expect_eq(move_budget_reserve(&budget, MOVE_NEED_STEP), 55 * MIB);

    budget.disk.root_bytes = budget.disk.deficit_bytes = GIB;
    cr_expect_eq(move_budget_reserve(&budget, MOVE_NEED_SHUTDOWN), 64 * MIB);

    budget.disk.root_bytes = 0;
    cr_expect_eq(move_budget_reserve(&budget, MOVE_NEED_STEP), 56 * MIB);
}
