// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>

#include "services/app/core/update_plan.h"

/* Plays every update: each step ends in each possible way, is cancelled, or is interrupted before
 * or after its work. Users write whenever the ports are open, and a replica is updated whenever
 * that is allowed. */

enum { CUTS_MAX = 3, STEPS_MAX = 32 };
enum app { OLD, HALF, UNVERIFIED, NEW };

struct disk {
    enum app app;
    unsigned writes;
};

struct world {
    struct update_state stored;
    bool resumed, cancelled, was_closed, reopened, has_snapshot, revert_failed, frozen;
    unsigned cuts, steps;
    unsigned acknowledged, cached; /* cached writes are not on the disk yet */
    struct disk disk, snapshot, replica;
};

static unsigned ends[PPN_UPDATE_FAILED + 1];

static void others_work(struct world *world)
{
    bool closed = update_closes_ports(world->stored.step);
    cr_assert(!(closed && world->reopened), "the ports close a second time");
    world->reopened |= world->was_closed && !closed;
    world->was_closed |= closed;
    if (!closed) {
        world->acknowledged++;
        world->cached++;
    }
    bool intact = world->disk.app == OLD || world->disk.app == NEW || world->revert_failed;
    cr_assert(intact || closed, "people reach a half updated app");
    if (update_pauses_increments(world->stored.step))
        cr_assert_eq(world->replica.writes, world->acknowledged, "a takeover loses a write");
    else
        world->replica = world->disk;
    cr_assert(intact || world->replica.app == OLD, "a replica is half updated");
}

static void do_work(struct world *world, enum update_event event)
{
    enum update_step step = world->stored.step;
    bool ok = event == UPDATE_OK;
    if (step == UPDATE_SNAPSHOT)
        world->frozen = false;
    if (step == UPDATE_CLOSE && ok) {
        world->disk.writes += world->cached;
        world->cached = 0;
    } else if (step == UPDATE_SNAPSHOT && ok && !world->has_snapshot) {
        world->snapshot = world->disk;
        world->has_snapshot = true;
    } else if (step == UPDATE_INSTALL) {
        cr_assert(world->has_snapshot && world->disk.app == OLD);
        world->disk.app = ok || event == UPDATE_NEEDS_REBOOT ? UNVERIFIED : HALF;
    } else if (step == UPDATE_VERIFY && ok) {
        cr_assert_neq(world->disk.app, HALF);
        world->disk.app = NEW;
    } else if (step == UPDATE_REVERT) {
        cr_assert(world->has_snapshot && !world->reopened);
        world->revert_failed = !ok;
        if (ok) {
            world->disk = world->snapshot;
            world->cached = 0;
        }
    }
}

static void evaluate_end(const struct world *world)
{
    enum ppn_update_result result = world->stored.result;
    cr_assert_not(update_closes_ports(world->stored.step));
    cr_assert_neq(result, PPN_UPDATE_NONE);
    cr_assert_not(world->frozen, "the guest stays frozen");
    cr_assert_not(world->cancelled && result == PPN_UPDATE_DONE, "a cancellation is ignored");
    if (result == PPN_UPDATE_DONE)
        cr_assert(world->disk.app == NEW || !world->was_closed);
    else
        cr_assert(world->disk.app == OLD || (world->revert_failed && result == PPN_UPDATE_FAILED));
    ends[result]++;
}

// NOLINTNEXTLINE(misc-no-recursion): STEPS_MAX bounds it
static void play(struct world world)
{
    enum update_step step = world.stored.step;
    cr_assert_lt(world.steps++, STEPS_MAX, "it does not end");
    others_work(&world);
    cr_assert_eq(world.disk.writes + world.cached, world.acknowledged, "a write is lost");
    if (step == UPDATE_OPEN) {
        evaluate_end(&world);
        return;
    }
    bool gives_up = update_gives_up(step, world.resumed, world.cancelled);
    for (enum update_event event = UPDATE_OK; event <= UPDATE_NEEDS_REBOOT; event++) {
        struct world next = world;
        if (gives_up && event != UPDATE_FAILED)
            continue;
        if (!gives_up)
            do_work(&next, event);
        others_work(&next);
        struct world cut = next;
        cut.resumed = true;
        cut.frozen |= step == UPDATE_SNAPSHOT;
        if (cut.cuts++ < CUTS_MAX)
            play(cut);
        next.stored = update_next(step, event);
        play(next);
    }
    if (!world.cancelled) {
        world.cancelled = true;
        play(world);
    }
}

