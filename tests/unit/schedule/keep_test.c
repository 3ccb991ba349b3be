// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "lib/base/random.h"
#include "services/backup/core/backup_keep.h"

#define DAY_MS   ((int64_t)BACKUP_DAY_S * 1000)
#define START_MS INT64_C(1767236400000) /* 2026-01-01 03:00 UTC */
enum { NIGHTS = 800, WORLDS = 40 };

/* A repository, and all backups that were ever made, by their sequence number. */
struct world {
    struct backup_retention retention;
    struct backup_item items[NIGHTS];
    size_t count, made;
    int64_t true_ms[NIGHTS], shown_ms[NIGHTS];
    long names[NIGHTS][BACKUP_PERIODS]; /* of the true periods, by the calendar of libc */
};

static struct world *new_world(const char *keep)
{
    static struct world world;
    world = (struct world){.retention.every_s = BACKUP_DAY_S};
    cr_assert_eq(backup_keep_parse(keep, &world.retention.keep, NULL), PPN_OK);
    return &world;
}

static void name_periods(time_t seconds, long names[static BACKUP_PERIODS])
{
    struct tm date;
    char week[16];
    gmtime_r(&seconds, &date);
    (void)strftime(week, sizeof(week), "%G%V", &date);
    names[BACKUP_DAYS] = date.tm_year * 400L + date.tm_yday;
    names[BACKUP_HOURS] = names[BACKUP_DAYS] * 24 + date.tm_hour;
    names[BACKUP_WEEKS] = strtol(week, NULL, 10);
    names[BACKUP_MONTHS] = date.tm_year * 12L + date.tm_mon;
    names[BACKUP_YEARS] = date.tm_year;
}

static void back_up(struct world *world, int64_t true_ms, int64_t shown_ms)
{
    name_periods(backup_local_s(world->retention.zone, true_ms), world->names[world->made]);
    world->true_ms[world->made] = true_ms;
    world->shown_ms[world->made] = shown_ms;
    world->items[world->count++] =
        (struct backup_item){.sequence = world->made++, .unix_ms = shown_ms};
    size_t kept = 0, forgotten = backup_retain(&world->retention, world->items, world->count);
    for (size_t i = 0; i < world->count; i++)
        if (!world->items[i].forget)
            world->items[kept++] = world->items[i];
    if (kept + forgotten != world->count || world->items[kept - 1].sequence != world->made - 1)
        cr_assert_fail("the count is wrong, or the newest is gone");
    world->count = kept;
}

static bool has(const struct world *world, size_t sequence)
{
    for (size_t i = 0; i < world->count; i++)
        if (world->items[i].sequence == sequence)
            return true;
    return false;
}

/* Its own date is wrong, or a later backup stands in for it. That backup is dated too early but is
 * still in order, as with a clock that stood still during a holiday. Nothing can distinguish that
 * from a true date. */
static bool excused(const struct world *world, size_t i)
{
    bool replaced = false;
    for (size_t next = i + 1; next <= i + BACKUP_DOUBT_COUNT && next < world->made; next++)
        replaced |= world->shown_ms[next] >= world->shown_ms[i] &&
                    world->shown_ms[next] < world->true_ms[next];
    return replaced || world->shown_ms[i] != world->true_ms[i];
}

/* A second implementation of the rule, which uses the true dates. Returns how many backups it
 * keeps. */
static size_t check_wanted(const struct world *world, uint64_t seed)
{
    struct backup_keep left = world->retention.keep;
    long last[BACKUP_PERIODS] = {0};
    size_t wanted = 0;
    for (size_t i = world->made; i-- > 0;) {
        const long *names = world->names[i];
        bool wants = false;
        for (size_t period = 0; period < BACKUP_PERIODS; period++) {
            if (left.counts[period] == 0 || names[period] == last[period])
                continue;
            last[period] = names[period];
            left.counts[period]--;
            wants = true;
        }
        if (wants && !has(world, i) && !excused(world, i))
            cr_assert_fail("seed %lu: after %zu backups, number %zu is gone", seed, world->made, i);
        wanted += wants;
    }
    return wanted;
}

Test(keep, words)
{
    static const char *const bad[] = {"",    "7",   "d",     "0d",     "1000d",
                                      "7d,", ",7d", "7d,1d", "7dd",    "7d, 4w",
                                      "7s",  "-1d", "7D",    "all,1d", "4294967297d"};
    struct backup_keep keep;
    struct ppn_failure failure;
    char text[BACKUP_KEEP_TEXT];
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
        cr_assert_eq(backup_keep_parse(bad[i], &keep, &failure), PPN_ERROR_INVALID, "%s", bad[i]);
        cr_assert(strstr(failure.text, "7d,4w,12m"));
    }
    cr_assert_eq(backup_keep_parse("999y,12m,999h,4w,7d", &keep, NULL), PPN_OK);
    backup_keep_text(&keep, text);
    cr_assert_str_eq(text, "999h,7d,4w,12m,999y");
    cr_assert_eq(backup_keep_parse("all", &keep, NULL), PPN_OK);
    backup_keep_text(&keep, text);
    cr_assert_str_eq(text, "all");
}

