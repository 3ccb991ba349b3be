// SPDX-License-Identifier: ISC
#include "pool/ownership/table.h"

#include <criterion/criterion.h>

#include "lib/base/random.h"
#include "pool/ownership/record.h"

static struct ppn_ownership_record record_of(uint32_t vm, uint64_t epoch, int64_t ended_ms)
{
    struct ppn_ownership_record record = {.vm = {{vm & 0xff, vm >> 8 & 0xff, vm >> 16 & 0xff}},
                                          .epoch = epoch,
                                          .granted_unix_ms = 1,
                                          .ended_unix_ms = ended_ms};
    memcpy(record.grant, &vm, sizeof(vm));
    return record;
}

static uint8_t below(struct ppn_random *random, uint8_t bound)
{
    return (uint8_t)ppn_random_below(random, bound);
}

static bool put(struct ownership_table *table, struct ppn_ownership_record record)
{
    struct ppn_request_id dropped;
    return ownership_table_put(table, &record, &dropped);
}

Test(table, the_order_of_arrival_does_not_matter)
{
    enum { COUNT = 400 };
    static struct ppn_ownership_record records[COUNT];
    for (uint64_t seed = 1; seed <= 20; seed++) {
        struct ownership_table forward = {0}, backward = {0};
        struct ppn_random random;
        ppn_random_init(&random, seed);
        for (uint32_t i = 0; i < COUNT; i++) {
            records[i] =
                record_of(below(&random, 60) * 4u, 2u + below(&random, 3), below(&random, 3));
            records[i].kind = below(&random, 3);
            records[i].grant[8] = (uint8_t)(records[i].kind + 3 * below(&random, 2));
        }
        for (uint32_t i = 0; i < COUNT; i++) {
            put(&forward, records[i]);
            put(&backward, records[COUNT - 1 - i]);
        }
        cr_assert_eq(forward.count, backward.count);
        for (uint32_t i = 0; i < forward.count; i++)
            cr_assert_eq(ownership_compare(&forward.rows[i]->record, &backward.rows[i]->record), 0);
        cr_assert_eq(ownership_table_differing(&forward, backward.digests, 0), forward.count);
        put(&forward, record_of(128, 9, 0));
        uint32_t at = ownership_table_differing(&forward, backward.digests, 0);
        cr_assert(at < forward.count && forward.rows[at]->record.vm.bytes[0] == 128);
        ownership_table_free(&forward);
        ownership_table_free(&backward);
    }
}

Test(table, only_the_vms_that_ended_last_are_remembered)
{
    struct ownership_table table = {0};
    struct ppn_ownership_record living = record_of(1, 2, 0), first = record_of(2, 2, 102);
    put(&table, living);
    for (uint32_t i = 2; i < 2 + OWNERSHIP_ENDED_MAX + 10; i++)
        cr_assert_eq(put(&table, record_of(i, 2, 100 + i)), i >= 2 + OWNERSHIP_ENDED_MAX);
    cr_expect_eq(table.count, 1 + OWNERSHIP_ENDED_MAX);
    cr_expect_not_null(ownership_table_find(&table, &living.vm));
    cr_expect_eq(ownership_table_news(&table, &first), OWNERSHIP_OLD, "it would go round for ever");
    first.ended_unix_ms = 0;
    cr_expect(ownership_table_may_have_ended(&table, &first));
    first.granted_unix_ms = 1000;
    cr_expect_not(ownership_table_may_have_ended(&table, &first));
    ownership_table_free(&table);
}

Test(table, one_signer_cannot_fill_it)
{
    struct ownership_table table = {0};
    for (uint32_t i = 0; i < OWNERSHIP_LIVE_PER_ISSUER_MAX; i++)
        put(&table, record_of(i, 2, 0));
    struct ppn_ownership_record more = record_of(1 << 20, 2, 0), later = record_of(5, 3, 0);
    cr_expect_eq(ownership_table_news(&table, &more), OWNERSHIP_FULL);
    cr_expect_eq(ownership_table_news(&table, &later), OWNERSHIP_NEW);
    more.issuer.bytes[0] = 1;
    cr_expect_eq(ownership_table_news(&table, &more), OWNERSHIP_NEW);
    ownership_table_free(&table);
}
