// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>

#include "vm/core/vm_pace.h"

static const struct vm_pace pace = {.rest_factor = 4, .rest_max_ms = 5000, .period_max_ms = 1500};

static struct ppn_instant at(int64_t ms)
{
    return ppn_after((struct ppn_instant){}, ppn_ms(ms));
}

static int64_t rest_ms(struct vm_pacer *pacer, int64_t began_ms, int64_t now_ms)
{
    return ppn_to_ms(vm_pacer_rest(pacer, &pace, at(began_ms), at(now_ms)));
}

Test(pace, a_rest_grows_with_its_turn_until_the_period_is_full)
{
    cr_expect_eq(rest_ms(&(struct vm_pacer){}, 0, 200), 800);
    cr_expect_eq(rest_ms(&(struct vm_pacer){}, 0, 1000), 500);
    cr_expect_eq(rest_ms(&(struct vm_pacer){}, 0, 30000), 0);
}

Test(pace, jobs_share_the_time_of_one)
{
    enum { JOBS = 3, TURN_MS = 100, TURNS = 300 };
    struct vm_pacer pacer = {};
    int64_t begins_ms[JOBS] = {}, now_ms = 0;

    for (int turn = 0; turn < TURNS; turn++) {
        int64_t *began_ms = &begins_ms[turn % JOBS];
        now_ms = *began_ms + TURN_MS;
        *began_ms = now_ms + rest_ms(&pacer, *began_ms, now_ms);
    }
    cr_expect_eq(INT64_C(100) * TURNS * TURN_MS / now_ms, 20);
}

Test(pace, rests_add_up_only_to_their_limit)
{
    struct vm_pacer pacer = {};
    for (int job = 0; job < 100; job++)
        cr_assert_leq(rest_ms(&pacer, 0, 200), pace.rest_max_ms);
}

struct guest {
    struct vm_disk_wait wait;
    struct vm_disk_totals totals;
    struct vm_disk_delays delays;
    int64_t now_ms;
};

/* Lets 200 ms pass, in which these requests end. Returns whether the guest is then busy. */
static bool step(struct guest *guest, uint64_t requests, int64_t each_ms)
{
    guest->now_ms += 200;
    guest->totals.requests += requests;
    guest->totals.operations += requests;
    guest->totals.duration_ns += requests * (uint64_t)ppn_ms(each_ms).ns;
    vm_disk_wait_note(&guest->wait, guest->totals, &guest->delays, at(guest->now_ms));
    return vm_disk_wait_is_busy(&guest->wait, at(guest->now_ms));
}

Test(pace, a_guest_that_keeps_waiting_is_busy_until_it_stops)
{
    struct guest guest = {};
    cr_expect(!step(&guest, 100000, 10), "its earlier requests count");
    cr_expect(!step(&guest, 10, 20));
    for (int i = 0; i < 100; i++)
        cr_assert(step(&guest, 10, 20));

    cr_expect(vm_disk_wait_is_busy(&guest.wait, at(guest.now_ms + 2000)));
    cr_expect(!vm_disk_wait_is_busy(&guest.wait, at(guest.now_ms + 3000)));
}

Test(pace, short_peaks_and_fast_requests_are_not_busy)
{
    struct guest commits = {}, fast = {};
    for (int i = 0; i < 100; i++) {
        cr_assert(!step(&commits, i % 25 == 1 ? 30 : 0, 100));
        cr_assert(!step(&fast, 40, 1));
    }
}

Test(pace, waiting_for_its_own_limit_is_not_busy)
{
    struct guest queued = {.delays.limits.operations_per_s = 10};
    struct guest large = {.delays.limits.bytes_per_s = 1 << 20};
    struct guest far_below = {.delays.limits = {1 << 30, 1000}};

    for (int i = 0; i < 100; i++) {
        cr_assert(!step(&queued, i % 2 ? 1 : 3, 3200));
        /* A small request waits for the large one before it. */
        large.totals.written_bytes += i % 10 == 1 ? 2 << 20 : 0;
        cr_assert(!step(&large, i % 10 <= 1, i % 10 == 0 ? 1800 : 1));
        cr_assert_eq(step(&far_below, 10, 20), i >= 2);
    }
}

Test(pace, only_reads_count_with_a_synchronous_replica)
{
    struct guest guest = {.delays.sync = true};
    for (int i = 0; i < 100; i++)
        cr_assert(!step(&guest, 10, 20));

    guest.totals.reads++;
    guest.totals.read_duration_ns += (uint64_t)ppn_seconds(2).ns;
    cr_expect(step(&guest, 1, 2000));
}

Test(pace, one_long_request_is_busy)
{
    struct guest guest = {};
    cr_expect(!step(&guest, 0, 0));
    cr_expect(step(&guest, 1, 2000));
}

Test(pace, totals_may_start_over_or_be_absurd)
{
    struct guest guest = {};
    cr_expect(!step(&guest, 0, 0));
    guest.totals.duration_ns = UINT64_MAX;
    cr_expect(step(&guest, 0, 0));
    guest.totals = (struct vm_disk_totals){};
    cr_expect(!step(&guest, 1, 1));
}