static int32_t pacific(int64_t unix_ms)
{
    (void)unix_ms;
    return -8 * BACKUP_HOUR_S;
}

Test(keep, years_of_nights_keep_exactly_what_the_rule_says)
{
    struct world *world = new_world("7d,4w,12m,3y");
    world->retention.zone = pacific;
    for (int64_t night = 0; night < NIGHTS; night++) {
        back_up(world, START_MS + night * DAY_MS, START_MS + night * DAY_MS);
        cr_assert_eq(check_wanted(world, 0), world->count, "night %ld", night);
    }
}

Test(keep, all_keeps_all)
{
    struct world *world = new_world("all");
    for (int64_t minute = 0; minute < 50; minute++)
        back_up(world, START_MS + minute * 60000, START_MS + minute * 60000);
    cr_assert_eq(world->count, 50);
}

Test(keep, a_pinned_backup_stays)
{
    struct world *world = new_world("1d");
    back_up(world, START_MS, START_MS);
    world->items[0].pinned = true;
    for (int64_t night = 1; night < 20; night++)
        back_up(world, START_MS + night * DAY_MS, START_MS + night * DAY_MS);
    cr_assert(world->count == 3 && has(world, 0));
}

/* Years or weeks ahead, behind, or back at 1970. */
static int64_t wrong_offset_ms(struct ppn_random *random, int64_t true_ms)
{
    int64_t days = 3 + (int64_t)ppn_random_below(random, ppn_random_below(random, 2) ? 60 : 4000);
    uint64_t kind = ppn_random_below(random, 5);
    return kind == 0 ? 1000 - true_ms : kind <= 2 ? days * DAY_MS : -days * DAY_MS;
}

Test(keep, jumps_and_holidays_cost_no_good_backup_and_little_space)
{
    static const char *const rules[] = {"7d,4w,12m", "2d", "3d,6m", "4w"};
    const char *configured = getenv("PPN_WORLDS");
    uint64_t worlds = configured != NULL ? strtoull(configured, NULL, 10) : WORLDS;
    for (uint64_t seed = 1; seed <= worlds; seed++) {
        struct world *world = new_world(rules[seed % 4]);
        struct ppn_random random;
        int64_t true_ms = START_MS, offset_ms = 0;
        uint64_t wrong_nights = 0, right_nights = 0, wrong_total = 0;
        ppn_random_init(&random, seed);
        while (world->made < NIGHTS / 2) {
            true_ms += DAY_MS * (1 + (ppn_random_below(&random, 30) == 0
                                          ? (int64_t)ppn_random_below(&random, 20)
                                          : 0));
            if (wrong_nights == 0 && right_nights > 0 && ppn_random_below(&random, 40) == 0)
                wrong_nights = 1 + ppn_random_below(&random, BACKUP_DOUBT_COUNT);
            if (wrong_nights > 0 && (offset_ms == 0 || ppn_random_below(&random, 3) == 0))
                offset_ms = wrong_offset_ms(&random, true_ms);
            offset_ms = wrong_nights > 0 ? offset_ms : 0;
            right_nights = wrong_nights > 0 ? 0 : right_nights + 1;
            wrong_total += wrong_nights > 0;
            wrong_nights -= wrong_nights > 0;
            back_up(world, true_ms, true_ms + offset_ms);
            size_t wanted = check_wanted(world, seed);
            if (right_nights > 30 && world->count > 2 * wanted + 3 * wrong_total + 60)
                cr_assert_fail("seed %lu keeps %zu for %zu", seed, world->count, wanted);
        }
    }
}

Test(keep, a_wrong_date_inside_a_holiday_pushes_no_week_out)
{
    enum { SUNDAY = 24, WRONG = SUNDAY + 2, BACK = WRONG + 20 };
    for (int64_t shown = WRONG + 3; shown < BACK; shown++) {
        struct world *world = new_world("4w");
        for (int64_t night = 0; night < BACK + 30; night = night == WRONG ? BACK : night + 1) {
            back_up(world, START_MS + night * DAY_MS,
                    START_MS + (night == WRONG ? shown : night) * DAY_MS);
            (void)check_wanted(world, (uint64_t)shown);
        }
    }
}

Test(keep, a_second_step_back_does_not_make_the_first_one_believed)
{
    enum { LAST_OF_JANUARY = 30, FIRST = 45, SECOND = 70 };
    struct world *world = new_world("3d,6m");
    for (int64_t night = 0; night < SECOND + 10; night++) {
        int64_t shown = night == FIRST ? LAST_OF_JANUARY : night == SECOND ? FIRST - 7 : night;
        back_up(world, START_MS + night * DAY_MS, START_MS + shown * DAY_MS);
        cr_assert(night < LAST_OF_JANUARY || has(world, LAST_OF_JANUARY), "night %ld", night);
    }
}

