// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>

#include "vm/replica/core/replica_missing.h"

static struct replica_missing missing;

static void report(uint8_t target, bool trusted, uint8_t vms)
{
    for (uint8_t vm = 0; vm < vms; vm++)
        replica_missing_add(&missing, &(struct replica_missing_vm){
                                          .vm = {{vm}}, .target = {{target}}, .trusted = trusted});
}

Test(missing, one_member_cannot_fill_the_table)
{
    cr_expect_null(replica_missing_first(&missing));
    report(1, false, UINT8_MAX);
    report(1, false, UINT8_MAX);
    cr_expect_eq(missing.count, REPLICA_MISSING_PER_MEMBER);

    replica_missing_remove(&missing, &(struct ppn_request_id){{0}}, &(struct ppn_node_id){{2}});
    cr_expect_eq(missing.count, REPLICA_MISSING_PER_MEMBER);
    replica_missing_remove(&missing, &(struct ppn_request_id){{0}}, &(struct ppn_node_id){{1}});
    cr_expect_eq(replica_missing_first(&missing)->vm.bytes[0], 1);
}

Test(missing, a_trusted_member_comes_first_even_if_the_table_is_full)
{
    for (uint8_t target = 1; target < 20; target++)
        report(target, false, UINT8_MAX);
    cr_assert_eq(missing.count, REPLICA_MISSING_MAX);

    report(99, true, 1);
    report(20, false, UINT8_MAX);
    cr_expect_eq(missing.count, REPLICA_MISSING_MAX);
    cr_expect_eq(replica_missing_first(&missing)->target.bytes[0], 99);
}
