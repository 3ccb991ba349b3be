// SPDX-License-Identifier: ISC
/* The times of --at and --as-of. Whatever is accepted reads back from the form that PPN prints. */

#include <stdlib.h>
#include <string.h>

#include "fuzz.h"
#include "lib/os/os_time_text.h"

static const int64_t year_9999_ms = INT64_C(253370764800000);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *typed = calloc(size + 1, 1);
    struct os_time_span span, again;
    PPN_ASSERT(typed != NULL && setenv("TZ", "CET-1CEST,M3.5.0,M10.5.0/3", 1) == 0);
    memcpy(typed, data, size);

    if (os_time_parse(typed, &span) && span.last_unix_ms < year_9999_ms) {
        PPN_ASSERT(span.first_unix_ms <= span.last_unix_ms);
        PPN_ASSERT(os_time_parse(os_time_text(span.last_unix_ms, OS_TIME_SECOND).text, &again));
        PPN_ASSERT(again.last_unix_ms == span.last_unix_ms);
    }

    free(typed);
    return 0;
}
