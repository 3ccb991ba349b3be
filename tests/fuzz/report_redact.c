// SPDX-License-Identifier: ISC

/* The input is a line of the log, with a key and an address instead of its first two line feeds.
 * Neither survives, the result is printable, and a second pass over the line gives the same
 * aliases. */

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "fuzz.h"
#include "services/report/core/redact.h"

#define KEY     "Zq81kXw0PbT5"
#define ADDRESS "203.0.113.77"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *text = strndup(size > 0 ? (const char *)data : "", size), *rest = text, *line = NULL;
    char first[REPORT_TEXT_MAX], second[REPORT_TEXT_MAX];
    struct report_redactor *redactor = report_redactor_new();
    PPN_ASSERT(text != NULL && redactor != NULL);

    const char *start = strsep(&rest, "\n"), *middle = strsep(&rest, "\n");
    PPN_ASSERT(asprintf(&line, "%s" KEY "%s" ADDRESS "%s", start, middle != NULL ? middle : " ",
                        rest != NULL ? rest : "") > 0);
    report_add_logged_names(redactor, line);
    (void)report_redact(redactor, line, first);

    PPN_ASSERT(strstr(first, KEY) == NULL && strstr(first, ADDRESS) == NULL);
    for (const char *letter = first; *letter != '\0'; letter++)
        PPN_ASSERT(*letter >= ' ' && *letter <= '~');

    PPN_ASSERT(strcmp(first, report_redact(redactor, line, second)) == 0);

    free(redactor);
    free(line);
    free(text);
    return 0;
}
