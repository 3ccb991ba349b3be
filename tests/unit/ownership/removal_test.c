// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>

#include "lib/base/random.h"
#include "pool/ownership/record.h"
#include "pool/ownership/removal.h"
#include "pool/ownership/table.h"

static constexpr int64_t now_ms = 1'800'000'000'000;
static const struct ppn_node_id node = {{1}};
static struct ownership_table table;

static void free_table(void)
{
    ownership_table_free(&table);
}

TestSuite(removal, .fini = free_table);

static struct ownership_removal_facts removal_of(uint32_t number)
{
    struct ppn_request_id vm = {{(uint8_t)number, (uint8_t)(number >> 8)}};
    return (struct ownership_removal_facts){.key = ownership_removal_key(&vm, &node, 1),
                                            .revision = 100,
                                            .removed = true,
                                            .recent = true,
                                            .now_unix_ms = now_ms + (1000 * (int64_t)number)};
}

static bool signs(const struct ownership_removal_facts *facts)
{
    struct ppn_ownership_record record;
    struct ppn_request_id dropped;
    if (!ownership_removal_due(&table, facts, &record))
        return false;
    cr_assert(ownership_well_formed(&record), "every release accepts it");
    (void)ownership_table_put(&table, &record, &dropped);
    return true;
}

static bool covers(struct ownership_removal_facts facts, uint32_t revision)
{
    return ownership_removal_covers(ownership_table_find(&table, &facts.key), revision);
}

Test(removal, concerns_one_machine_and_one_epoch)
{
    const struct ppn_request_id vm = {{7}}, key = ownership_removal_key(&vm, &node, 1);
    const struct ppn_request_id others[] = {
        vm, ownership_removal_key(&vm, &node, 2),
        ownership_removal_key(&vm, &(struct ppn_node_id){{2}}, 1)};
    for (size_t i = 0; i < sizeof(others) / sizeof(others[0]); i++)
        cr_expect(!ppn_request_id_equal(&key, &others[i]));
}

/* Members see a VM's states late, twice or not at all, and in any order. */
Test(removal, the_latest_state_that_was_seen_decides)
{
    enum { WORLDS = 500, STATES = 9, SIGHTINGS = 12 };
    for (uint64_t seed = 0; seed < WORLDS; seed++) {
        struct ppn_random random;
        struct ownership_removal_facts states[STATES], facts = removal_of(1);
        ppn_random_init(&random, seed);
        facts.revision = 0;
        for (uint32_t i = 0; i < STATES; i++) { /* restored, shutting down, in the trash */
            facts.revision += (uint32_t[]){1, 100, 0}[i % 3];
            facts.removed = i % 3 == 2;
            states[i] = facts;
        }

        uint32_t last = (uint32_t)(ppn_random_u64(&random) % STATES);
        for (uint32_t i = 0; i < SIGHTINGS; i++)
            (void)signs(&states[ppn_random_u64(&random) % (last + 1)]);
        (void)signs(&states[last]);
        cr_assert(!signs(&states[last]));
        cr_assert_eq(covers(facts, 0), states[last].removed, "seed %d", (int)seed);
        cr_assert(!covers(facts, states[last].revision), "the real copy is never affected");
        free_table();
    }
}

Test(removal, throwaways_displace_only_each_other)
{
    struct ownership_removal_facts facts = removal_of(0);
    cr_assert(signs(&facts));
    for (uint32_t i = 1; i <= OWNERSHIP_ENDED_MAX + 10; i++) {
        facts = removal_of(i);
        facts.throwaway = true;
        cr_assert(signs(&facts));
    }
    cr_expect(covers(removal_of(0), 0) && covers(facts, 0) && !covers(removal_of(1), 0));

    facts = removal_of(1);
    facts.recent = false;
    facts.now_unix_ms += 100'000'000;
    cr_expect(!signs(&facts), "a forgotten record is not signed again");
}
