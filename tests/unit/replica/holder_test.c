// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>

#include "replica/core/replica_holder.h"

static struct replica_holder holder;

static uint32_t reports(int64_t from_ms, int64_t until_ms)
{
    struct replica_state state;
    uint32_t count = 0;
    for (int64_t now_ms = from_ms; now_ms < until_ms; now_ms += 10)
        count += replica_holder_tell(&holder, now_ms, &state);
    return count;
}

Test(holder, repeats_its_report_to_a_new_owner_until_an_order_comes)
{
    static const struct ppn_node_id owner = {{1}};
    struct replica_order probe = {.kind = REPLICA_PROBE, .epoch = 2, .round = 1};
    replica_holder_init(&holder, 7, 0);
    cr_assert_eq(reports(0, 10000), 1);
    replica_holder_new_owner(&holder, 10000);
    cr_assert_eq(reports(10000, 12000), 3);
    (void)replica_holder_order(&holder, &owner, &probe, 12000);
    cr_assert_eq(reports(12000, 130000), 1);
}

Test(holder, reports_once_a_minute_to_a_new_owner_that_stays_silent)
{
    replica_holder_init(&holder, 7, 0);
    replica_holder_new_owner(&holder, 0);
    cr_assert_eq(reports(0, 60000), 8);
    cr_assert_eq(reports(60000, 180000), 2);
}
