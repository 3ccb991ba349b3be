// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>

#include "pool/ownership/ownership.h"
#include "pool/ownership/record.h"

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

Test(grant, its_extension_names_the_key_of_an_encrypted_vm)
{
    static const uint8_t key_id[PPN_KEY_ID_SIZE] = {[15] = 7}, none[PPN_KEY_ID_SIZE];
    struct ppn_ownership_record record = grant;
    uint8_t found[PPN_KEY_ID_SIZE];
    ownership_set_key_id(&record, key_id);
    ownership_key_id(&record, found);
    cr_expect(ownership_extension_known(&record));
    cr_expect_arr_eq(found, key_id, sizeof(found));
    record.extension[0]++;
    ownership_key_id(&record, found);
    cr_expect_not(ownership_extension_known(&record));
    cr_expect_arr_eq(found, none, sizeof(found));
    ownership_set_key_id(&record, none);
    cr_expect_eq(record.extension_size, 0);
}
