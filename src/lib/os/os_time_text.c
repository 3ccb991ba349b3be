// SPDX-License-Identifier: ISC
#include "lib/os/os_time_text.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "lib/os/os_clock.h"

enum { MS_PER_S = 1000, MINUTE_S = 60, HOUR_S = 3600, DAY_S = 86400 };

/* ---- between a clock's reading and a moment ---- */

static int64_t offset_s(int64_t unix_s)
{
    return os_clock_utc_offset_s(unix_s * MS_PER_S);
}

/* A reading counts the seconds since 1970 as the local clock shows them. */
static int64_t reading_of(int64_t unix_s)
{
    return unix_s + offset_s(unix_s);
}

/* The two differ if the clock shows a reading twice. */
struct occurrences {
    int64_t first_s, last_s;
    bool skipped; /* then both are the last second before the clock jumped over the reading */
};

/* Every offset is less than a day, so the offsets of a day earlier and a day later are the only
 * candidates. mktime is no help, because its choice between them depends on its earlier calls. */
static struct occurrences occurrences_of(int64_t reading)
{
    int64_t by_old = reading - offset_s(reading - DAY_S);
    int64_t by_new = reading - offset_s(reading + DAY_S);
    bool old_fits = reading_of(by_old) == reading, new_fits = reading_of(by_new) == reading;
    if (old_fits || new_fits)
        return (struct occurrences){old_fits ? by_old : by_new, new_fits ? by_new : by_old, false};

    int64_t before = by_new, after = by_old;
    while (after - before > 1) {
        int64_t middle = before + ((after - before) / 2);
        *(reading_of(middle) < reading ? &before : &after) = middle;
    }
    return (struct occurrences){before, before, true};
}

/* ---- printing ---- */

static struct os_time_text print(int64_t unix_ms, enum os_time_form form, bool zoned)
{
    static const char *const formats[] = {
        [OS_TIME_DAY] = "%F",   [OS_TIME_MINUTE] = "%F %R",    [OS_TIME_SECOND] = "%F %T",
        [OS_TIME_CLOCK] = "%R", [OS_TIME_CLOCK_SECOND] = "%T", [OS_TIME_WEEKDAY] = "%A %R"};
    struct os_time_text out = {};
    struct tm parts;
    int64_t unix_s = unix_ms / MS_PER_S, ahead_s = offset_s(unix_s);
    time_t reading = unix_s + ahead_s;

    /* The bound keeps the arithmetic from overflowing on a date from a damaged record. */
    if (llabs(unix_s) > (INT64_MAX / MS_PER_S) - (INT64_C(3) * DAY_S) ||
        gmtime_r(&reading, &parts) == NULL)
        return out;
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wformat-nonliteral"
    size_t size = strftime(out.text, sizeof(out.text), formats[form], &parts);
#pragma GCC diagnostic pop

    struct occurrences all = occurrences_of(reading);
    bool repeats = form != OS_TIME_DAY && all.first_s != all.last_s;
    if (zoned && ahead_s == 0)
        (void)snprintf(out.text + size, sizeof(out.text) - size, " UTC");
    else if (zoned || repeats)
        (void)snprintf(out.text + size, sizeof(out.text) - size, "%s%c%02d:%02d",
                       zoned ? " UTC" : "", ahead_s < 0 ? '-' : '+', (int)(llabs(ahead_s) / HOUR_S),
                       (int)(llabs(ahead_s) % HOUR_S / MINUTE_S));
    return out;
}

struct os_time_text os_time_text(int64_t unix_ms, enum os_time_form form)
{
    return print(unix_ms, form, false);
}

struct os_time_text os_time_text_zoned(int64_t unix_ms, enum os_time_form form)
{
    return print(unix_ms, form, true);
}

int64_t os_time_days_between(int64_t from_unix_ms, int64_t to_unix_ms)
{
    return (reading_of(to_unix_ms / MS_PER_S) / DAY_S) -
           (reading_of(from_unix_ms / MS_PER_S) / DAY_S);
}

/* ---- parsing ---- */

/* Returns the rest of the text, or NULL. */
static const char *parse_reading(const char *text, int64_t *reading, int64_t *length_s)
{
    struct tm parts = {};
    const char *rest = strptime(text, "%Y-%m-%d", &parts);

    *length_s = DAY_S;
    if (rest != NULL && (*rest == ' ' || *rest == 'T')) {
        *length_s = MINUTE_S;
        rest = strptime(rest + 1, "%H:%M", &parts);
    }
    if (rest != NULL && *rest == ':' && *length_s == MINUTE_S) {
        *length_s = 1;
        rest = strptime(rest + 1, "%S", &parts);
    }

    /* timegm turns 31 February into a day in March. */
    int day = parts.tm_mday;
    *reading = timegm(&parts);
    return parts.tm_mday == day ? rest : NULL;
}

static bool parse_offset(const char *text, int64_t *ahead_s)
{
    struct tm zone = {};
    const char *rest = strncmp(text, " UTC", strlen(" UTC")) == 0 ? text + strlen(" UTC") : text;

    if (*rest != '\0')
        rest = strptime(rest, "%z", &zone);
    *ahead_s = zone.tm_gmtoff;
    return rest != NULL && *rest == '\0';
}

static int64_t end_ms(int64_t unix_s)
{
    return (unix_s * MS_PER_S) + MS_PER_S - 1;
}

/* A day includes the hour that is repeated at its end. */
static struct os_time_span local_span(int64_t reading, int64_t length_s)
{
    struct occurrences start = occurrences_of(reading);
    struct occurrences end = occurrences_of(reading + length_s - 1);
    int64_t last_ms = end_ms(length_s == DAY_S ? end.last_s : end.first_s);
    int64_t first_ms = (start.first_s + start.skipped) * MS_PER_S;

    return (struct os_time_span){first_ms < last_ms ? first_ms : last_ms, last_ms,
                                 length_s == DAY_S};
}

bool os_time_parse(const char *text, struct os_time_span *span)
{
    int64_t reading, length_s, ahead_s;
    const char *rest = parse_reading(text, &reading, &length_s);

    if (rest != NULL && *rest == '\0')
        *span = local_span(reading, length_s);
    else if (rest != NULL && length_s != DAY_S && parse_offset(rest, &ahead_s))
        *span = (struct os_time_span){(reading - ahead_s) * MS_PER_S,
                                      end_ms(reading - ahead_s + length_s - 1), false};
    else
        return false;
    return span->first_unix_ms > 0;
}
