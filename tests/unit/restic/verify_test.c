// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>

#include "services/backup/core/backup_verify.h"

#define HOUR  INT64_C(3600000)
#define DAY   (24 * HOUR)
#define START INT64_C(1800000000000)
#define GIB   (UINT64_C(1) << 30)

static enum backup_verify_scope due(const struct backup_verify_facts *facts, int64_t after_ms)
{
    return backup_verify_due(facts, (struct backup_clock){START + after_ms, NULL});
}

Test(verify, a_share_is_read_once_a_week_within_the_limit)
{
    struct backup_verify_facts facts = {.limit_bytes = GIB, .share_ms = START};
    unsigned shares = 0;

    for (int64_t ms = 0; ms < 368 * DAY; ms += HOUR) {
        if (due(&facts, ms) == BACKUP_VERIFY_SHARE) {
            shares++;
            facts.share_ms = START + ms;
        }
    }
    cr_expect(shares == 52 || shares == 53, "%u", shares);
    cr_expect_eq(due(&facts, 0), BACKUP_VERIFY_SHARE, "a time in the future postpones nothing");

    facts.limit_bytes = 0;
    cr_expect_eq(due(&facts, 999 * DAY), BACKUP_VERIFY_NOTHING);
    cr_expect_eq(backup_verify_share(500 * GIB, 20 * GIB), 20 * GIB);
    cr_expect_eq(backup_verify_share(500 * GIB, BACKUP_VERIFY_NO_LIMIT) / GIB, 125);
}

Test(verify, a_suspicion_respects_the_limit_and_earlier_attempts)
{
    struct backup_verify_facts facts = {.limit_bytes = GIB,
                                        .total_bytes = 2 * GIB,
                                        .share_ms = START,
                                        .suspected_ms = START,
                                        .suspicion = BACKUP_SUSPICION_LOCATED};

    cr_expect_eq(due(&facts, 0), BACKUP_VERIFY_NOTHING);
    cr_expect_eq(due(&facts, HOUR), BACKUP_VERIFY_SURVEY);
    facts.awaited = true;
    facts.failed_ms = START;
    cr_expect_eq(due(&facts, 0), BACKUP_VERIFY_SURVEY,
                 "an earlier failure delays no new suspicion");
    facts.total_bytes = GIB;
    cr_expect_eq(due(&facts, 0), BACKUP_VERIFY_ALL);

    facts.all_ms = START;
    facts.tried = true;
    cr_expect_eq(due(&facts, 0), BACKUP_VERIFY_NOTHING);
    cr_expect_eq(due(&facts, HOUR), BACKUP_VERIFY_SURVEY);
    facts.limit_bytes = BACKUP_VERIFY_NO_LIMIT;
    facts.found_ms = START;
    cr_expect_eq(due(&facts, HOUR), BACKUP_VERIFY_ALL);
    facts.blocked = true;
    cr_expect_eq(due(&facts, HOUR), BACKUP_VERIFY_NOTHING);
    cr_expect_eq(due(&facts, DAY), BACKUP_VERIFY_ALL);
}

Test(verify, a_survey_settles_only_what_it_has_located)
{
    struct backup_verify_facts facts = {.suspected_ms = START,
                                        .suspicion = BACKUP_SUSPICION_LOCATED};

    cr_expect_eq(due(&facts, HOUR), BACKUP_VERIFY_SURVEY, "even if weekly reading is off");
    cr_expect(backup_survey_settles(&facts, false, START));
    facts.suspicion = BACKUP_SUSPICION_UNLOCATED;
    cr_expect_not(backup_survey_settles(&facts, false, START));
    cr_expect(backup_survey_settles(&facts, true, START));
    facts.suspicion = BACKUP_SUSPICION_WIDESPREAD;
    cr_expect_not(backup_survey_settles(&facts, true, START));
    facts.tried = true;
    cr_expect_eq(due(&facts, DAY), BACKUP_VERIFY_NOTHING, "another survey would not help");

    facts.limit_bytes = BACKUP_VERIFY_NO_LIMIT;
    facts.suspicion = BACKUP_SUSPICION_LOCATED;
    cr_expect_not(backup_survey_settles(&facts, true, START), "a full pass is due");
    facts.suspicion = BACKUP_SUSPICION_NARROW;
    cr_expect(backup_survey_settles(&facts, false, START));
}

Test(verify, a_write_off_waits_a_week_unless_space_runs_out)
{
    struct backup_verify_facts facts = {.found_ms = START, .dangling = true};

    cr_expect_not(backup_write_off_due(&facts, START + 99 * DAY), "an archive is left alone");
    facts.prunes = true;
    cr_expect_not(backup_write_off_due(&facts, START + 6 * DAY));
    cr_expect(backup_write_off_due(&facts, START + 7 * DAY));
    facts.full = true;
    cr_expect(backup_write_off_due(&facts, START));
    facts.suspicion = BACKUP_SUSPICION_NARROW;
    cr_expect_not(backup_write_off_due(&facts, START));
}

Test(verify, retention_keeps_the_last_intact_backups_under_any_damage)
{
    enum { COUNT = 10, KEPT = 2 };
    const struct backup_retention rule = {.keep.counts[BACKUP_DAYS] = KEPT,
                                          .every_s = BACKUP_DAY_S};

    for (unsigned mask = 0; mask < 1U << COUNT; mask++) {
        struct backup_item items[COUNT];
        for (unsigned i = 0; i < COUNT; i++)
            items[i] = (struct backup_item){
                .sequence = i + 1, .unix_ms = START + i * DAY, .damaged = (mask >> i & 1) != 0};
        (void)backup_retain(&rule, items, COUNT);

        for (unsigned i = COUNT, intact = 0; i-- > 0;) {
            intact += !items[i].damaged;
            if (items[i].damaged ? items[i].forget != (i < COUNT - KEPT)
                                 : items[i].forget && intact <= KEPT)
                cr_assert_fail("mask %x, backup %u", mask, i);
        }
    }
}
