// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>

#include "lib/base/random.h"
#include "vm/scrub/core/scrub_rules.h"
#include "vm/scrub/core/scrub_schedule.h"

#define DAY_MS (INT64_C(1000) * 24 * 3600)

static uint32_t digit(uint32_t *number, uint32_t base)
{
    uint32_t value = *number % base;
    *number /= base;
    return value;
}

/* Returns false once the number is beyond the last combination. The entry's checksum is zero. */
static bool combination(uint32_t number, struct scrub_facts *facts)
{
    bool *const flags[] = {&facts->dirty,           &facts->readable,        &facts->replica_intact,
                           &facts->replica_current, &facts->replica_trusted, &facts->accept};

    *facts = (struct scrub_facts){.recorded = digit(&number, SCRUB_STATES)};
    facts->entry.knowledge = digit(&number, SCRUB_CURRENT + 1);
    facts->replica = digit(&number, SCRUB_REPLICA_READ + 1);
    facts->disk.bytes[0] = (uint8_t)digit(&number, 2);
    facts->fetched.bytes[0] = (uint8_t)digit(&number, 3);
    for (size_t i = 0; i < sizeof(flags) / sizeof(flags[0]); i++)
        *flags[i] = digit(&number, 2);
    return number == 0;
}

Test(rules, the_invariants_hold_for_all_facts)
{
    struct scrub_facts f;

    for (uint32_t n = 0; combination(n, &f); n++) {
        struct scrub_verdict verdict = scrub_evaluate(&f);
        bool current = f.entry.knowledge == SCRUB_CURRENT, read = f.replica == SCRUB_REPLICA_READ;
        bool genuine = read && f.entry.knowledge != SCRUB_ABSENT && f.fetched.bytes[0] == 0;
        bool bad = !f.dirty && (!f.readable || (current && f.disk.bytes[0] != 0));

        bool holds = (verdict.action == SCRUB_REPAIR) == (bad && current && genuine);
        holds &= !f.dirty || verdict.action == SCRUB_LEAVE;
        holds &= f.accept || verdict.action < SCRUB_ACCEPT_OLDER;
        holds &= verdict.action != SCRUB_ACCEPT_OLDER || genuine || (read && f.replica_trusted);
        holds &= verdict.action != SCRUB_ADOPT ||
                 (f.readable && read && scrub_sum_equal(&f.disk, &f.fetched));
        holds &= !bad || verdict.action != SCRUB_LEAVE || verdict.state >= SCRUB_DAMAGED;
        if (!holds)
            cr_assert_fail("combination %u", n);
    }
}

Test(rules, only_a_current_and_intact_replica_raises_doubt)
{
    struct scrub_facts facts = {.entry.knowledge = SCRUB_CURRENT,
                                .readable = true,
                                .replica = SCRUB_REPLICA_READ,
                                .fetched = {{1}}};

    for (uint32_t i = 0; i < 4; i++) {
        facts.replica_current = i & 1;
        facts.replica_intact = i & 2;
        cr_expect_eq(scrub_evaluate(&facts).state, i == 3 ? SCRUB_UNDECIDED : SCRUB_HEALTHY);
    }
    cr_expect(!scrub_may_send(SCRUB_MATCHES, SCRUB_UNDECIDED, SCRUB_STREAM_RESYNC));
    cr_expect(scrub_may_send(SCRUB_MATCHES, SCRUB_UNDECIDED, SCRUB_STREAM_COPY));
}

Test(rules, a_crash_hides_no_recorded_damage_and_invents_none)
{
    struct scrub_entry entry = {.knowledge = SCRUB_UNTRACKED};
    struct scrub_sum other = {{1}};

    cr_expect_eq(scrub_check(&entry, &other, SCRUB_DAMAGED), SCRUB_MISMATCH);
    cr_expect_eq(scrub_check(&entry, &entry.sum, SCRUB_DAMAGED), SCRUB_NEW);
    cr_expect_eq(scrub_check(&entry, &other, SCRUB_SUSPECT), SCRUB_NEW);
    cr_expect_eq(scrub_check(&entry, &other, SCRUB_HEALTHY), SCRUB_NEW);
}

Test(ranges, behave_like_an_array_of_states)
{
    enum { BLOCKS = 100 };
    enum scrub_state model[BLOCKS] = {0};
    struct scrub_ranges ranges = {0};
    struct ppn_random random;
    ppn_random_init(&random, 1);

    for (uint32_t step = 0; step < 2000; step++) {
        uint32_t first = (uint32_t)ppn_random_below(&random, BLOCKS - 9);
        uint32_t end = first + (uint32_t)ppn_random_below(&random, 10);
        enum scrub_state state = (enum scrub_state)ppn_random_below(&random, SCRUB_STATES);
        if (state == SCRUB_SUSPECT)
            scrub_ranges_suspect(&ranges, first, end);
        else
            scrub_ranges_set(&ranges, (struct scrub_range){first, end, state});

        for (uint32_t block = 0; block < BLOCKS; block++) {
            if (block >= first && block < end &&
                (state != SCRUB_SUSPECT || model[block] == SCRUB_HEALTHY))
                model[block] = state;
            if (scrub_ranges_state(&ranges, block) != model[block])
                cr_assert_fail("step %u, block %u", step, block);
        }
    }
}

Test(ranges, too_many_are_noted)
{
    struct scrub_ranges ranges = {0};
    char text[SCRUB_RANGES_TEXT];

    for (uint32_t i = 0; i <= SCRUB_RANGES_MAX; i++)
        scrub_ranges_set(&ranges, (struct scrub_range){2 * i, (2 * i) + 1, SCRUB_LOST});
    scrub_ranges_text(&ranges, text);
    cr_expect(ranges.incomplete);
    cr_expect_str_eq(text, "bytes 0-65535, 131072-196607 and 510 more ranges");
}

Test(schedule, monthly_and_gently)
{
    cr_expect(!scrub_is_due(&(struct scrub_times){127 * DAY_MS, 100 * DAY_MS, DAY_MS, false}));
    cr_expect(scrub_is_due(&(struct scrub_times){128 * DAY_MS, 100 * DAY_MS, DAY_MS, false}));
    cr_expect(scrub_is_due(&(struct scrub_times){101 * DAY_MS, 100 * DAY_MS, DAY_MS, true}));
    cr_expect(scrub_is_due(&(struct scrub_times){50 * DAY_MS, 100 * DAY_MS, DAY_MS, false}));
    cr_expect(!scrub_is_due(&(struct scrub_times){128 * DAY_MS, 0, 1000, true}));

    cr_expect(!scrub_guests_are_busy(SCRUB_SLICE_MS, 4096));
    cr_expect(scrub_guests_are_busy(SCRUB_SLICE_MS, 1 << 20));
}
