// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>

#include "node/tasks/task_estimate.h"

static uint32_t update(struct task_estimate *estimate, int64_t seconds, uint64_t done)
{
    task_estimate_update(estimate, ppn_after((struct ppn_instant){0}, ppn_seconds(seconds)), done,
                         100000);
    return estimate->remaining_s;
}

Test(task_estimate, earlier_work_batches_and_outages_do_not_distort_it)
{
    struct task_estimate estimate = {0};
    cr_assert_eq(update(&estimate, 0, 0), 0);
    cr_assert_eq(update(&estimate, 10, 50000), 0);
    cr_assert_eq(update(&estimate, 110, 51000), 4901);
    cr_assert_eq(update(&estimate, 200, 51000), 4901);

    cr_assert_eq(update(&estimate, 9000, 51000), 0);
    cr_assert_eq(update(&estimate, 9100, 52000), 4801);
    cr_assert_eq(update(&estimate, 9101, 100000), 0);
}

Test(task_estimate, it_follows_a_change_of_speed)
{
    struct task_estimate estimate = {0};
    (void)update(&estimate, 0, 1);

    for (int64_t seconds = 100; seconds <= 2000; seconds += 100)
        (void)update(&estimate, seconds, 50000 + (uint64_t)seconds);
    cr_assert_eq(estimate.remaining_s, 48001);
}

static uint32_t add_minute(struct task_estimate *estimate, int64_t minute, uint64_t bytes,
                           uint64_t left)
{
    struct ppn_instant began = ppn_after((struct ppn_instant){0}, ppn_seconds(60 * minute));
    task_estimate_add_batch(estimate, began, ppn_after(began, ppn_seconds(60)), bytes, left);
    return estimate->remaining_s;
}

Test(task_estimate, the_first_batch_gives_an_estimate_and_a_slow_one_changes_it_little)
{
    struct task_estimate estimate = {0};
    for (int64_t minute = 0; minute < 7; minute++)
        cr_assert_eq(add_minute(&estimate, minute, 500, 90000), 10801);
    cr_assert_eq(add_minute(&estimate, 7, 100, 90000), 12001);

    cr_assert_eq(add_minute(&estimate, 100, 100, 90000), 54001, "an outage does not count");
    cr_assert_eq(add_minute(&estimate, 101, 90000, 0), 0);
}
