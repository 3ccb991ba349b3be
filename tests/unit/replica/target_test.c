// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>

#include "vm/replica/core/replica_target.h"

static struct replica_target target;

static uint32_t reports(int64_t from_ms, int64_t until_ms)
{
    struct replica_state state;
    uint32_t count = 0;
    for (int64_t now_ms = from_ms; now_ms < until_ms; now_ms += 10)
        count += replica_target_report_due(&target, now_ms, &state);
    return count;
}

Test(target, repeats_its_report_to_a_new_owner_until_an_order_comes)
{
    static const struct ppn_node_id owner = {{1}};
    struct replica_order probe = {.kind = REPLICA_PROBE, .epoch = 2, .round = 1};
    replica_target_init(&target, 7, 0);
    cr_assert_eq(reports(0, 10000), 1);
    replica_target_new_owner(&target, 10000);
    cr_assert_eq(reports(10000, 12000), 3);
    (void)replica_target_order(&target, &owner, &probe, 12000);
    cr_assert_eq(reports(12000, 130000), 1);
}

Test(target, reports_once_a_minute_to_a_new_owner_that_stays_silent)
{
    replica_target_init(&target, 7, 0);
    replica_target_new_owner(&target, 0);
    cr_assert_eq(reports(0, 60000), 8);
    cr_assert_eq(reports(60000, 180000), 2);
}

Test(target, a_replica_that_a_takeover_passed_over_is_saved)
{
    static const struct {
        struct replica_fate fate;
        bool saved;
    } cases[] = {
        /* complete, vm_exists, owner_changed, by_takeover, source_removed, source_lists_it */
        {{true, true, true, true, false, true}, true},   /* the old machine is still off */
        {{true, true, true, false, false, true}, true},  /* the VM has moved on since */
        {{true, true, true, true, true, false}, true},   /* the old machine was revoked */
        {{true, true, true, true, false, false}, false}, /* it is back, and has the newest disk */
        {{true, true, true, false, true, false}, false}, /* it was drained, and then revoked */
        {{true, true, false, true, false, true}, false}, /* the same owner chose another machine */
        {{true, false, true, true, false, true}, false}, /* the VM was removed */
        {{false, true, true, true, false, true}, false}, /* the first sync never finished */
    };

    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++)
        cr_expect_eq(replica_was_passed_over(&cases[i].fate), cases[i].saved, "case %zu", i);
}
