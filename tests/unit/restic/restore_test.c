// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>

#include "services/backup/core/backup_restore.h"

#define RETRIES(code, ...)                                                                         \
    backup_restore_should_retry(                                                                   \
        &(struct backup_restore_facts){.error = PPN_ERROR_##code, __VA_ARGS__})

Test(backup_restore, only_a_restore_that_is_under_way_waits)
{
    cr_assert(RETRIES(UNREACHABLE, .under_way = true));
    cr_assert(RETRIES(NO_SPACE, .under_way = true));
    cr_assert(RETRIES(NO_SPACE, .freeing = true));

    cr_assert_not(RETRIES(UNREACHABLE, .freeing = true));
    cr_assert_not(RETRIES(NO_SPACE, .under_way = false));
    cr_assert_not(RETRIES(CORRUPT, .under_way = true));
}

Test(backup_restore, retries_end_after_a_week_or_many_unexplained_errors)
{
    cr_assert(RETRIES(REFUSED, .under_way = true, .stalled_s = 7 * 86400 - 1, .io_errors = 30));
    cr_assert_not(RETRIES(REFUSED, .under_way = true, .stalled_s = INT64_C(7) * 86400));
    cr_assert_not(RETRIES(NO_SPACE, .freeing = true, .stalled_s = INT64_C(7) * 86400));

    cr_assert(RETRIES(IO, .under_way = true, .io_errors = 29));
    cr_assert_not(RETRIES(IO, .under_way = true, .io_errors = 30));
}

Test(backup_restore, a_batch_settles_at_a_minute_or_two_on_any_link)
{
    for (uint32_t kib_per_s = 16; kib_per_s < 100000; kib_per_s += kib_per_s / 8) {
        for (uint32_t start = 32; start <= 1024; start *= 32) {
            uint32_t pieces = start;
            for (unsigned i = 0; i < 16; i++)
                pieces = backup_restore_next_batch(pieces, pieces * 1024 / kib_per_s);

            uint32_t took_s = pieces * 1024 / kib_per_s;
            cr_assert(took_s >= 60 && (took_s <= 150 || pieces == BACKUP_RESTORE_FIRST_BATCH));
        }
    }
}
