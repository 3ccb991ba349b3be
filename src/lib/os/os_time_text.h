// SPDX-License-Identifier: ISC
#pragma once

/* The only place where dates and times are printed for people, or read from them. Both directions
 * use the current zone of this process (os_zone.h, cli_follow_zone), so a printed time reads back
 * as the same moment. tests/unit/os/check-times enforces that. */

#include <stdint.h>

enum os_time_form {
    OS_TIME_DAY,          /* 2026-01-31 */
    OS_TIME_MINUTE,       /* 2026-01-31 14:00 */
    OS_TIME_SECOND,       /* 2026-01-31 14:00:30 */
    OS_TIME_CLOCK,        /* 14:00 */
    OS_TIME_CLOCK_SECOND, /* 14:00:30 */
    OS_TIME_WEEKDAY       /* Saturday 14:00 */
};

struct os_time_text {
    char text[sizeof("-2000000000-01-31 14:00:30 UTC+01:00")]; /* "" if there is no such date */
};

/* A time of day that occurs twice, because summer time ends, gets its offset: 02:30+02:00. */
struct os_time_text os_time_text(int64_t unix_ms, enum os_time_form form);
/* Always names the offset: 14:00 UTC+01:00. Use it in a daemon's messages, because their reader may
 * be in another zone. */
struct os_time_text os_time_text_zoned(int64_t unix_ms, enum os_time_form form);

/* The number of local midnights from the first moment to the second, which may be negative. */
int64_t os_time_days_between(int64_t from_unix_ms, int64_t to_unix_ms);

/* The day, minute or second that a text names. Both ends belong to it. */
struct os_time_span {
    int64_t first_unix_ms, last_unix_ms;
    bool whole_day;
};

/* Parses DATE, or DATE HH:MM[:SS] with a blank or a T between them. The time is local unless Z, UTC
 * or an offset such as +01:00 or UTC+01:00 follows.
 *
 * A span never ends later than its reader may have meant, because it selects the state from before
 * an accident: a time that occurs twice is its first occurrence, and a time that the clocks skipped
 * is the last moment before they did. */
bool os_time_parse(const char *text, struct os_time_span *span);