Test(keep, a_pool_that_is_on_once_a_week_keeps_at_most_twice_as_many)
{
    struct world *world = new_world("4w");
    for (int64_t night = 0; night < 700; night += 7)
        back_up(world, START_MS + night * DAY_MS, START_MS + night * DAY_MS);
    cr_assert_eq(world->count, 2 * 4 + BACKUP_DOUBT_COUNT);
}

Test(keep, a_clock_that_stays_ahead_is_believed_after_a_week)
{
    struct world *world = new_world("3d");
    for (int64_t night = 0; night < 5 + BACKUP_DOUBT_COUNT; night++)
        back_up(world, 0, START_MS + (night + (night < 5 ? 0 : 3650)) * DAY_MS);
    cr_assert(has(world, 2) && world->count == 3 + BACKUP_DOUBT_COUNT);
    back_up(world, 0, START_MS + (5 + BACKUP_DOUBT_COUNT + 3650) * DAY_MS);
    cr_assert_eq(world->count, 3);
}

Test(keep, many_backups_in_one_wrong_day_end_no_doubt)
{
    struct world *world = new_world("3d");
    for (int64_t night = 0; night < 3; night++)
        back_up(world, 0, START_MS + night * DAY_MS);
    for (int64_t minute = 0; minute < 30; minute++)
        back_up(world, 0, START_MS + 400 * DAY_MS + minute * 60000);
    cr_assert(has(world, 0));
}

#define HOUR_MS (DAY_MS / 24)

Test(keep, every_backup_stays_for_48_hours_and_no_longer)
{
    struct world *world = new_world("1d");
    for (size_t hour = 0; hour < 200; hour++) {
        back_up(world, 0, START_MS + (int64_t)hour * HOUR_MS);
        cr_assert_eq(world->count, hour < 48 ? hour + 1 : 48);
        cr_assert_eq(world->items[0].sequence, hour + 1 - world->count);
    }
}

Test(keep, a_jump_of_the_clock_ends_nobodys_48_hours)
{
    static const int64_t days[] = {3650, 7000, -400, 1, 0};
    for (size_t first = 0; first < 3; first++) {
        struct world *world = new_world("1d");
        for (int64_t minute = 0; minute < 3; minute++)
            back_up(world, 0, START_MS + minute * 60000);
        for (size_t i = first; i < sizeof(days) / sizeof(days[0]); i++)
            back_up(world, 0, START_MS + days[i] * DAY_MS + HOUR_MS);
        cr_assert(has(world, 0) && has(world, 1) && has(world, 2));
    }
}

Test(keep, backups_by_hand_push_out_none_of_the_schedule)
{
    struct world *world = new_world("7d");
    world->retention.every_s = BACKUP_WEEK_S;
    for (int64_t day = 0; day < 55; day += day < 42 ? 7 : 1)
        back_up(world, 0, START_MS + day * DAY_MS);
    for (size_t week = 1; week < 6; week++)
        cr_assert(has(world, week), "week %zu", week);
    cr_assert_not(has(world, 0));
}

/* An hour ahead from the 88th day of 2026 to its 298th. */
static int32_t with_summer(int64_t unix_ms)
{
    int64_t day = (unix_ms - START_MS) / DAY_MS;
    return day >= 87 && day < 297 ? BACKUP_HOUR_S : 0;
}

Test(keep, daylight_saving_moves_no_backup_into_another_month)
{
    struct world *world = new_world("2d,12m");
    world->retention.zone = with_summer;
    for (int64_t night = 0; night < 365; night++) {
        int64_t utc_ms = START_MS + night * DAY_MS + 41 * HOUR_MS / 2; /* 23:30 */
        utc_ms -= with_summer(utc_ms) * INT64_C(1000);
        back_up(world, utc_ms, utc_ms);
        (void)check_wanted(world, 0);
    }
}

/* Twenty hours further west, from two hours after the backup of the tenth night. */
static int32_t moves_west(int64_t unix_ms)
{
    return unix_ms < START_MS + 9 * DAY_MS + DAY_MS / 12 ? 0 : -20 * BACKUP_HOUR_S;
}

Test(keep, a_day_that_begins_twice_counts_once)
{
    struct world *world = new_world("7d");
    world->retention.zone = moves_west;
    for (int64_t night = 0; night < 10; night++)
        back_up(world, START_MS + night * DAY_MS, START_MS + night * DAY_MS);
    int64_t by_hand_ms = START_MS + 9 * DAY_MS + DAY_MS / 8;
    back_up(world, by_hand_ms, by_hand_ms);
    back_up(world, by_hand_ms + DAY_MS, by_hand_ms + DAY_MS);
    for (size_t night = 3; night < 8; night++) /* the two days after these have later backups */
        cr_expect(has(world, night), "night %zu", night);
}