Test(update, no_failure_loses_a_write_or_leaves_the_ports_closed)
{
    play((struct world){.stored.step = UPDATE_CHECK});
    cr_expect(ends[PPN_UPDATE_DONE] && ends[PPN_UPDATE_REVERTED] && ends[PPN_UPDATE_FAILED]);
}

Test(update, a_power_cut_after_the_installation_costs_no_update)
{
    struct update_state state = update_next(UPDATE_INSTALL, UPDATE_NEEDS_REBOOT);
    cr_expect_eq(state.step, UPDATE_REBOOT);
    while (state.step != UPDATE_OPEN) {
        cr_expect_not(update_gives_up(state.step, true, false));
        state = update_next(state.step, UPDATE_OK);
    }
    cr_expect_eq(state.result, PPN_UPDATE_DONE);
}

static int32_t two_hours_east(int64_t unix_ms)
{
    (void)unix_ms;
    return 2 * BACKUP_HOUR_S;
}

/* Checks the schedule each minute for a week, and returns the number of updates. */
static unsigned updates_in_a_week(uint32_t backups_at_s, uint32_t on_from_s, uint32_t expected_s)
{
    const int64_t midnight_s = INT64_C(20000) * BACKUP_DAY_S - two_hours_east(0);
    struct backup_plan backups = {.every_s = BACKUP_HOUR_S, .at_s = backups_at_s};
    int64_t last_ms = (midnight_s - UPDATE_MIN_INTERVAL_S) * 1000;
    unsigned count = 0;
    for (uint32_t second = 0; second < BACKUP_WEEK_S; second += 60) {
        struct backup_clock now = {(midnight_s + second) * 1000, two_hours_east};
        if (second % BACKUP_DAY_S < on_from_s || !update_due(&backups, now, last_ms))
            continue;
        cr_expect_eq(second % BACKUP_DAY_S, expected_s);
        last_ms = now.unix_ms;
        count++;
    }
    return count;
}

Test(update, it_is_due_once_a_night_and_never_by_day)
{
    const uint32_t hour = BACKUP_HOUR_S;
    cr_expect_eq(updates_in_a_week(3 * hour, 0, 4 * hour), 7);
    cr_expect_eq(updates_in_a_week(3 * hour, 5 * hour, 5 * hour), 7);
    cr_expect_eq(updates_in_a_week(3 * hour, 6 * hour, 0), 0);
    cr_expect_eq(updates_in_a_week(23 * hour + 1800, 0, 1800), 7);
}

#define CHANGE_MS (INT64_C(20000) * BACKUP_DAY_S * 1000)
static int32_t offset_after_s;

static int32_t changes_zone(int64_t unix_ms)
{
    return unix_ms < CHANGE_MS ? 0 : offset_after_s;
}

Test(update, a_change_of_the_zone_brings_none_by_day_and_no_date_has_two)
{
    const struct backup_plan backups = backup_plan_default();
    for (offset_after_s = -12 * 3600; offset_after_s <= 14 * 3600; offset_after_s += 1800) {
        int64_t last_ms = 0, last_day = 0, count = 0;
        for (int64_t minute = -3 * INT64_C(1440); minute < 3 * INT64_C(1440); minute += 10) {
            struct backup_clock now = {CHANGE_MS + minute * 60000, changes_zone};
            int64_t local_s = backup_local_s(now.zone, now.unix_ms), hour = local_s / 3600 % 24;
            if (!update_due(&backups, now, last_ms))
                continue;
            if (hour < 4 || hour > 6 || local_s / BACKUP_DAY_S <= last_day)
                cr_assert_fail("offset %d, minute %ld", offset_after_s, minute);
            last_ms = now.unix_ms;
            last_day = local_s / BACKUP_DAY_S;
            count++;
        }
        cr_assert_geq(count, 5);
    }
}

Test(update, a_vm_that_was_just_made_or_updated_is_left_alone)
{
    const int64_t hour_ms = BACKUP_HOUR_S * INT64_C(1000);
    const int64_t four_ms = INT64_C(20000) * 24 * hour_ms + 2 * hour_ms;
    struct backup_plan backups = {.every_s = BACKUP_DAY_S, .at_s = 3 * BACKUP_HOUR_S};
    struct backup_clock now = {four_ms, two_hours_east};
    cr_expect_not(update_due(&backups, now, four_ms - 60000));
    cr_expect_not(update_due(&backups, now, four_ms - 3 * hour_ms + 1));
    cr_expect(update_due(&backups, now, four_ms - 3 * hour_ms));
    cr_expect(update_due(&backups, now, 0));
}
