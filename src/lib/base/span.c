// SPDX-License-Identifier: ISC
#include "lib/base/span.h"

#include <stddef.h>
#include <stdio.h>

const char *ppn_span_text(int64_t ms, char text[static PPN_SPAN_TEXT])
{
    static const struct {
        int64_t ms;
        const char *word;
    } units[] = {{86400000, "day"}, {3600000, "hour"}, {60000, "minute"}, {1000, "second"}};
    size_t at = 0;
    while (at + 1 < sizeof(units) / sizeof(units[0]) && ms < 2 * units[at].ms)
        at++;
    int64_t count = ms > 0 ? (ms - 1) / units[at].ms + 1 : 1;
    (void)snprintf(text, PPN_SPAN_TEXT, "%d %.6s%s", count < INT32_MAX ? (int)count : INT32_MAX,
                   units[at].word, count == 1 ? "" : "s");
    return text;
}
