// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>

#include "lib/base/random.h"
#include "services/backup/core/backup_forgery.h"

#define HOUR_MS  ((int64_t)BACKUP_HOUR_S * 1000)
#define DAY_MS   (24 * HOUR_MS)
#define START_MS INT64_C(1767236400000) /* 2026-01-01 03:00 UTC */
#define NOW_MS   (START_MS + (NIGHTS - 1) * DAY_MS + 9 * HOUR_MS)

enum { NIGHTS = 400, FORGED_MAX = 500, WORLDS = 200 };

static const struct backup_retention rule = {.keep = {{0, 7, 4, 12, 0}}, .every_s = BACKUP_DAY_S};
static struct backup_item items[NIGHTS + FORGED_MAX];
static uint32_t count;

static void add(struct backup_item item)
{
    item.index = count;
    items[count++] = item;
}

static void make_nightly_backups(void)
{
    for (count = 0; count < NIGHTS;)
        add((struct backup_item){.sequence = count + 1,
                                 .unix_ms = START_MS + count * DAY_MS,
                                 .uploaded_ms = START_MS + count * DAY_MS + HOUR_MS});
}

/* Counts the real backups that are forgotten now, but would be kept without any forgery. */
static uint32_t count_victims(void)
{
    bool forgotten[NIGHTS + FORGED_MAX] = {false};
    uint32_t victims = 0;

    for (uint32_t i = 0; i < count; i++)
        forgotten[items[i].index] = items[i].forget;
    make_nightly_backups();
    (void)backup_retain(&rule, items, count);
    for (uint32_t i = 0; i < count; i++)
        victims += !items[i].forget && forgotten[items[i].index];
    return victims;
}

static uint32_t count_marked(enum backup_forgery forgery)
{
    uint32_t marked = 0;

    for (uint32_t i = 0; i < count; i++)
        marked += items[i].forgery == forgery;
    return marked;
}

Test(forgery, real_backups_expire_as_usual)
{
    make_nightly_backups();
    size_t usual = backup_retain(&rule, items, count);

    make_nightly_backups();
    cr_assert_eq(backup_retain_guarded(&rule, NOW_MS, items, count), usual);
    cr_assert_gt(usual, NIGHTS / 2);
    cr_assert_eq(count_marked(BACKUP_FORGERY_NONE), NIGHTS);
    cr_assert_eq(count_victims(), 0);
}

static void forge_a_future_year(void)
{
    make_nightly_backups();
    for (int day = 1; day <= NIGHTS; day++)
        add((struct backup_item){
            .sequence = count + 1, .unix_ms = NOW_MS + day * DAY_MS, .uploaded_ms = NOW_MS});
}

Test(forgery, a_forged_year_displaces_real_backups_only_without_the_guard)
{
    forge_a_future_year();
    (void)backup_retain(&rule, items, count);
    cr_assert_gt(count_victims(), 15);

    forge_a_future_year();
    (void)backup_retain_guarded(&rule, NOW_MS, items, count);
    cr_assert_eq(count_marked(BACKUP_FORGERY_DATE), NIGHTS);
    cr_assert_eq(count_victims(), 0);
}

Test(forgery, a_flood_with_true_dates_is_found)
{
    make_nightly_backups();
    for (int i = 0; i <= BACKUP_FLOOD_COUNT; i++)
        add((struct backup_item){.sequence = count + 1, .unix_ms = NOW_MS, .uploaded_ms = NOW_MS});

    cr_assert_gt(backup_retain_guarded(&rule, NOW_MS, items, count), NIGHTS / 2);
    cr_assert_eq(count_marked(BACKUP_FORGERY_FLOOD), BACKUP_FLOOD_COUNT + 1);
    cr_assert_eq(count_victims(), 0);
}

Test(forgery, a_copied_bucket_loses_nothing)
{
    make_nightly_backups();
    for (uint32_t i = 0; i < count; i++)
        items[i].uploaded_ms = NOW_MS;

    cr_assert_eq(backup_retain_guarded(&rule, NOW_MS, items, count), 0);
}

/* The forger keeps to the sequence, and adds the last backups of each day. */
Test(forgery, a_week_of_true_dates_displaces_nothing)
{
    enum { DAYS = 7, DAILY = 3 };
    make_nightly_backups();

    for (uint32_t day = 0; day < DAYS; day++) {
        struct backup_item *real = &items[NIGHTS - DAYS + day];
        real->sequence += (uint64_t)day * DAILY;
        for (uint32_t i = 1; i <= DAILY; i++)
            add((struct backup_item){.sequence = real->sequence + i,
                                     .unix_ms = real->unix_ms + 6 * HOUR_MS * i,
                                     .uploaded_ms = real->unix_ms + 6 * HOUR_MS * i});
    }

    cr_assert_gt(backup_retain_guarded(&rule, NOW_MS + DAY_MS, items, count), NIGHTS / 2);
    cr_assert_eq(count_victims(), 0);
}

/* An expiry leaves unused numbers behind, and MinIO lets the forger choose the upload time. */
Test(forgery, backdated_forgeries_with_unused_numbers_displace_nothing)
{
    uint32_t kept = 0;
    make_nightly_backups();
    (void)backup_retain(&rule, items, count);
    for (uint32_t i = 0; i < NIGHTS; i++)
        if (!items[i].forget)
            items[kept++] = items[i];

    count = kept;
    for (uint32_t i = 0; i + 1 < kept; i++)
        if (items[i].sequence + 1 < items[i + 1].sequence)
            items[count++] = (struct backup_item){.sequence = items[i].sequence + 1,
                                                  .unix_ms = items[i].unix_ms + 20 * HOUR_MS,
                                                  .uploaded_ms = items[i].unix_ms + 20 * HOUR_MS,
                                                  .index = NIGHTS + i};

    (void)backup_retain_guarded(&rule, NOW_MS, items, count);
    cr_assert_gt(count_marked(BACKUP_FORGERY_NONE), kept + 10);
    cr_assert_eq(count_victims(), 0);
}

/* In every second world, the server lets the attacker choose the upload times too. */
Test(forgery, random_forgeries_displace_nothing)
{
    for (uint64_t seed = 0; seed < WORLDS; seed++) {
        struct ppn_random random;
        ppn_random_init(&random, seed);
        make_nightly_backups();

        for (uint64_t left = 1 + ppn_random_below(&random, seed % 4 < 2 ? 5 : FORGED_MAX); left > 0;
             left--) {
            int64_t unix_ms =
                START_MS + (int64_t)ppn_random_below(&random, (uint64_t)2 * NIGHTS * 24) * HOUR_MS;
            add((struct backup_item){.sequence =
                                         1 + ppn_random_below(&random, (uint64_t)2 * NIGHTS),
                                     .unix_ms = unix_ms,
                                     .uploaded_ms = seed % 2 == 0 ? NOW_MS : unix_ms});
        }

        (void)backup_retain_guarded(&rule, NOW_MS, items, count);
        cr_assert_eq(count_victims(), 0, "seed %d", (int)seed);
    }
}
