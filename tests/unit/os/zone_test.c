// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/random.h"
#include "lib/os/os_zone.h"

#define JANUARY_MS INT64_C(1736942400000) /* 2025-01-15 */
#define DAY_MS     INT64_C(86400000)

Test(zone, a_name_is_one_that_every_debian_has)
{
    static const char *const names[][2] = {{"Europe/Berlin", "Europe/Berlin"},
                                           {"europe/berlin", "Europe/Berlin"},
                                           {"Asia/Calcutta", "Asia/Kolkata"},
                                           {"Europe/Kiev", "Europe/Kyiv"},
                                           {"Europe/Bratislava", "Europe/Bratislava"},
                                           {"Etc/GMT+5", "Etc/GMT+5"},
                                           {"UTC", "Etc/UTC"}};
    static const char *const wrong[] = {"",          "Europe",         "Mars/Olympus",
                                        "zone.tab",  "/etc/localtime", "../zoneinfo/UTC",
                                        "right/UTC", "Europe//Berlin", "CET-1CEST"};
    char found[OS_ZONE_SIZE];
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        cr_assert_eq(os_zone_find(names[i][0], found), PPN_OK, "%s", names[i][0]);
        cr_expect_str_eq(found, names[i][1]);
    }
    for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++)
        cr_expect_eq(os_zone_find(wrong[i], found), PPN_ERROR_INVALID, "%s", wrong[i]);
}

Test(zone, the_past_keeps_its_zone)
{
    struct os_zone_period periods[] = {{"Europe/Berlin", JANUARY_MS},
                                       {"Asia/Kolkata", JANUARY_MS + 200 * DAY_MS}};
    cr_assert_eq(setenv("TZ", "OWN3", 1), 0);
    cr_assert(os_zone_use(periods, 2));
    cr_expect_eq(os_zone_offset_s(JANUARY_MS - 1), -3 * 3600);
    cr_expect_eq(os_zone_offset_s(JANUARY_MS), 3600);
    cr_expect_eq(os_zone_offset_s(JANUARY_MS + 180 * DAY_MS), 2 * 3600);
    cr_expect_eq(os_zone_offset_s(JANUARY_MS + 200 * DAY_MS), 19800);

    periods[1].since_unix_ms = INT64_MAX;
    cr_assert(os_zone_use(periods, 2));
    cr_expect_eq(os_zone_offset_s(JANUARY_MS), 19800, "a wrong clock has dated the change");
    cr_assert(os_zone_use(periods, 0));
    cr_expect(os_zone_offset_s(JANUARY_MS) == -3 * 3600 && os_zone_name() == NULL);
}

Test(zone, what_is_not_installed_is_not_used)
{
    static const struct os_zone_period wrong[] = {
        {"Mars/Olympus", 0}, {"Etc/../UTC", 0}, {"Europe", 0}, {"UTC;id", 0}};
    for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++)
        cr_expect(!os_zone_use(&wrong[i], 1) && os_zone_name() == NULL &&
                  os_zone_variable() == NULL);
}

Test(zone, no_changed_name_brings_more_than_letters_into_a_script)
{
    static const char marks[] = " \t\n\033;&|$`'\"\\.*?<>(){}#=:,~\xc3";
    for (uint64_t seed = 0; seed < 300; seed++) {
        struct ppn_random dice;
        struct os_zone_period period = {"America/Argentina/Buenos_Aires", 0};
        char found[OS_ZONE_SIZE];
        ppn_random_init(&dice, seed);
        period.name[ppn_random_below(&dice, strlen(period.name) + 1)] =
            marks[ppn_random_below(&dice, sizeof(marks) - 1)];
        cr_assert(!os_zone_use(&period, 1) && os_zone_name() == NULL, "seed %lu", seed);
        cr_assert_eq(os_zone_find(period.name, found), PPN_ERROR_INVALID, "seed %lu", seed);
    }
}
