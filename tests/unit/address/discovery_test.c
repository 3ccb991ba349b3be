// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <string.h>

#include "lib/base/random.h"
#include "lib/model/endpoint.h"
#include "services/address/core/discovery.h"

#define AT(n) ((struct ppn_endpoint){{[10] = 0xff, 0xff, 192, 168, 178, (n)}, 51820})

static const struct wire_path_key pair = {{1}}, other_pair = {{2}};
static const struct ppn_node_id attic = {{1}}, desk = {{2}};
static struct discovery discovery;
static struct discovery_sources sources = {.count = 1, .addresses = {{1}}};
static struct ppn_instant now;
static struct ppn_random dice;

static struct ppn_slice make_beacon(uint8_t bytes[static BEACON_SIZE], uint32_t slot)
{
    for (size_t i = 0; i < BEACON_SIZE; i++)
        bytes[i] = (uint8_t)ppn_random_u64(&dice);
    beacon_init(bytes);
    beacon_put(bytes, slot, &(struct beacon_claim){&pair, attic, AT(7)});
    return ppn_slice(bytes, BEACON_SIZE);
}

static void seed(void)
{
    ppn_random_init(&dice, 92);
}

Test(beacon, matches_only_its_pair_its_sender_and_its_source, .init = seed)
{
    uint8_t bytes[BEACON_SIZE];
    struct ppn_endpoint other_port = AT(7);
    other_port.port++;

    for (uint32_t slot = 0; slot < BEACON_SLOTS; slot++) {
        struct ppn_slice beacon = make_beacon(bytes, slot);
        cr_expect(beacon_has(beacon, &(struct beacon_claim){&pair, attic, AT(7)}));
        cr_expect_not(beacon_has(beacon, &(struct beacon_claim){&other_pair, attic, AT(7)}));
        cr_expect_not(beacon_has(beacon, &(struct beacon_claim){&pair, desk, AT(7)}));
        cr_expect_not(beacon_has(beacon, &(struct beacon_claim){&pair, attic, AT(8)}));
        cr_expect_not(beacon_has(beacon, &(struct beacon_claim){&pair, attic, other_port}));
    }
}

Test(beacon, a_damaged_or_resized_one_does_not_match, .init = seed)
{
    const struct beacon_claim claim = {&pair, attic, AT(7)};
    uint8_t bytes[BEACON_SIZE + 1] = {0};
    struct ppn_slice beacon = make_beacon(bytes, 0);

    for (size_t size = 0; size <= sizeof(bytes); size++)
        cr_assert_eq(beacon_has(ppn_slice(bytes, size), &claim), size == BEACON_SIZE);
    for (size_t bit = 0; bit / 8 < BEACON_HEADER_SIZE + BEACON_NONCE_SIZE + BEACON_CODE_SIZE;
         bit++) {
        bytes[bit / 8] ^= (uint8_t)(1U << bit % 8);
        cr_assert_not(beacon_has(beacon, &claim), "bit %zu", bit);
        bytes[bit / 8] ^= (uint8_t)(1U << bit % 8);
    }
}

Test(beacon, two_from_one_machine_share_only_the_header, .init = seed)
{
    uint8_t first[BEACON_SIZE], second[BEACON_SIZE];
    (void)make_beacon(first, 0);
    (void)make_beacon(second, 0);
    for (size_t i = BEACON_HEADER_SIZE; i + 4 <= BEACON_SIZE; i++)
        cr_assert_null(memmem(second, BEACON_SIZE, first + i, 4), "offset %zu", i);
}

Test(beacon, is_not_taken_for_a_path_packet, .init = seed)
{
    uint8_t bytes[BEACON_SIZE];
    uint64_t sender, recipient;
    cr_expect_not(wire_path_peek(make_beacon(bytes, 0), &sender, &recipient));
}

static struct discovery_round step(uint32_t missing)
{
    now = ppn_after(now, ppn_seconds(1));
    return discovery_step(&discovery, now, missing, &sources);
}

static int seconds_to_round(uint32_t missing)
{
    for (int seconds = 1; seconds < 100; seconds++) {
        if (step(missing).count > 0)
            return seconds;
    }
    return -1;
}

Test(discovery, is_silent_unless_a_member_is_missing)
{
    cr_expect_eq(seconds_to_round(0), -1);
    cr_expect_eq(seconds_to_round(1), 1);
    sources.addresses[0][0]++;
    cr_expect_eq(seconds_to_round(0), -1);
}

