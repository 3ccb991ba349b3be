// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>

#include "vm/replica/core/replica_sync.h"

static struct replica_sync core;
static struct replica_sync_facts facts;
static int64_t now_ms;

static enum replica_sync_fit fit(uint32_t round_trip_us, uint32_t flush_us, uint64_t bytes_per_s,
                                 uint32_t timeout_ms)
{
    return replica_sync_fit(&(struct write_log_cost){round_trip_us, flush_us, bytes_per_s},
                            timeout_ms);
}

Test(sync_fit, names_the_first_limit_that_a_pair_exceeds)
{
    cr_assert_eq(fit(10000, 60000, 7000000, WRITE_LOG_TIMEOUT_MS), REPLICA_SYNC_FIT);
    cr_assert_eq(fit(10001, 60001, 6900000, WRITE_LOG_TIMEOUT_MS), REPLICA_SYNC_TOO_FAR);
    cr_assert_eq(fit(10000, 60001, 6900000, WRITE_LOG_TIMEOUT_MS), REPLICA_SYNC_SLOW_DISK);
    cr_assert_eq(fit(10000, 60000, 6900000, WRITE_LOG_TIMEOUT_MS), REPLICA_SYNC_SLOW_LINK);
}

Test(sync_fit, the_limits_follow_the_timeout)
{
    cr_assert_eq(fit(5000, 20000, 20000000, 500), REPLICA_SYNC_TOO_FAR);
    cr_assert_eq(fit(5000000, 30000000, 14000, 600000), REPLICA_SYNC_FIT);
}

static struct replica_sync_updates step(void)
{
    return replica_sync_step(&core, &facts, now_ms);
}

/* Makes the round that comes before a probe, and returns the seconds until that probe. */
static int64_t pause_s(void)
{
    int64_t began_ms = now_ms;
    (void)step();
    for (; !step().update_now; now_ms += 1000)
        cr_assert_lt(now_ms - began_ms, INT32_MAX);
    cr_assert(replica_sync_taking(&core, &facts));
    replica_sync_taken(&core, &(struct replica_point){{1}});
    cr_assert(step().offer);
    replica_sync_confirmed(&core);
    cr_assert(step().probe);
    return (now_ms - began_ms) / 1000;
}

static void run_log(int64_t seconds, enum write_log_end end)
{
    facts.log_sender = (struct write_log_status){.log = facts.log_sender.log + 1, .end = end};
    replica_sync_probed(&core, facts.log_sender.log, now_ms);
    cr_assert(step().begins);
    now_ms += seconds * 1000;
    cr_assert(step().broke && core.failed && core.end == end);
}

static void begin_probing(void)
{
    facts = (struct replica_sync_facts){
        .wanted = true, .target = {{1}}, .attached = true, .resting = true};
    replica_sync_init(&core, WRITE_LOG_TIMEOUT_MS, now_ms);
    cr_assert_eq(pause_s(), 0);
}

TestSuite(sync_pause, .init = begin_probing);

Test(sync_pause, doubles_with_each_failed_probe_up_to_half_an_hour)
{
    for (int i = 0; i < 80; i++) {
        replica_sync_probed(&core, 0, now_ms);
        cr_assert_eq(pause_s(), i < 9 ? 5 << i : 1800);
    }
}

Test(sync_pause, doubles_twice_after_a_stall_until_a_log_is_steady)
{
    static const struct {
        int lasts_s;
        enum write_log_end end;
        int pause_s;
    } logs[] = {{1, WRITE_LOG_CLOSED, 5},
                {1, WRITE_LOG_SILENT, 10},
                {1, WRITE_LOG_SLOW, 40},
                {1799, WRITE_LOG_NO_SPACE, 160},
                {1800, WRITE_LOG_SILENT, 5}};
    for (size_t i = 0; i < sizeof(logs) / sizeof(*logs); i++) {
        run_log(logs[i].lasts_s, logs[i].end);
        cr_assert_eq(pause_s(), logs[i].pause_s);
    }
}

Test(sync_pause, ends_when_a_person_asks_only_if_the_pair_is_fit)
{
    run_log(1, WRITE_LOG_CLOSED);
    replica_sync_probed(&core, 0, now_ms);
    cr_assert_eq(pause_s(), 5);
    run_log(1, WRITE_LOG_CLOSED);
    replica_sync_probed(&core, 7, now_ms);
    cr_assert_eq(pause_s(), 0);
    cr_assert_not(step().begins); /* that probe's tunnel is closed */
}

Test(sync_pause, ends_with_another_target_or_when_sync_is_switched_off)
{
    run_log(1, WRITE_LOG_SILENT);
    facts.target.bytes[0]++;
    cr_assert(pause_s() == 0 && !core.failed);
    run_log(1, WRITE_LOG_SILENT);
    facts.wanted = false;
    (void)step();
    facts.wanted = true;
    cr_assert(pause_s() == 0 && !core.failed);
}

TestSuite(sync_points, .init = begin_probing);

static bool needs_new_point(uint8_t base)
{
    cr_assert(replica_sync_taking(&core, &facts));
    return replica_sync_needs_new_point(&core, &(struct replica_point){{base}});
}

Test(sync_points, a_point_with_a_checkpoint_is_replaced_once_its_log_has_ended)
{
    facts.log_sender = (struct write_log_status){.log = 1, .live = true};
    replica_sync_probed(&core, 1, now_ms);
    cr_assert(step().begins);
    cr_assert_not(needs_new_point(1));
    replica_sync_taken(&core, &(struct replica_point){{2}});
    cr_assert_not(needs_new_point(2), "a live log gets another checkpoint instead");

    facts.log_sender.live = false;
    cr_assert(step().broke);
    cr_assert(needs_new_point(2));
    cr_assert(needs_new_point(2), "also if that round was lost");
    cr_assert_not(needs_new_point(3));
}

Test(sync_points, a_new_daemon_replaces_the_first_point)
{
    cr_assert(replica_sync_may_be_logged(&core, &(struct replica_point){{1}}));
    cr_assert(needs_new_point(1));
    cr_assert_not(needs_new_point(2));
}

Test(sync_points, a_new_replica_needs_no_second_point)
{
    cr_assert_not(needs_new_point(0));
    cr_assert_not(needs_new_point(1));
}
