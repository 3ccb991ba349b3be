// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>

#include "ownership/ownership.h"

static const struct ppn_ownership_record grant = {.epoch = 2,
                                                  .kind = PPN_OWNERSHIP_MOVE,
                                                  .from.bytes = {1},
                                                  .node.bytes = {2},
                                                  .granted_unix_ms = 1000,
                                                  .grant = {1}};

Test(grant, only_another_release_of_its_source_shows_that_it_was_not_released)
{
    struct ppn_ownership_record highest = grant;
    cr_expect(ownership_may_have_released(&grant, &highest));
    highest.node.bytes[0] = highest.grant[0] = 3;
    cr_expect_not(ownership_may_have_released(&grant, &highest));
    highest.epoch++;
    cr_expect(ownership_may_have_released(&grant, &highest));
    highest = (struct ppn_ownership_record){.epoch = grant.epoch, .kind = PPN_OWNERSHIP_CLAIM};
    cr_expect(ownership_may_have_released(&grant, &highest));
}

Test(grant, it_expires_after_a_day)
{
    int64_t end_ms = grant.granted_unix_ms + (int64_t)OWNERSHIP_GRANT_LIFE_S * 1000;
    cr_expect_not(ownership_grant_expired(&grant, 0));
    cr_expect_not(ownership_grant_expired(&grant, end_ms));
    cr_expect(ownership_grant_expired(&grant, end_ms + 1));
}