Test(discovery, slows_down_and_starts_over_after_a_change)
{
    static const int pauses[] = {1, 2, 4, 8, 16, 20, 20};
    for (size_t i = 0; i < sizeof(pauses) / sizeof(*pauses); i++)
        cr_expect_eq(seconds_to_round(2), pauses[i]);
    cr_expect_eq(seconds_to_round(1), DISCOVERY_PAUSE_MAX_S);
    cr_expect_eq(seconds_to_round(2), DISCOVERY_PAUSE_MIN_S);

    for (int i = 0; i < 4; i++)
        (void)seconds_to_round(2);
    sources.addresses[0][0]++;
    cr_expect_eq(seconds_to_round(2), DISCOVERY_PAUSE_MIN_S);
    cr_expect_eq(seconds_to_round(2), DISCOVERY_PAUSE_MIN_S);
}

Test(discovery, no_sequence_of_changes_exceeds_the_rate, .init = seed)
{
    struct ppn_instant earliest = now;
    uint32_t rounds = 0;
    for (int i = 0; i < 5000; i++) {
        uint32_t missing = (uint32_t)(ppn_random_u64(&dice) % 3);
        sources.addresses[0][0] = ppn_random_u64(&dice) % 2;
        now = ppn_after(now, ppn_ms((int64_t)(ppn_random_u64(&dice) % 500)));
        if (discovery_step(&discovery, now, missing, &sources).count == 0)
            continue;

        cr_assert(missing > 0 && ppn_due(earliest, now));
        earliest = ppn_after(now, ppn_seconds(DISCOVERY_PAUSE_MIN_S));
        rounds++;
    }
    cr_expect_gt(rounds, 100);
}

Test(discovery, members_that_do_not_fit_get_the_next_round)
{
    enum { MISSING = 2 * BEACON_SLOTS + 3 };
    uint64_t addressed = 0;
    for (int seconds = 0; seconds < 7; seconds++) {
        struct discovery_round round = step(MISSING);
        cr_assert_leq(round.count, BEACON_SLOTS);
        for (uint32_t slot = 0; slot < round.count; slot++)
            addressed |= 1ULL << (round.first + slot) % MISSING;
    }
    cr_expect_eq(addressed, (1ULL << MISSING) - 1);
}

Test(discovery, only_the_members_answer_to_a_fresh_ping_is_a_clue)
{
    cr_assert(discovery_probe(&discovery, now, &attic, &AT(7), 70));
    cr_assert(discovery_probe(&discovery, now, &attic, &AT(8), 80));
    cr_expect_eq(discovery_answered(&discovery, now, &attic, 71).port, 0);
    cr_expect_eq(discovery_answered(&discovery, now, &desk, 70).port, 0);

    struct ppn_endpoint found = discovery_answered(&discovery, now, &attic, 70);
    cr_expect(ppn_endpoint_equal(&found, &AT(7)));
    cr_expect_eq(discovery_answered(&discovery, now, &attic, 70).port, 0);

    now = ppn_after(now, ppn_seconds(DISCOVERY_PROBE_S));
    cr_expect_eq(discovery_answered(&discovery, now, &attic, 80).port, 0);
}

Test(discovery, replays_cause_few_pings_and_displace_no_probe)
{
    cr_assert(discovery_probe(&discovery, now, &attic, &AT(7), 70));
    cr_expect_not(discovery_probe(&discovery, now, &attic, &AT(7), 71));

    uint32_t pings = 1;
    for (uint8_t host = 10; host < 200; host++)
        pings += discovery_probe(&discovery, now, &attic, &AT(host), 1000U + host);
    cr_expect_eq(pings, DISCOVERY_PROBES_MAX);
    cr_expect_neq(discovery_answered(&discovery, now, &attic, 70).port, 0);

    now = ppn_after(now, ppn_seconds(DISCOVERY_PROBE_S));
    cr_expect(discovery_probe(&discovery, now, &attic, &AT(7), 72));
}

Test(discovery, a_flood_is_checked_at_a_fixed_rate)
{
    uint32_t checks = 0;
    for (int ms = 0; ms < 3000; ms++) {
        checks += discovery_may_check(&discovery, now);
        now = ppn_after(now, ppn_ms(1));
    }
    cr_expect_eq(checks, 3 * DISCOVERY_CHECKS_MAX);
}
