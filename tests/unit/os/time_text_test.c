// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <stdlib.h>
#include <time.h>

#include "lib/base/hash.h"
#include "lib/os/os_time_text.h"

/* In 2026, summer time lasts from 29 March to 25 October, and both changes are at 01:00 UTC. */
#define BERLIN "CET-1CEST,M3.5.0,M10.5.0/3"
/* The clocks change at midnight: back on 4 April 2026, and forward on 5 September. */
#define SANTIAGO "<-04>4<-03>,M9.1.6/24,M4.1.6/24"
/* The clocks change by half an hour. */
#define LORD_HOWE "<+1030>-10:30<+11>-11,M10.1.0,M4.1.0"

static void live_in(const char *zone)
{
    cr_assert_eq(setenv("TZ", zone, 1), 0);
}

static int64_t utc_ms(const char *text)
{
    struct tm parts = {};
    cr_assert_not_null(strptime(text, "%F %T", &parts));
    return (int64_t)timegm(&parts) * 1000;
}

static void expect_span(const char *text, const char *first_utc, const char *last_utc)
{
    struct os_time_span span;
    cr_assert(os_time_parse(text, &span), "%s", text);
    cr_expect_eq(span.first_unix_ms / 1000 * 1000, utc_ms(first_utc), "the start of %s", text);
    cr_expect_eq(span.last_unix_ms, utc_ms(last_utc) + 999, "the end of %s", text);
}

static void expect_text(const char *utc, enum os_time_form form, const char *expected)
{
    struct os_time_text printed = os_time_text(utc_ms(utc), form);
    cr_expect_str_eq(printed.text, expected);
}

Test(time_text, a_time_is_local_unless_it_names_a_zone)
{
    live_in(BERLIN);
    expect_span("2026-01-31", "2026-01-30 23:00:00", "2026-01-31 22:59:59");
    expect_span("2026-01-31 14:00", "2026-01-31 13:00:00", "2026-01-31 13:00:59");
    expect_span("2026-07-31T14:00:30", "2026-07-31 12:00:30", "2026-07-31 12:00:30");
    expect_span("2026-01-31 14:00:30 UTC", "2026-01-31 14:00:30", "2026-01-31 14:00:30");
    expect_span("2026-01-31T14:00:30Z", "2026-01-31 14:00:30", "2026-01-31 14:00:30");
    expect_span("2026-01-31 14:00 UTC-03:00", "2026-01-31 17:00:00", "2026-01-31 17:00:59");
    expect_span("2026-01-01T00:30+02:00", "2025-12-31 22:30:00", "2025-12-31 22:30:59");
}

Test(time_text, a_skipped_time_is_the_moment_before_the_change)
{
    live_in(BERLIN);
    expect_span("2026-03-29 01:59", "2026-03-29 00:59:00", "2026-03-29 00:59:59");
    expect_span("2026-03-29 02:00", "2026-03-29 00:59:59", "2026-03-29 00:59:59");
    expect_span("2026-03-29 02:59", "2026-03-29 00:59:59", "2026-03-29 00:59:59");
    expect_span("2026-03-29 03:00", "2026-03-29 01:00:00", "2026-03-29 01:00:59");
    expect_span("2026-03-29", "2026-03-28 23:00:00", "2026-03-29 21:59:59");
}

Test(time_text, a_repeated_time_is_printed_with_its_offset)
{
    live_in(BERLIN);
    expect_text("2026-10-24 23:59:59", OS_TIME_MINUTE, "2026-10-25 01:59");
    expect_text("2026-10-25 00:30:00", OS_TIME_MINUTE, "2026-10-25 02:30+02:00");
    expect_text("2026-10-25 01:30:00", OS_TIME_MINUTE, "2026-10-25 02:30+01:00");
    expect_text("2026-10-25 02:00:00", OS_TIME_MINUTE, "2026-10-25 03:00");
    expect_text("2026-10-25 01:30:00", OS_TIME_DAY, "2026-10-25");
    expect_span("2026-10-25 02:30+01:00", "2026-10-25 01:30:00", "2026-10-25 01:30:59");
    expect_span("2026-10-25 02:30", "2026-10-25 00:30:00", "2026-10-25 00:30:59");
    expect_span("2026-10-25 02:59", "2026-10-25 00:59:00", "2026-10-25 00:59:59");
}

Test(time_text, a_day_is_complete_if_the_clocks_change_at_midnight)
{
    live_in(SANTIAGO);
    expect_span("2026-04-04", "2026-04-04 03:00:00", "2026-04-05 03:59:59");
    expect_span("2026-09-06", "2026-09-06 04:00:00", "2026-09-07 02:59:59");
    cr_expect_eq(os_time_days_between(utc_ms("2026-04-04 03:00:00"), utc_ms("2026-04-05 03:59:59")),
                 0);
    cr_expect_eq(os_time_days_between(utc_ms("2026-04-05 04:00:00"), utc_ms("2026-04-05 03:59:59")),
                 -1);
}

Test(time_text, anything_else_is_refused)
{
    static const char *const wrong[] = {"",
                                        "yesterday",
                                        "2026-02-31",
                                        "2026-01-31Z",
                                        "2026-01-31:30",
                                        "2026-01-31 25:00",
                                        "2026-01-31 14",
                                        "1969-01-01",
                                        "2026-01-31 14:00 CET"};
    struct os_time_span span;

    for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++)
        cr_expect_not(os_time_parse(wrong[i], &span), "%s", wrong[i]);
    cr_expect_eq(os_time_text(INT64_MAX, OS_TIME_MINUTE).text[0], '\0');
}

static void expect_reads_back(int64_t unix_ms, struct os_time_text printed, int64_t length_ms)
{
    struct os_time_span span;
    cr_assert(os_time_parse(printed.text, &span), "%s", printed.text);
    cr_assert(span.first_unix_ms == unix_ms - (unix_ms % length_ms) &&
                  span.last_unix_ms == span.first_unix_ms + length_ms - 1,
              "%s", printed.text);
}

/* The moments are within three hours of a change of summer time. */
Test(time_text, every_printed_time_reads_back)
{
    static const char *const changes[][2] = {{BERLIN, "2026-03-29 01:00:00"},
                                             {BERLIN, "2026-10-25 01:00:00"},
                                             {SANTIAGO, "2026-04-05 03:00:00"},
                                             {SANTIAGO, "2026-09-06 04:00:00"},
                                             {LORD_HOWE, "2026-04-04 15:00:00"},
                                             {LORD_HOWE, "2026-10-03 15:30:00"},
                                             {"GMT0BST,M3.5.0/1,M10.5.0", "2026-10-25 01:00:00"}};
    const int64_t range_ms = INT64_C(6) * 3600 * 1000;

    for (uint64_t i = 0; i < 3000; i++) {
        const char *const *change = changes[i % (sizeof(changes) / sizeof(changes[0]))];
        uint64_t random = ppn_hash64((struct ppn_hash_key){1, 2}, ppn_slice(&i, sizeof(i)));
        int64_t unix_ms =
            utc_ms(change[1]) - (range_ms / 2) + (int64_t)(random % (uint64_t)range_ms);
        live_in(change[0]);
        expect_reads_back(unix_ms, os_time_text(unix_ms, OS_TIME_MINUTE), 60000);
        expect_reads_back(unix_ms, os_time_text(unix_ms, OS_TIME_SECOND), 1000);
        expect_reads_back(unix_ms, os_time_text_zoned(unix_ms, OS_TIME_SECOND), 1000);
    }
}
